// One form, one purpose: Enter in a field does what the form's title says, or nothing, and the page reports the result.

import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { post, postAlerts } from "./seed.mjs";

const SOURCES = new URL("../../core/web/src/ui/", import.meta.url);
const FIELDS = "input:visible, select:visible, textarea:visible";
const LIST = "/?q=instance=enter-open";
const PREVIEW = /^GET \/silences\/new\?show=&(?!.*\b(with|without|more)=)/;

const follow = (selector) => async (page) =>
  page.goto(
    await page
      .locator(selector)
      .first()
      .evaluate((it) => it.href),
  );
const click = (selector) => (page) => page.locator(selector).first().click();

// Every form, by the file that defines it. `path` and `reach` lead to it. `sends` matches the only request that Enter
// may cause; without it, there must be none. `scripted` replaces properties if JavaScript is on.
const FORMS = {
  "acknowledge.rs": [{ form: "form:has([name=expire])", path: "/acknowledge?filter=instance=enter-taken" }],
  "acknowledge/form.rs": [
    {
      form: "form:has(#comment)",
      path: "/acknowledge?filter=instance=enter-open",
      sends: /^POST \/acknowledge(?!.*escalate).*&duration=8h$/,
    },
    {
      isVariant: true,
      form: "form:has(#comment)",
      path: LIST,
      reach: follow("a.escalate"),
      sends: /^POST \/acknowledge.*&escalate=now&to=$/,
    },
  ],
  "acknowledge/receiver.rs": [
    { form: "form:has(#page-to)", path: LIST, reach: follow("a.escalate"), sends: /^GET \/acknowledge\?.*&to=$/ },
  ],
  "alerts.rs": [
    { form: "#search", path: LIST, sends: /^GET \/\?(?!.*open=)/ },
    { form: "#chosen", path: LIST },
    {
      form: "#chosen",
      path: LIST,
      reach: async (page) => page.goto(`${page.url()}&open=${await page.getAttribute("li.row", "data-key")}`),
    },
  ],
  "form.rs": [
    { form: "#silence", path: LIST, reach: follow("a:text('Silence…')"), sends: PREVIEW, scripted: { sends: null } },
    {
      isVariant: true,
      form: "#silence",
      path: "/silences?q=tape",
      reach: async (page) => page.goto(`${await page.locator("a.name").evaluate((it) => it.href)}/edit`),
      sends: PREVIEW,
      scripted: { sends: null },
    },
  ],
  "hand_pages/create.rs": [
    {
      form: "#page-team",
      path: "/page?receiver=on-call",
      sends: /^POST \/page formId=.*&receiver=on-call&summary=ann/,
    },
  ],
  "hand_pages/resolve.rs": [{ form: "#resolve", path: "/?q=EnterPage", reach: follow("a:text('Resolve…')") }],
  "heartbeats.rs": [{ form: "#heartbeats form", path: "/status" }],
  "history.rs": [
    { form: "#search", path: "/history?q=EnterTake", sends: /^GET \/history\?range=day&q=EnterTake$/ },
    { form: "form.pop", path: "/history?q=EnterTake", sends: /^GET \/history\?q=EnterTake&from=[^&]*&to=[^&]*$/ },
  ],
  "schedules.rs": [{ form: "#overrides", path: "/on-call" }],
  "schedules/form.rs": [{ form: "#take", path: "/on-call", reach: follow("text=Take this shift") }],
  "settings.rs": [{ form: "#settings", path: "/settings" }],
  "silences.rs": [{ form: "#search", path: "/silences?q=tape", sends: /^GET \/silences\?q=tape$/ }],
  "status.rs": [{ form: "#routing form", path: "/status", sends: /^GET \/status\?labels=$/ }],
  "what_if.rs": [{ form: "#what-if", path: "/what-if" }],
  "script/base.js": [
    { path: LIST, dialog: click("li.do [data-take]"), sends: /^POST \/api\/v2\/acknowledgements / },
    { isVariant: true, path: LIST, dialog: click("[data-alert] [data-hush]"), sends: /^POST \/api\/v2\/silences / },
    { isVariant: true, path: LIST, dialog: click("[data-mine]"), sends: /^GET \/\?.*filter=%40person/ },
  ],
  "script/calendar.js": [{ path: "/silences/new", dialog: click("[data-calendar]") }],
  "script/keys.js": [{ path: LIST, dialog: click("[data-keys]") }],
};

// Returns the name of a source file once for each form that it defines.
function definedForms() {
  const files = readdirSync(SOURCES, { recursive: true }).filter((it) => /\.(rs|js)$/.test(it));
  return files.flatMap((file) => {
    const code = readFileSync(new URL(file, SOURCES), "utf8").replace(/^\s*\/\/.*/gm, "");
    const pattern = file.endsWith(".js") ? /"form"/g : /(^|[{};)])\s*form(\.[a-z]|\s+[#{]|\s+[a-z-]+=)/gm;
    return [...code.matchAll(pattern)].map(() => file);
  });
}

// Presses Enter in each field of a form. Its requests get status 204, so that neither the page nor the server changes.
async function pressEnter(page, url, { form = "dialog form", path, reach, dialog, sends }) {
  await page.goto(url + path);
  await reach?.(page);
  await page.$$eval("details", (all) => {
    for (const it of all) it.open = true;
    localStorage.removeItem("defaultCreator");
  });
  // An open menu would cover the button.
  if (dialog) await page.click("#place");
  await dialog?.(page);
  await page.locator(form).waitFor({ state: "attached" });
  // A filled field leaves the selection, which would renumber those after it.
  const empty = await page.locator(`${form} :is(input, textarea):invalid`).all();
  for (const field of empty.reverse()) await field.fill("ann");
  const sent = [];
  await page.route("**", (route) => {
    const request = route.request();
    if (request.method() === "GET" && !request.isNavigationRequest()) return route.continue();
    sent.push(`${request.method()} ${request.url().slice(url.length)} ${request.postData() ?? ""}`.trim());
    return route.fulfill({ status: 204 });
  });
  const choices = () => page.$$eval("main :checked", (all) => all.map((it) => it.value));
  const before = await choices();
  for (const [index, field] of (await page.locator(form).locator(FIELDS).all()).entries()) {
    if (index) await dialog?.(page);
    const [type, count] = [await field.evaluate((it) => it.type), sent.length];
    await field.press("Enter");
    // Enter may open the options or a picker.
    if (!dialog && type === "select-one") await page.keyboard.press("Escape");
    if (sends && ["text", "search", "datetime-local"].includes(type)) {
      for (let wait = 0; wait < 1500 && sent.length === count; wait += 1) await sleep(20);
      assert.ok(sent.length > count, `field ${index} submits`);
    }
  }
  // A request that must not be sent has no event to wait for.
  await sleep(200);
  await page.unrouteAll({ behavior: "wait" });
  assert.deepEqual(
    sent.filter((it) => !sends?.test(it)),
    [],
  );
  if (!dialog) assert.deepEqual(await choices(), before);
}

const fire = (url, instance) => postAlerts(url, [{ labels: { alertname: "EnterTake", instance } }]);

export const forms = {
  "the test of the Enter key knows every form": async () => {
    const known = Object.entries(FORMS).flatMap(([file, all]) => all.filter((it) => !it.isVariant).map(() => file));
    assert.deepEqual(definedForms().sort(), known.sort());
  },

  "Enter in any field of any form does what its title says, or nothing": async ({ browser, url }) => {
    const hasScript = browser.look.javaScriptEnabled !== false;
    for (const instance of ["enter-open", "enter-taken"]) await fire(url, instance);
    const matchers = [{ name: "instance", value: "enter-taken", isRegex: false }];
    await post(url, "/api/v2/acknowledgements", { matchers, createdBy: "ann" });
    const { overrideID } = await post(url, "/api/v2/overrides", {
      schedule: "db",
      person: "ann",
      createdBy: "ann",
      duration: "1h",
    });
    const { pageID } = await post(url, "/api/v2/pages", {
      receiver: "on-call",
      summary: "EnterPage",
      createdBy: "ann",
    });
    await fetch(`${url}/api/v2/heartbeats/enter-job/1`, { method: "POST" });
    const { page, close } = await open(browser);
    // With a listener, the browser shows no file dialog.
    page.on("filechooser", () => {});
    const failures = [];
    for (const [file, all] of Object.entries(FORMS)) {
      for (const it of all.filter((it) => hasScript || !it.dialog)) {
        await pressEnter(page, url, { ...it, ...(hasScript && it.scripted) }).catch(async (error) => {
          failures.push(`${file}, ${it.form ?? "dialog"}: ${error.message}`);
          await page.unrouteAll({ behavior: "wait" });
        });
      }
    }
    await fetch(`${url}/api/v2/overrides/${overrideID}`, { method: "DELETE" });
    await fetch(`${url}/api/v2/pages/${pageID}`, { method: "DELETE" });
    await page.goto(`${url}/status`);
    await page.click("#heartbeats button:text-is('Clear')");
    await page.locator("#heartbeats :text('no report yet')").waitFor();
    assert.ok(!failures.length, failures.join("\n"));
    await close();
  },

  "a form reports its result, also if the row leaves the filtered list": async ({ browser, url, name, look }) => {
    await fire(url, "enter-moved");
    const { page, close } = await open(browser);
    const acknowledge = ["unacknowledged", "Acknowledge…", "You acknowledged 1 alert."];
    for (const [state, link, outcome] of [
      acknowledge,
      ["acknowledged", "Unacknowledge…", "You ended the acknowledgement."],
      acknowledge,
      ["acknowledged", "Escalate to", "You escalated 1 alert to platform."],
    ]) {
      await page.goto(`${url}/?state=${state}&q=instance=enter-moved`);
      await follow(`li.do a:has-text('${link}')`)(page);
      if (link === "Unacknowledge…") await page.click("[name=expire]");
      else {
        await page.fill("#author", "ann");
        await page.press("#comment", "Enter");
      }
      assert.equal(await text(page, "#outcome"), outcome);
      await see(page, "1 firing alert");
    }
    await inspect(page);
    await screenshot(page, `${name}-outcome-${look}`);
    await close();
  },
};

export const scriptedForms = {
  "Escape returns to the list, and collapses a row": async ({ browser, url }) => {
    await fire(url, "enter-back");
    const { page, close } = await open(browser);
    const list = `${url}/?q=enter-back`;
    await page.goto(list);
    await page.focus("[data-alert] a");
    await page.keyboard.press("Escape");
    await page.locator("details:not([open]) > summary:focus").waitFor();
    await page.keyboard.press("o");
    await page.waitForURL(/alerts\/[0-9a-f]{16}$/);
    const details = page.url();
    await page.keyboard.press("Escape");
    await page.waitForURL(list);
    await page.goto(details);
    await page.keyboard.press("Escape");
    await page.waitForURL(`${url}/`);
    await close();
  },

  "the keyboard focus survives an action": async ({ browser, url }) => {
    for (const name of ["a", "b", "c"]) await fire(url, `enter-focus-${name}`);
    const { page, close } = await open(browser, { memory: { defaultCreator: "ann" } });
    await page.goto(`${url}/?q=enter-focus&rows=alert`);
    const next = await page.locator("li.row").nth(2).getAttribute("data-key");
    await page.keyboard.type("jjs");
    await page.locator(`[data-key="${next}"] summary:focus`).waitFor();
    await page.press("#notice >> text=Undo", "Enter");
    await see(page, "Undone.");
    await page.locator("#main:focus").waitFor();
    await page.keyboard.type("jo");
    await page.waitForURL(/alerts\/[0-9a-f]{16}$/);
    await page.press("[data-take]", "Enter");
    await page.press("[data-leave]:focus", "Enter");
    await page.locator("[data-take]:focus").waitFor();
    await page.locator("#back").press("i");
    await see(page, "Acknowledged. Repeats");
    await page.locator("#back:focus").waitFor();
    await close();
  },

  "neither a held Enter nor a mistyped shortcut acts, and Undo reports its result": async ({ browser, url }) => {
    await fire(url, "enter-keys");
    const { page, close } = await open(browser);
    await page.goto(`${url}/status`);
    await page.locator("[data-test]").first().focus();
    for (let i = 0; i < 3; i += 1) {
      await page.keyboard.down("Enter");
      assert.equal(await page.locator("dialog[open]").count(), 1);
    }
    await page.keyboard.up("Enter");
    await page.goto(`${url}/?state=unacknowledged&q=instance=enter-keys`);
    await page.keyboard.type("jgi");
    assert.equal(await page.locator("dialog").count(), 0);
    await page.keyboard.type("iann\n");
    await see(page, "Acknowledged. Repeats");
    await page.click("#notice >> text=Undo");
    await see(page, "Undone.");
    await page.click("li.do >> text=Silence…");
    await page.click("#send:has-text('1 alert')");
    await see(page, "Silence saved.");
    await close();
  },
};
