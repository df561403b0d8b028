// User flows for silences.

import { assert, inspect, open, see, text, until } from "./lib.mjs";
import { expireSilence, postAlerts, postSilence } from "./seed.mjs";

const HOUR = 3600e3;
const encode = encodeURIComponent;
const all = async (url) => (await fetch(url + "/api/v2/silences")).json();
const alerts = (name, count) =>
  Array.from({ length: count }, (_, i) => ({ labels: { alertname: name, number: String(i) } }));
const span = (page) =>
  page.evaluate(() => {
    const [from, to] = ["starts", "ends"].map((id) => new Date(/** @type {any} */ (document.getElementById(id)).value));
    return to.getTime() - from.getTime();
  });
const made = (page) => page.waitForURL(/\/silences\/[0-9a-f-]{36}$/).then(() => page.url().split("/").pop());

export const silencing = {
  "a silence is created from an alert, edited, expired and recreated": async ({ browser, url }) => {
    await postAlerts(url, alerts("FormLife", 3));
    const [{ fingerprint }] = await (
      await fetch(`${url}/api/v2/alerts?filter=alertname="FormLife"&filter=number="1"`)
    ).json();
    const { page, close } = await open(browser);
    await page.goto(`${url}/silences/new?alert=${fingerprint}`);
    // The group's common labels become matchers; the other labels can be added back.
    await see(page, "Silences 3 alerts now");
    await page.click(".chip.off:has-text('number')");
    await see(page, "Silences 1 alert now");
    await page.selectOption("[aria-label='Operator for number']", "one of");
    await page.fill("[aria-label='Value of number']", "0|1");
    await see(page, "Silences 2 alerts now");
    await inspect(page);
    await page.fill("#creator", "  olga ");
    await page.fill("#comment", "Made in a browser\nsee https://tickets.example/7");
    await page.click("summary:text-is('Annotations')");
    await page.fill("#annotations", "ticket=7\nticket=8");
    await page.click("text=4 hours");
    assert.match(await text(page, "#send"), /^Silence 2 alerts for 4 hours$/);
    await page.click("#send");
    await see(page, "duplicate name ticket");
    await page.fill("#annotations", "ticket=7");
    await page.click("#send");
    const id = await made(page);
    for (const sign of ["olga", "Made in a browser", "Silences 2 alerts now", "ticket"]) await see(page, sign);
    const silence = (await all(url)).find((it) => it.id === id);
    assert.deepEqual(silence.matchers, [
      { isEqual: true, isRegex: false, name: "alertname", value: "FormLife" },
      { isEqual: true, isRegex: true, name: "number", value: "0|1" },
    ]);
    assert.deepEqual([silence.createdBy, silence.annotations], ["olga", { ticket: "7" }]);
    assert.equal(Math.round((new Date(silence.endsAt) - new Date(silence.startsAt)) / HOUR), 4);
    await inspect(page);
    await page.click("a:text-is('Edit')");
    await see(page, "Edit silence");
    assert.equal(await page.inputValue("#creator"), "olga");
    assert.ok(await page.locator("#starts").evaluate((it) => it.readOnly), "an active silence keeps its start");
    await page.fill("#comment", "Changed in a browser");
    await page.click("#send");
    await made(page);
    await see(page, "Changed in a browser");
    await page.click("[data-longer]");
    await see(page, "Extended by one hour.");
    await page.click("[data-end]");
    await see(page, "Silence expired.");
    await page.locator(".verdict:has-text('Expired')").waitFor();
    await inspect(page);
    await page.click("text=Recreate");
    await page.waitForURL(/\/silences\/new/);
    assert.equal(await page.inputValue("[aria-label='Value of number']"), "0|1");
    assert.equal(await page.inputValue("#comment"), "Changed in a browser");
    assert.equal(await page.inputValue("#annotations"), "ticket=7");
    assert.equal(await page.inputValue("#creator"), "olga", "the name is remembered");
    await close();
  },

  "the end time is set by a preset, a duration or the date fields": async ({ browser, url }) => {
    // UTC+1 all year. With summer time, the fields would be ambiguous in the hour that repeats.
    const { page, close } = await open(browser, { timezoneId: "Africa/Lagos", memory: { defaultCreator: "olga" } });
    await page.goto(`${url}/silences/new?filter=${encode('alertname="Terse"')}`);
    assert.equal(await span(page), 2 * HOUR);
    await page.click("text=until 09:00");
    assert.match(await page.inputValue("#ends"), /T09:00$/);
    await page.click("text=custom…");
    await page.fill("#duration", "1d 1.5h");
    assert.equal(await span(page), 25.5 * HOUR);
    await page.fill("#duration", "soon");
    assert.equal(await page.getAttribute("#duration", "aria-invalid"), "true");
    await inspect(page);
    await page.click("#send");
    await see(page, "use a value such as 90m");
    await page.click("#own summary");
    await page.fill("#starts", "2099-01-05T19:00");
    await page.fill("#ends", "2099-01-06T19:00");
    assert.equal(await page.inputValue("#duration"), "1d");
    await see(page, "no alerts now");
    await page.click("#send");
    const id = await made(page);
    const silence = (await all(url)).find((it) => it.id === id);
    assert.deepEqual(
      [silence.startsAt, silence.endsAt, silence.createdBy, silence.comment],
      ["2099-01-05T18:00:00.000Z", "2099-01-06T18:00:00.000Z", "olga", ""],
    );
    await close();
  },

  "days are picked in a calendar": async ({ browser, url }) => {
    const { page, close } = await open(browser, { memory: { firstDayOfWeek: "Monday" } });
    await page.goto(url + "/silences/new");
    await page.click("#own summary");
    await page.click("[data-calendar]");
    await page.locator("dialog.calendar").waitFor();
    assert.equal(await text(page, ".days abbr"), "Mo");
    await page.click("[aria-label='Next month']");
    const days = page.locator(".days button");
    await days.nth(9).click();
    await days.nth(11).hover();
    await days.nth(11).click();
    assert.equal(await page.locator(".days [aria-pressed=true]").count(), 3);
    await inspect(page);
    await page.fill("dialog input >> nth=0", "08:00");
    await page.fill("dialog input >> nth=1", "18:30");
    await page.click("dialog .main");
    assert.match(await page.inputValue("#starts"), /-10T08:00/);
    assert.match(await page.inputValue("#ends"), /-12T18:30/);
    assert.equal(await page.inputValue("#duration"), "2d 10h 30m");
    await close();
  },

  "each matcher set becomes its own silence": async ({ browser, url }) => {
    await postAlerts(url, alerts("FormSets", 3));
    const { page, close } = await open(browser, { memory: { defaultCreator: "sets" } });
    await page.goto(`${url}/silences/new?filter=${encode('{alertname="FormSets", number="0"}')}`);
    await see(page, "Silences 1 alert now");
    await page.click("text=Add another matcher set");
    await until(page, () => document.querySelectorAll("#must fieldset").length === 2);
    await page.locator("#must [data-complete] >> nth=1").fill('alertname="FormSets", number="2"');
    await see(page, "Silences 2 alerts now");
    await page.keyboard.press("Escape");
    await page.keyboard.press("Enter");
    await until(page, () => document.querySelectorAll("#must .chip [name=value]").length === 4);
    await inspect(page);
    await page.click("#send");
    await made(page);
    const found = (await all(url)).filter((it) => it.createdBy === "sets" && it.status.state === "active");
    assert.deepEqual(found.map((it) => it.matchers[1].value).sort(), ["0", "2"]);
    for (const { id } of found) await expireSilence(url, id);
    await close();
  },

  "the silence list searches, extends and expires, also in bulk": async ({ browser, url }) => {
    for (let i = 0; i < 3; i += 1)
      await postSilence(url, [["job", `many-${i}`]], { createdBy: "crowd", comment: `One of many ${i}` });
    const { page, close } = await open(browser);
    const active = () => text(page, "#tabs b");
    await page.goto(url + "/silences");
    await see(page, "The tape robot is being repaired");
    await see(page, "1 alert now");
    await see(page, "starts with");
    await page.fill("#filter", "CROWD");
    await page.keyboard.press("Enter");
    await page.waitForURL(/q=CROWD/);
    assert.equal(await active(), "3");
    await page.click("li.row:has-text('many 0') [data-end]");
    await see(page, "Silence expired.");
    assert.equal(await active(), "2");
    await page.click("#notice >> text=Undo");
    await until(page, () => document.querySelector("#tabs b")?.textContent === "3");
    const before = (await all(url)).find((it) => it.comment === "One of many 1" && it.status.state === "active");
    await page.click("li.row:has-text('many 1') [data-longer]");
    await see(page, "Extended by one hour.");
    const after = (await all(url)).find((it) => it.comment === "One of many 1" && it.status.state === "active");
    assert.equal(new Date(after.endsAt) - new Date(before.endsAt), HOUR);
    for (const box of await page.locator(".row > input").all()) await box.check();
    await inspect(page);
    await page.click(".bulk [data-end]");
    await see(page, "Expire 3 silences?");
    await inspect(page);
    await page.click("dialog .main");
    await see(page, "Silences expired.");
    assert.equal(await active(), "0");
    await page.click("#tabs a:has-text('Expired')");
    await see(page, "One of many");
    await page.goto(url + "/silences?state=pending&search=jonas");
    await see(page, "Switch upgrade");
    await close();
  },
};
