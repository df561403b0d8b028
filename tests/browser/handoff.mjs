// The browser's part of tests/tests/processes/incident/handoff.rs: the backup takes the shift at
// phone width. It is started like incident.mjs.

import { text } from "node:stream/consumers";
import { assert, LOOKS, launch, newPage } from "./lib.mjs";

const [chromium, url] = process.argv.slice(2);
const { browser, close } = await launch(chromium);
try {
  const page = await newPage(await browser.newContext(LOOKS.narrow));
  console.log("ready");
  await text(process.stdin);
  await page.goto(`${url}/on-call`);
  assert.deepEqual(await page.locator(".sums dd").allInnerTexts(), ["bob", "cem"]);
  await page.click("text=Take this shift");
  await page.click("button[value=cem]");
  await page.waitForSelector("#overrides");
  assert.deepEqual(await page.locator(".sums dd").allInnerTexts(), ["cem", "ann"]);
} finally {
  await close();
}
