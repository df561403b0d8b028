// User flows for alerts and for external links.

import { assert, inspect, open, see, text, until } from "./lib.mjs";
import { postAlerts } from "./seed.mjs";

const query = (page) => new URL(page.url()).searchParams;
const filters = (page) => query(page).getAll("filter").filter(Boolean);
const encode = encodeURIComponent;
const row = (page, name) => page.locator(`li.row:has(.name bdi:text-is("${name}"))`);
const names = (page) => page.locator("li.row .name").allInnerTexts();
const tab = (page, name) => text(page, `#tabs a:has-text("${name}") b`);

// A refresh keeps the rows while one has the focus. Otherwise, on a busy machine, it can replace the row during every
// attempt to scroll it clear of the navigation bar.
async function expandWhileRefreshing(page, name) {
  const summary = row(page, name).locator("summary");
  await summary.focus();
  await summary.click();
}

export const flows = {
  "a problem row shows its summary, age and notified receivers": async ({ browser, url }) => {
    const { page, close } = await open(browser, { memory: { refresh: "1" } });
    await page.goto(url + "/");
    // Sorted by severity, then newest first.
    const expected = [
      "NodeDown",
      "HighErrorRate",
      "DiskWillFill",
      "HighLatency",
      "LinkFlapping",
      "CertificateExpires",
      "Hostile",
      "Watchdog",
    ];
    assert.deepEqual(
      (await names(page)).filter((name) => expected.includes(name)),
      expected,
    );
    const disk = row(page, "DiskWillFill");
    assert.match(await disk.innerText(), /\/var\/lib\/postgres on db-1.eu is full in 3 hours/);
    await disk.locator(".to.bad:has-text('database')").waitFor();
    assert.match(await disk.locator(".age b").innerText(), /^4\dm$/);
    assert.equal(await disk.locator("svg.sev").getAttribute("aria-label"), "critical");
    await expandWhileRefreshing(page, "LinkFlapping");
    for (const host of ["sw-1", "sw-2", "sw-3"])
      await row(page, "LinkFlapping").locator(`[data-alert] a:has-text("${host}")`).waitFor();
    await inspect(page);
    assert.equal(
      await page.locator("a:text-is('Runbook')").first().getAttribute("href"),
      "https://runbooks.example/alerts/node-down",
    );
    await close();
  },

  "tabs count and list silenced, inhibited and muted alerts": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(`${url}/?filter=${encode('alertname!~"Hostile|AAA|Form.*"')}`);
    assert.deepEqual(
      [await tab(page, "Silenced"), await tab(page, "Inhibited"), await tab(page, "Muted"), await tab(page, "All")],
      ["1", "2", "2", "10"],
    );
    await page.click("#tabs a:has-text('Silenced')");
    await see(page, "by maria");
    assert.deepEqual(await names(page), ["BackupMissing"]);
    await page.click("#tabs a:has-text('Inhibited')");
    await see(page, "inhibited by");
    await page.click("#tabs a:has-text('Muted')");
    await see(page, "database-night muted");
    await inspect(page);
    await page.goto(`${url}/?filter=${encode('alertname="NodeDown"')}&state=muted`);
    await see(page, "Only alerts on other tabs match.");
    await inspect(page);
    // Other state combinations, as in older URLs, become a filter that can be removed.
    await page.goto(`${url}/?silenced=true&inhibited=true&filter=${encode('alertname!~"Hostile|AAA|Form.*"')}`);
    await see(page, "active, silenced, inhibited");
    await page.click("[aria-label='Remove the state filter']");
    await page.locator("#tabs a[aria-current]:has-text('Firing')").waitFor();
    await close();
  },

  "one field searches for words, labels and states": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/");
    await page.keyboard.press("/");
    await page.keyboard.type("postgres db-1");
    await page.keyboard.press("Enter");
    await page.waitForURL(/q=postgres/);
    assert.deepEqual(await names(page), ["DiskWillFill"]);
    assert.equal(await page.inputValue("#filter"), "postgres db-1");
    // Matchers become chips; the search words stay in the field.
    await page.fill("#filter", "down cluster=us-east older than 1m");
    await page.keyboard.press("Enter");
    await page.locator(".chip:has-text('@age>1m')").waitFor();
    assert.equal(await page.locator("#search .chip").count(), 2);
    assert.equal(await page.inputValue("#filter"), "down");
    assert.ok((await names(page)).includes("NodeDown"));
    await inspect(page);
    await page.click("#search .remove >> nth=0");
    await page.waitForURL((at) => at.searchParams.getAll("filter").length === 1);
    // A chip is edited in the field, and Backspace in the empty field moves the last chip into it.
    await page.goto(`${url}/?filter=${encode('severity="critical"')}&filter=${encode('team!="web"')}`);
    assert.equal((await names(page)).length, 2);
    await page.click("#search .chip .edit >> nth=0");
    await page.waitForURL(/edit=/);
    assert.equal(await page.inputValue("#filter"), 'severity="critical"');
    await page.fill("#filter", "");
    await page.keyboard.press("Backspace");
    await until(page, () => document.querySelector("#filter")?.value === 'team!="web"');
    for (const [typed, name] of [
      ["receiver=platform state=active clock", null],
      ["@state=inhibited port 42", null],
      ["state = silenced BackupMissing", "BackupMissing"],
      ["web.shop", null],
      ["port 42", "LinkFlapping"],
    ]) {
      await page.goto(`${url}/?q=${encode(typed)}`);
      assert.deepEqual(await names(page), name ? [name] : [], typed);
    }
    await close();
  },

  "the search suggests labels, names and values": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/");
    await page.focus("#filter");
    await page.keyboard.type("sev");
    // The suggestions for the first letters can arrive before, with other labels at the top.
    await page.getByRole("option", { name: "severity=", exact: true }).and(page.locator(":first-child")).waitFor();
    assert.equal(await page.getAttribute("#filter", "aria-expanded"), "true");
    await inspect(page);
    await page.keyboard.press("ArrowDown");
    await page.keyboard.press("Enter");
    assert.equal(await page.inputValue("#filter"), "severity=");
    await page.getByRole("option", { name: 'severity="critical"' }).hover();
    await page.getByRole("option", { name: 'severity="critical"' }).click();
    await page.keyboard.press("Enter");
    await page.waitForURL(/q=severity/);
    assert.equal((await names(page)).filter((name) => name !== "AAA").length, 3);
    // A word is found in the values of labels.
    await page.fill("#filter", "us-e");
    await page.getByRole("option", { name: 'cluster="us-east"' }).click();
    await page.keyboard.press("Enter");
    await page.locator(".chip:has-text('us-east')").waitFor();
    await close();
  },

  "the view menu selects receiver, rows and sort order": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(`${url}/?filter=${encode('alertname!~"Hostile|AAA|Form.*"')}`);
    await page.click("summary:text-is('View')");
    await page.fill("#receiver", "(platform|web\\.shop)");
    await page.selectOption("#rows", "alert");
    await page.selectOption("#sort", "newest");
    await inspect(page);
    await page.click("details.menu button.main");
    await page.waitForURL(/rows=alert/);
    assert.deepEqual((await names(page)).slice(0, 2), ["NodeDown", "HighErrorRate"]);
    assert.equal((await names(page)).length, 7);
    await page.click("summary:text-is('View')");
    await page.fill("#receiver", "");
    await page.selectOption("#rows", "labels");
    await page.fill("#group", "clu");
    await page.getByRole("option", { name: "cluster" }).click();
    await page.click("details.menu button.main");
    await see(page, "cluster us-east");
    await page.click("summary:text-is('View')");
    await page.click("text=Expand all rows");
    await until(page, () => document.querySelectorAll("li.row > details[open]").length > 1);
    await page.goto(`${url}/?rows=group&receiver=web.shop`);
    assert.equal((await names(page)).length, 2);
    await see(page, "for web.shop");
    await page.goto(`${url}/?receiver=(`);
    await see(page, "is not a valid receiver regex");
    await close();
  },

  "a problem is acknowledged, and other users see it": async ({ browser, url }) => {
    // Both alerts are in one row, but the search shows only the first.
    await postAlerts(
      url,
      ["seen", "hidden"].map((instance) => ({ labels: { alertname: "FormTake", cluster: "a", instance } })),
    );
    const covered = async () => (await (await fetch(`${url}/api/v2/acknowledgements`)).json()).map((it) => it.alerts);
    const { page, close } = await open(browser, { memory: { refresh: "1" } });
    await page.goto(`${url}/?q=FormTake&filter=instance=seen`);
    await see(page, /next: platform at /);
    await page.evaluate(() => localStorage.setItem("refresh", "0"));
    await page.reload();
    await page.click("[data-take='']");
    await page.locator("dialog").waitFor();
    await inspect(page);
    await page.fill("dialog input", "anna");
    await page.click("dialog .main");
    await see(page, /acknowledged by anna until /);
    await see(page, "Acknowledged. Repeats and escalation are stopped.");
    await page.click("#notice >> text=Undo");
    await until(page, () => !document.querySelector(".by"));
    assert.deepEqual(await covered(), []);
    await page.click("[data-take='']");
    await see(page, /acknowledged by anna until /);
    assert.deepEqual(await covered(), [[await page.getAttribute("[data-alert]", "data-alert")]]);
    await inspect(page);
    // An acknowledgement mutes nothing, and is not listed as a silence.
    assert.equal(await tab(page, "Firing"), "1");
    assert.equal(await tab(page, "Silenced"), "0");
    await page.click("[data-alert] a");
    await see(page, /Acknowledged by anna at .*, until .* Next: platform at /);
    await inspect(page);
    await page.click("[data-leave]");
    await see(page, "Not acknowledged.");
    await see(page, "unless somebody acknowledges");
    await page.goto(`${url}/silences?q=anna`);
    await see(page, "No silences match the search.");
    await close();
  },

  "several problems are silenced at once, with undo": async ({ browser, url }) => {
    await postAlerts(
      url,
      [1, 2, 3].map((n) => ({ labels: { alertname: `FormBulk${n}`, cluster: "a" } })),
    );
    const { page, close } = await open(browser, { memory: { defaultCreator: "quick" } });
    await page.goto(`${url}/?q=FormBulk`);
    assert.equal(await tab(page, "Firing"), "3");
    await page.check("li.row:has-text('FormBulk1') > input");
    await page.check("li.row:has-text('FormBulk2') > input");
    await page.locator(".bulk").waitFor();
    await inspect(page);
    await page.click(".bulk [data-hush]");
    await see(page, "Silenced for one hour.");
    assert.deepEqual([await tab(page, "Firing"), await tab(page, "Silenced")], ["1", "2"], "counts are right at once");
    const made = (await (await fetch(url + "/api/v2/silences")).json()).filter(
      (it) => it.createdBy === "quick" && it.status.state === "active",
    );
    assert.equal(Math.round((new Date(made[0].endsAt) - new Date(made[0].startsAt)) / 60000), 60);
    await page.click("#notice >> text=Undo");
    await until(page, () => document.querySelector("#tabs b")?.textContent === "3");
    // The matchers of the selected rows fill the form.
    await page.check("li.row:has-text('FormBulk1') > input");
    await page.check("li.row:has-text('FormBulk3') > input");
    await page.click(".bulk button[type=submit]");
    await see(page, "Silences 2 alerts now");
    assert.equal(await page.locator("#must fieldset").count(), 2);
    // A single alert.
    await page.goto(`${url}/?q=FormBulk2`);
    await page.click("[data-alert] [data-hush]");
    await see(page, "Silenced for one hour.");
    await page.click("#notice >> text=Undo");
    await until(page, () => document.querySelector("#tabs b")?.textContent === "1");
    await close();
  },

  "the alert page shows details, notifications, timeline and next steps": async ({ browser, url, fingerprint }) => {
    const { page, close } = await open(browser);
    await page.goto(`${url}/alerts/${fingerprint}`);
    assert.equal(await text(page, "h1"), "/var/lib/postgres on db-1.eu is full in 3 hours");
    for (const sign of [
      "Critical",
      "Not acknowledged.",
      "not notified",
      "database: the notification is being retried",
      "Started firing",
      "database is failing",
      'matches team="db"',
    ])
      await see(page, sign);
    assert.match(await page.getAttribute("a:text-is('Graph')", "href"), /^http:\/\/prometheus\.example/);
    await see(page, "Fired once, for");
    await page.click("details summary:text-is('Error details')");
    await see(page, "connection refused");
    await inspect(page);
    await page.click("dd a:has-text('db-1.eu:9100')");
    await page.waitForURL(/filter=instance/);
    await page.goto(`${url}/?state=silenced&q=BackupMissing`);
    await page.click("[data-alert] a");
    await see(page, "so no notifications are sent");
    await page.locator(".steps li:has-text('Silenced by maria until')").waitFor();
    const explained = await (await fetch(`${url}/api/v2/alerts/${fingerprint}/explain`)).json();
    assert.equal(explained.status.state, "active");
    await close();
    const { page: other, close: closeOther } = await open(browser, { allow: [/404/] });
    await other.goto(`${url}/alerts/0000000000000000`);
    await see(other, "Alert not found");
    await see(other, "now, and none in history.");
    await closeOther();
  },

  "a resolved alert is found in history": async ({ browser, url }) => {
    const labels = { alertname: "FormOver", cluster: "a" };
    await postAlerts(url, [{ labels, annotations: { summary: "Soon over" } }]);
    const [{ fingerprint }] = await (await fetch(`${url}/api/v2/alerts?filter=alertname="FormOver"`)).json();
    await postAlerts(url, [{ labels, endsAt: new Date(Date.now() - 1000).toISOString() }]);
    const { page, close } = await open(browser);
    await page.goto(`${url}/alerts/${fingerprint}`);
    await see(page, /[Rr]esolved at/);
    await close();
  },

  "pages refresh in place, and new problems appear on request": async ({ browser, url, name }) => {
    const { page, close } = await open(browser, { memory: { refresh: "1" } });
    await page.goto(`${url}/?filter=${encode('alertname!="Hostile"')}`);
    const [title, sign] = [await page.title(), await page.getAttribute("link[rel=icon]", "href")];
    assert.match(title, /^\(\d+\) Alerts · campana$/);
    assert.match(sign, /icon\.svg\?count=\d+$/);
    await expandWhileRefreshing(page, "LinkFlapping");
    const labels = { alertname: "AAA", severity: "critical", fresh: name };
    await postAlerts(url, [{ labels, annotations: { summary: "Fresh from the oven" } }]);
    await page.locator(".news button:text-is('1 new problem')").waitFor();
    assert.ok(!(await page.innerText("#list")).includes("Fresh from the oven"), "nothing moves by itself");
    assert.notEqual(await page.title(), title);
    await page.click(".news button");
    await see(page, "Fresh from the oven");
    assert.ok(
      await row(page, "LinkFlapping")
        .locator("details")
        .evaluate((it) => it.open),
      "what is open stays open",
    );
    await page.locator("#filter").fill("half a word");
    await postAlerts(url, [{ labels, annotations: { summary: "Fresh again" } }]);
    await see(page, "Fresh again");
    assert.equal(await page.inputValue("#filter"), "half a word");
    await postAlerts(url, [{ labels, endsAt: new Date(Date.now() - 1000).toISOString() }]);
    await page.locator("li.row.over:has-text('AAA')").waitFor();
    await close();
  },

  "ten thousand alerts are paginated": async ({ browser, big }) => {
    const { page, close } = await open(browser);
    const loaded = [];
    page.on("response", (response) => {
      if (response.status() === 200) loaded.push(response.body().catch(() => ""));
    });
    await page.goto(big + "/");
    assert.equal(await tab(page, "All"), "61");
    await see(page, "Page 1 of 3");
    const bytes = (await Promise.all(loaded)).reduce((sum, body) => sum + body.length, 0);
    assert.ok(loaded.length <= 4 && bytes < 150000, `the first page loads ${bytes} bytes in ${loaded.length} files`);
    await inspect(page);
    await page.click("a[rel=next]");
    await see(page, "Page 2 of 3");
    await page.goto(`${big}/?sort=largest`);
    const bulk = row(page, "Bulk");
    await bulk.locator("summary").click();
    await bulk.locator("text=Show all 9,880 alerts").click();
    await see(page, "Page 1 of 247");
    assert.equal(await page.locator("[data-alert]").count(), 40);
    await page.click("a[rel=next]");
    await see(page, "Page 2 of 247");
    await page.click("text=All problems");
    // A row whose alerts were omitted loads them when it is expanded.
    const left = page.locator("li.row:has([data-more]):not(:has([data-alert]))").first();
    if (await left.count()) {
      const key = await left.getAttribute("data-key");
      await left.locator("summary").click();
      await page.locator(`[data-key="${key}"] [data-alert]`).first().waitFor();
    }
    await close();
  },

  "Alertmanager links in every encoding lead to the same pages": async ({ browser, url, silences }) => {
    const { page, close } = await open(browser);
    const to = async (link, path, check) => {
      await page.goto("about:blank", { waitUntil: "commit" });
      await page.goto(`${url}/#${link}`, { waitUntil: "commit" });
      await page.waitForURL((at) => at.origin + at.pathname === url + path && !at.hash, { waitUntil: "commit" });
      await check();
    };
    const lists =
      (...expected) =>
      async () => {
        await page.locator("#list").waitFor();
        assert.deepEqual(await names(page), expected);
      };
    await to(
      "/alerts?silenced=false&inhibited=false&muted=false&active=true&filter=%7Bteam%3D%22network%22%7D",
      "/",
      lists("LinkFlapping"),
    );
    await to("/alerts?receiver=web%5C.shop", "/", lists("HighErrorRate", "HighLatency"));
    await to("/alerts?receiver=web.shop", "/", lists("HighErrorRate", "HighLatency"));
    await to("/alerts?filter=%7Bsummary%3D%22none%22%2C+team%3D%22web%22%7D", "/", () =>
      see(page, "No alerts match the search."),
    );
    await to('/alerts?filter={alertname="NodeDown", cluster="us-east"}', "/", lists("NodeDown"));
    await to("/alerts?silenced=true&active=false", "/", () => see(page, "by maria"));
    await to(
      "/alerts?customGrouping=true&group=team&filter=%7Bteam%3D~%22network%7Cinfra%22%7D",
      "/",
      lists("team infra", "team network"),
    );
    await to("/silences", "/silences", () => see(page, "The tape robot"));
    await to("/silences?filter=%7Balertname%3D%22BackupMissing%22%7D", "/silences", () => see(page, "The tape robot"));
    await to(`/silences/${silences.active}`, `/silences/${silences.active}`, () => see(page, "maria"));
    await to(`/silences/${silences.active}/edit`, `/silences/${silences.active}/edit`, () => see(page, "Edit silence"));
    await to("/status", "/status", () => see(page, "Receivers"));
    await to("/settings", "/settings", () => see(page, "First day of the week"));
    for (const filter of [
      `%7Balertname%3D"NodeDown"%2C%20cluster%3D"us-east"%7D`,
      "%7Balertname%3D%22NodeDown%22%2C+cluster%3D%22us-east%22%7D",
      'alertname%3D"NodeDown"%2Ccluster%3D"us-east"%2C',
      "alertname%3D%22NodeDown%22%2Ccluster%3D%22us-east%22",
    ]) {
      await to(`/silences/new?filter=${filter}&comment=see%20OPS-1`, "/silences/new", async () => {
        await see(page, "Silences 1 alert now");
        assert.equal(await page.inputValue("[aria-label='Value of cluster']"), "us-east", filter);
        assert.equal(await page.inputValue("#comment"), "see OPS-1");
      });
    }
    // A link cannot lead to another host.
    await page.goto("about:blank");
    await page.goto(`${url}/#//evil.example/x`);
    await see(page, "Page not found: #//evil.example/x");
    await close();
  },

  "every page has a strict content security policy, and the OpenAPI file is served": async ({
    url,
    fingerprint,
    silences,
  }) => {
    for (const path of [
      "/",
      "/silences",
      `/silences/${silences.active}`,
      "/silences/new",
      "/history",
      "/what-if",
      "/status",
      "/settings",
      `/alerts/${fingerprint}`,
      "/silences/unknown",
    ]) {
      const policy = (await fetch(url + path)).headers.get("Content-Security-Policy") ?? "";
      for (const part of ["default-src 'none'", "script-src 'self'", "frame-ancestors 'none'", "form-action 'self'"])
        assert.ok(policy.includes(part), `${path}: ${policy}`);
      assert.ok(!policy.includes("unsafe"), `${path}: ${policy}`);
    }
    const described = await (await fetch(url + "/api/v2/openapi.yaml")).text();
    for (const path of ["/alerts/groups:", "/silence/{silenceID}:", "/receivers:", "/status:", "/explain:"])
      assert.ok(described.includes(path), path);
  },

  "settings persist, and times follow the time zone": async ({ browser, url, fingerprint }) => {
    const { page, close } = await open(browser, { timezoneId: "Asia/Kolkata" });
    // The first visit reloads the page, once the server can know the zone.
    await page.goto(`${url}/alerts/${fingerprint}`, { waitUntil: "commit" });
    await page.waitForSelector("html[data-offset='330']");
    const time = page.locator(".verdict time");
    const [at, shown] = [await time.getAttribute("datetime"), await time.innerText()];
    const kolkata = new Date(new Date(at).getTime() + 5.5 * 3600e3).toISOString().slice(11, 16);
    assert.ok(shown.endsWith(kolkata), `${shown} is ${kolkata} there`);
    assert.match(await time.getAttribute("title"), / UTC$/);
    await see(page, /Times in (Kolkata|Calcutta)/);
    // The server renders times in the same zone, for content that the script does not rewrite.
    const response = await page.request.get(`${url}/alerts/${fingerprint}`);
    assert.ok((await response.text()).includes("Times in UTC+05:30"));
    await page.goto(url + "/settings");
    await page.selectOption("#zone", "utc");
    await page.selectOption("#firstDayOfWeek", "Sunday");
    await page.fill("#defaultCreator", "nina");
    await page.keyboard.press("Tab");
    await page.goto(url + "/silences/new");
    await see(page, "Times in UTC");
    assert.equal(await page.inputValue("#creator"), "nina");
    await close();
  },

  "the keyboard reaches everything, the first row with three keys": async ({ browser, url }) => {
    const { page, close } = await open(browser, { memory: { defaultCreator: "keys" } });
    await page.goto(url + "/");
    await page.keyboard.press("Tab");
    await see(page, "Skip to the alerts");
    await inspect(page);
    await page.keyboard.press("Enter");
    await page.keyboard.press("Tab");
    assert.ok(
      await page.evaluate(() => document.activeElement.closest("li.row")?.dataset.key),
      "the next Tab is the first row",
    );
    const lost = await page.$$eval("a, button, input:not([type=hidden]), summary", (all) =>
      all
        .filter((it) => it.checkVisibility() && it.tabIndex < 0 && !it.matches(".hide"))
        .map((it) => it.outerHTML.slice(0, 80)),
    );
    assert.deepEqual(lost, [], "nothing is left out of the order");
    await page.goto(url + "/");
    await page.keyboard.press("j");
    await page.keyboard.press("j");
    const second = (await names(page))[1];
    assert.equal(await page.evaluate(() => document.activeElement.querySelector(".name").textContent), second);
    await page.keyboard.press("Enter");
    await page.locator("li.row > details[open]").waitFor();
    await page.keyboard.press("x");
    await page.locator(".bulk").waitFor();
    await page.keyboard.press("k");
    await page.keyboard.press("Shift+X");
    assert.equal(await page.locator(".row > input:checked").count(), 2);
    await page.keyboard.press("?");
    await page.locator("dialog:has-text('Silence for an hour')").waitFor();
    await inspect(page);
    await page.keyboard.press("Escape");
    await until(page, () => !document.querySelector("dialog"));
    await page.keyboard.press("g");
    await page.keyboard.press("s");
    await page.waitForURL(/\/silences$/);
    await close();
  },
};
