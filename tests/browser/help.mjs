// The browser's part of tests/tests/processes/incident/help.rs: responders who use only the keyboard.
//
// It is started like incident.mjs. Each line of its standard input has a name, an action and the URL of a member.
// After each action it prints `ready` again.

import { createInterface } from "node:readline";
import { assert, LOOKS, launch, open, see } from "./lib.mjs";

async function tabTo(page, selector) {
  await page.waitForSelector(selector);
  for (let presses = 0; !(await page.locator(`${selector}:focus`).count()); presses += 1) {
    assert.ok(presses < 60, `Tab reaches ${selector}`);
    await page.keyboard.press("Tab");
  }
}

const { browser, close: quit } = await launch(process.argv[2]);
try {
  console.log("ready");
  for await (const line of createInterface({ input: process.stdin })) {
    const [name, action, url] = line.split(" ");
    const { page, close } = await open({ browser, look: LOOKS.light });
    await page.goto(`${url}/acknowledge?filter=alertname=DatabaseDown`);
    if (action === "escalate") {
      await tabTo(page, "a.escalate");
      await page.keyboard.press("Enter");
    }
    await tabTo(page, `#${action} #author`);
    await page.keyboard.type(name);
    await tabTo(page, "#comment");
    await page.keyboard.type("The replica is behind\n");
    const paged = name === "ann" ? "bob" : "lead";
    await see(page, action === "escalate" ? `You escalated 1 alert to ${paged}` : "You acknowledged 1 alert.");
    await close();
    console.log("ready");
  }
} finally {
  await quit();
}
