// A user of team db behind an authenticating proxy. The arguments are the URLs of the proxies, and
// tests/tests/processes/access_proxy.rs checks the effects.

import { assert, inspect, LOOKS, launch, open, see, text } from "./lib.mjs";

const { browser, close: quit } = await launch(process.env.CAMPANA_CHROMIUM);
try {
  for (const [index, url] of process.argv.slice(2).entries()) {
    const httpCredentials = { username: "ann", password: "secret" };
    const look = index ? LOOKS.narrow : LOOKS.light;
    const { page, close } = await open({ browser, look }, { httpCredentials, allow: [/403/] });
    const form = (team) => page.goto(`${url}/silences/new?filter=${encodeURIComponent(`{team="${team}"}`)}`);

    await form("db");
    await see(page, "Silences 1 alert now");
    assert.match(await text(page, "#user"), /ann$/);
    assert.equal(await page.inputValue("#creator"), "ann");
    assert.equal(await page.isEditable("#creator"), false);
    assert.equal(await page.locator("nav a:has-text('What if')").count(), 0);
    assert.equal(await page.locator("#limits").count(), 0);
    await page.click("#send");
    await page.waitForURL(/\/silences\/[0-9a-f-]{36}$/);
    await see(page, "Created by ann");

    // Another team's alert has no actions, and a silence for it gets the server's reason.
    const alerts = await page.evaluate(async () => (await fetch("/api/v2/alerts?filter=team=web")).json());
    await page.goto(`${url}/alerts/${alerts[0].fingerprint}`);
    assert.deepEqual(await page.locator(".acts > *").allInnerTexts(), ["Graph", "Copy"]);
    await form("web");
    await page.click("#send");
    await see(page, 'it needs the matcher team="db" or team="storage"');

    // The silence of a row names the label of the scope, and leaves out the other team.
    await page.goto(`${url}/?state=all&rows=labels&group=none`);
    await page.click("li.do >> text=Silence…");
    assert.equal(await text(page, "#hit"), "Silences 1 alert now");
    assert.equal(await page.inputValue("[aria-label='Value of team']"), "db");

    await page.click("#user");
    await see(page, "You may not reload the configuration");
    await inspect(page);
    await close();
  }
} finally {
  await quit();
}
