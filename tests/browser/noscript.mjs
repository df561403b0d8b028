// User flows without JavaScript. Links and forms do everything except create and expire silences.

import { assert, inspect, leads, open, see } from "./lib.mjs";
import { lookAt } from "./looks.mjs";
import { CHANGED } from "./past.mjs";
import { postAlerts } from "./seed.mjs";

export const noscript = {
  "every page is readable without JavaScript": async (world) => {
    const { page, close } = await open(world.browser);
    await lookAt(page, world);
    await close();
  },

  "an acknowledge link shows its alerts, and only the form acknowledges": async ({ browser, url }) => {
    const labels = { alertname: "LinkTake", cluster: "a", note: 'a "quoted",\nline' };
    await postAlerts(url, [{ labels }]);
    const authors = async () =>
      (await (await fetch(`${url}/api/v2/acknowledgements`)).json()).map((it) => it.createdBy);
    const { page, close } = await open(browser);
    const filter = encodeURIComponent(`note=${JSON.stringify(labels.note)}`);
    await page.goto(`${url}/acknowledge?filter=${filter}&receiver=on-call`);
    await see(page, "1 firing alert");
    await inspect(page);
    assert.deepEqual(await authors(), []);
    await page.fill("#author", "<b>anna</b>");
    await leads(page, () => page.click("#acknowledge button"));
    await see(page, "Acknowledged by <b>anna</b> at ");
    await inspect(page);
    assert.deepEqual(await authors(), ["<b>anna</b>"]);
    await leads(page, () => page.click("button[name=expire]"));
    // The alert resolves while the form is open.
    await page.fill("#author", "ben");
    await postAlerts(url, [{ labels, endsAt: new Date(Date.now() - 1).toISOString() }]);
    await leads(page, () => page.click("#acknowledge button"));
    await see(page, "Nothing to acknowledge.");
    assert.deepEqual(await authors(), []);
    await close();
  },

  "no visible button needs JavaScript": async ({ browser, url, silences, fingerprint }) => {
    const { page, close } = await open(browser);
    for (const path of [
      "/?open=all",
      "/silences",
      `/silences/${silences.active}`,
      `/alerts/${fingerprint}`,
      "/acknowledge?receiver=database",
      "/silences/new",
      "/history",
      "/what-if",
      "/settings",
    ]) {
      await page.goto(url + path);
      const dead = await page.$$eval("button", (all) =>
        all
          .filter((it) => it.checkVisibility() && !(it.type === "submit" && it.form?.hasAttribute("action")))
          .map((it) => it.outerHTML),
      );
      assert.deepEqual(dead, [], path);
    }
    await page.goto(url + "/settings");
    await see(page, "require JavaScript");
    await close();
  },

  "search, view, tabs and rows are forms and links": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    const names = () => page.locator("li.row .name").allInnerTexts();
    await page.goto(url + "/");
    await page.fill("#filter", "flapping team=network older than 30s");
    await leads(page, () => page.keyboard.press("Enter"));
    assert.deepEqual(await names(), ["LinkFlapping"]);
    assert.equal(await page.locator("#search .chip").count(), 2);
    await leads(page, () => page.click("#search .remove >> nth=0"));
    await leads(page, () => page.click("#search .chip .edit"));
    assert.equal(await page.inputValue("#filter"), "@age>30s");
    await page.fill("#filter", "@age>soon");
    await leads(page, () => page.keyboard.press("Enter"));
    await see(page, "is not a valid matcher");
    assert.equal(await page.inputValue("#filter"), "@age>soon");
    await inspect(page);
    await page.goto(url + "/");
    await page.click("summary:text-is('View')");
    await page.fill("#receiver", "web\\.shop");
    await page.selectOption("#rows", "alert");
    await leads(page, () => page.click("details.menu button.main"));
    assert.deepEqual(await names(), ["HighErrorRate", "HighLatency"]);
    await page.goto(url + "/");
    await leads(page, () => page.click("#tabs a:has-text('Silenced')"));
    await see(page, "by maria");
    // Rows can be expanded and selected without JavaScript, and their matchers fill the form.
    await page.goto(url + "/");
    await page.click("li.row:has-text('LinkFlapping') summary");
    await page.locator("[data-alert]:has-text('sw-2')").waitFor();
    await page.check("li.row:has-text('LinkFlapping') > input");
    await page.check("li.row:has-text('NodeDown') > input");
    await leads(page, () => page.click(".bulk button[type=submit]"));
    await see(page, "Silences 4 alerts now");
    await close();
  },

  "long lists are paginated with links": async ({ browser, big }) => {
    const { page, close } = await open(browser);
    await page.goto(big + "/");
    await see(page, "Page 1 of 3");
    await leads(page, () => page.click("a[rel=next]"));
    await see(page, "Page 2 of 3");
    await page.goto(big + "/?sort=largest");
    await page.click("li.row:has-text('Bulk') summary");
    await leads(page, () => page.click("li.row:has-text('Bulk') [data-more]"));
    await see(page, "Page 1 of 247");
    await inspect(page);
    await close();
  },

  "silences are searched, and matchers previewed with a campanactl command": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/silences");
    await leads(page, () => page.click("#tabs a:has-text('Pending')"));
    await see(page, "Switch upgrade in us-east");
    await leads(page, () => page.click("#tabs a:has-text('Active')"));
    await page.fill("#filter", "TAPE");
    await leads(page, () => page.keyboard.press("Enter"));
    await leads(page, () => page.click("a.chip:has-text('backup-')"));
    await see(page, "The tape robot");
    await page.goto(`${url}/silences/new?filter={team="web",service="shop"}&comment=OPS-1`);
    await see(page, "Silences 2 alerts now");
    await see(page, "campanactl silence add");
    await leads(page, () => page.click("[aria-label='Remove service']"));
    await see(page, "Silences 2 alerts now");
    await page.selectOption("[name=way]", "is not");
    await leads(page, () => page.click("text=Preview affected alerts"));
    assert.equal(await page.locator("#hits .hitlist li").count(), 17);
    assert.equal(await page.inputValue("#comment"), "OPS-1");
    await inspect(page);
    await close();
  },

  "what-if works with a plain form": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    // Outside a secure context the browser sends no Sec-Fetch-Site, so the server goes by Origin.
    await page.goto(url.replace("127.0.0.1", "campana.test") + "/what-if");
    await page.fill("#config", CHANGED);
    await leads(page, () => page.click("#what-if .main"));
    for (let i = 0; i < 100 && (await page.locator("progress").count()); i += 1)
      await leads(page, () => page.click("text=Refresh"));
    await see(page, "would have reached nobody");
    await close();
  },

  "labels are tested against the routing tree": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/status");
    await page.fill("#labels", "team=db severity=warning");
    await leads(page, () => page.keyboard.press("Enter"));
    await see(page, "database-night is muted now by always.");
    assert.equal(await page.locator(".tree .hit").count(), 1);
    await page.fill("#labels", 'a=~"b"');
    await leads(page, () => page.keyboard.press("Enter"));
    await see(page, "is not a valid label");
    assert.equal(await page.inputValue("#labels"), 'a=~"b"');
    await inspect(page);
    await close();
  },
};
