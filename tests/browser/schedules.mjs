// The On-call page, with and without JavaScript.

import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";

const GUEST = "<i>guest</i>";
const AUTHOR = `"><img src=x onerror=window.owned=1>${"w".repeat(150)}`;

export const schedules = {
  "a shift is taken in two taps, and given back": async (world) => {
    const { page, close } = await open(world.browser);
    await page.goto(`${world.url}/on-call`);
    const before = await page.locator(".shifts b").allInnerTexts();
    await page.click("text=Take this shift");
    await page.waitForSelector("#take");
    await inspect(page);
    await page.getByRole("button", { name: GUEST }).click();
    await page.waitForSelector("#overrides");
    assert.equal(await text(page, "#outcome"), "You created an override.");
    assert.equal(await text(page, ".sums dd"), GUEST);
    assert.deepEqual(await page.locator(".schedule .shifts b").allInnerTexts(), [GUEST, ...before.slice(1)]);
    await inspect(page);
    await screenshot(page, `${world.name}-on-call-taken-${world.look}`);
    await page.click("text=End override");
    await page.waitForSelector("main:has(.schedule):not(:has(#overrides))");
    assert.equal(await text(page, "#outcome"), "You ended an override.");
    assert.equal(await text(page, ".sums dd"), before[0]);
    await close();
  },

  "the form names the holders of all shifts within the entered times": async (world) => {
    const { page, close } = await open(world.browser);
    const holders = () => page.locator("#holders b").allInnerTexts();
    await page.goto(`${world.url}/on-call`);
    await page.click("text=Take this shift");
    assert.deepEqual(await holders(), ["ann"]);
    const end = `${new Date(Date.now() + 8 * 86400e3).toISOString().slice(0, 10)}T12:00`;
    await page.fill("#end", end);
    if (world.browser.look.javaScriptEnabled === false) await page.click("text=Show whose shifts these are");
    await see(page, "This shift belongs to bob");
    assert.deepEqual(await holders(), ["ann", "bob"]);
    await page.reload();
    assert.deepEqual([await holders(), await page.inputValue("#end")], [["ann", "bob"], end]);
    await inspect(page);
    await close();
  },

  "shifts are shown and entered in the viewer's time zone": async (world) => {
    const { page, close } = await open(world.browser, { timezoneId: "Asia/Kolkata" });
    const hasScript = world.browser.look.javaScriptEnabled !== false;
    await page.goto(`${world.url}/on-call`);
    assert.match(await text(page, ".shifts time"), hasScript ? /05:30$/ : /00:00$/);
    await page.click("text=Take this shift");
    await page.click("#take summary");
    const day = new Date(Date.now() + 3 * 86400e3).toISOString().slice(0, 10);
    await page.fill("#start", `${day}T18:00`);
    await page.fill("#end", `${day}T20:00`);
    await page.fill("#author", AUTHOR);
    await page.press("#author", "Enter");
    await page.click("button[value=bob]");
    await page.waitForSelector("#overrides");
    assert.ok((await text(page, "#overrides")).includes(AUTHOR));
    await inspect(page);
    const all = await (await fetch(`${world.url}/api/v2/overrides`)).json();
    assert.deepEqual(
      all.map((it) => [it.person, it.createdBy, it.startsAt]),
      [["bob", AUTHOR, `${day}T${hasScript ? "12:30" : "09:00"}:00.000Z`]],
    );
    await fetch(`${world.url}/api/v2/overrides/${all[0].id}`, { method: "DELETE" });
    await close();
  },
};
