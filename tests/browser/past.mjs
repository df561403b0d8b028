// The history, what-if and status pages.

import { assert, inspect, leads, open, see, text, until } from "./lib.mjs";

const encode = encodeURIComponent;
// The server's extensions are kept, so the receivers of its escalation must exist.
export const CHANGED = "route: {receiver: nobody}\nreceivers: [{name: nobody}, {name: on-call}, {name: platform}]\n";

export const past = {
  "history shows firing periods, notifications and silenced periods": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/history");
    const lane = (name) => page.locator(`li.lane:has(.name:has-text("${name}"))`);
    await lane("LinkFlapping").waitFor();
    assert.ok((await lane("NodeDown").locator("use.m").count()) >= 1, "a mark for each notification");
    await lane("BackupMissing").locator("rect.hush").first().waitFor({ state: "attached" });
    assert.match(await text(page, ".sums"), /Notifications/);
    assert.match(await text(page, "[aria-labelledby=noise] table"), /NodeDown/);
    await see(page, "History begins at");
    await inspect(page);
    // The legend links to the notifications of one receiver.
    await page.click(".key a:has-text('platform')");
    await page.locator(".chip:has-text('platform')").waitFor();
    assert.equal(await lane("HighLatency").count(), 0);
    await page.fill("#filter", "flapping cluster=us-east");
    await page.keyboard.press("Enter");
    await page.locator(".chip:has-text('us-east')").waitFor();
    assert.equal(await page.locator("li.lane").count(), 1);
    await page.click(".range a:text-is('Last night')");
    await page.locator(".range a[aria-current]:text-is('Last night')").waitFor();
    await see(page, "Last night");
    await page.click(".range summary");
    await inspect(page);
    await page.fill("#from", "2020-01-01T00:00");
    await page.fill("#to", "2020-01-02T00:00");
    await page.click(".range .pop button");
    await see(page, "No alert is recorded in this period.");
    await close();
  },

  "a custom period of history keeps its times in summer and in winter": async ({ browser, url }) => {
    const { page, close } = await open(browser, { timezoneId: "Europe/London" });
    // The first visit reloads the page, once the server can know the zone.
    await page.goto(`${url}/history?from=2025-07-01T12:00&to=2025-12-01T12:00`, { waitUntil: "commit" });
    for (const at of ["2025-07-01T11:00", "2025-12-01T12:00"])
      await page.waitForSelector(`main time[datetime^='${at}']`);
    await page.click(".range summary");
    assert.equal(await page.inputValue("#from"), "2025-07-01T12:00");
    await page.fill("#to", "2025-06-01T12:00");
    await page.click(".range .pop button");
    await see(page, "From must be before To.");
    await inspect(page);
    await close();
  },

  "what-if compares another configuration with recent history": async ({ browser, url, look }) => {
    const { page, close } = await open(browser, { allow: [/400/] });
    await page.goto(url + "/what-if");
    await page.fill("#config", "route: {}");
    await page.click("#what-if .main");
    await page.locator("#problem:has-text('receiver')").waitFor();
    assert.equal(await page.inputValue("#config"), "route: {}", "what was typed stays");
    await inspect(page);
    await page.setInputFiles("#file", { name: "new.yml", mimeType: "text/yaml", buffer: Buffer.from(CHANGED) });
    await until(page, (text) => document.querySelector("#config")?.value === text, CHANGED);
    await page.click("#what-if .main");
    await page.waitForURL(/what-if\?id=\d+/);
    await see(page, "would have reached nobody");
    await see(page, "fewer in total");
    await page.locator(".diffs li").first().waitFor();
    await inspect(page);
    await page.click("#tabs a:has-text('New')");
    await see(page, "No differences of this kind.");
    assert.ok(look);
    await close();
  },

  "the status page shows health and tests label sets": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/status");
    assert.equal(await text(page, "h1"), "Receiver database is failing");
    for (const sign of ["connection refused", "Clustering is disabled.", "in sync with this browser"])
      await see(page, sign);
    assert.equal(await text(page, "#storage dd"), "healthy");
    await page.click("#configuration summary");
    const config = await text(page, ".config");
    assert.ok(config.includes("<secret>") && !config.includes("secret-token"), "secrets are not shown");
    for (const typed of ['team="db", severity="warning"', "team=db severity=warning"]) {
      await page.fill("#labels", typed);
      await page.keyboard.press("Escape");
      await leads(page, () => page.keyboard.press("Enter"));
      await see(page, "database-night is muted now by always.");
      assert.equal(await page.locator(".tree .hit").count(), 1);
    }
    await page.goto(`${url}/status?labels=${encode("cluster=us-east instance=node-12 severity=warning")}`);
    await see(page, "Inhibited by");
    await page.goto(`${url}/status?labels=${encode('a=~"b"')}`);
    await see(page, "is not a valid label");
    assert.equal(await page.inputValue("#labels"), 'a=~"b"');
    await inspect(page);
    await page.click(".tree a:has-text('platform')");
    await page.waitForURL(/receiver=platform/);
    await close();
  },

  "the status page shows the members and whether they are in sync": async ({ browser, clustered }) => {
    const { page, close } = await open(browser, { memory: { refresh: "1" } });
    await page.goto(clustered + "/status");
    await page.locator("#members h2 span:text-is('in sync')").waitFor();
    assert.equal(await page.locator("#members tbody tr").count(), 2);
    assert.equal(await page.locator("#members tbody tr:has-text('this instance')").count(), 1);
    await inspect(page);
    await close();
  },
};
