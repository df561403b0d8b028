// The web UI says only what the server did or will do.

import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { startServer } from "./own_server.mjs";
import { post, postAlerts, postSilence } from "./seed.mjs";

const PEOPLE = ["ann", "eli", "lea"];
const log = (name) => ({ name, log_configs: [{}] });
const CONFIG = {
  route: { receiver: "db-duty", group_by: ["alertname"], group_wait: "0s" },
  receivers: [{ name: "db-duty" }, log("chat"), ...PEOPLE.map((name) => log(`${name}-push`))],
};
const rotations = [{ from: "2020-01-06T09:00", every: "1w", people: ["ann"] }];
const steps = [
  { after: "1h", receiver: "eli-push" },
  { after: "2h", receiver: "lea-push" },
];
const EXTENSIONS = {
  people: PEOPLE.map((name) => ({ name, via: { push: `${name}-push` } })),
  schedules: [{ name: "db", location: "UTC", fallback: "chat", rotations }],
  receivers: [{ name: "db-duty", on_call: { schedule: "db", via: "push" } }],
  escalations: [{ receiver: "db-duty", steps }],
  heartbeats: [
    { name: "monthly-backup-of-the-orders-database", timeout: "32d" },
    { name: "export", timeout: "26h" },
  ],
};

// Runs a test on a server of its own, where `db-duty` pages ann, then eli and then lea.
const scene =
  (test, options = {}) =>
  async (world) => {
    const { url, stop } = await startServer(world.binary, CONFIG, EXTENSIONS);
    try {
      const { page, close } = await open(world.browser, options);
      const get = async (path) => (await fetch(url + path)).json();
      await test({ page, url, get, world, hasScript: world.browser.look.javaScriptEnabled !== false });
      await close();
    } finally {
      await stop();
    }
  };

const fire = (url, names, severity = "warning") =>
  postAlerts(
    url,
    names.map((alertname) => ({ labels: { alertname, severity } })),
  );

async function untilTrue(test) {
  for (let tries = 0; !(await test()); tries += 1) {
    assert.ok(tries < 300, "the condition holds in time");
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

const notified = async (get) => (await get("/api/v2/history?kind=notification")).events.map((sent) => sent.receiver);

export const truth = {
  "the escalate button and its confirmation name whom the entered name pages": scene(
    async ({ page, url, get, hasScript }) => {
      await fire(url, ["Disk"]);
      await untilTrue(async () => (await notified(get)).length);
      await page.goto(`${url}/acknowledge?action=escalate`);
      assert.equal(await text(page, "button.escalate"), "Escalate now to eli");
      await page.fill("#author", "Eli");
      if (hasScript) assert.equal(await text(page, "button.escalate"), "Escalate now to lea");
      else await see(page, "If you are eli: Escalate now to lea");
      await inspect(page);
      await page.click("button.escalate");
      assert.equal(await text(page, "#outcome"), "You escalated 1 alert to lea.");
      await untilTrue(async () => (await notified(get)).length > 1);
      assert.deepEqual(await notified(get), ["ann-push", "lea-push"]);
    },
  ),

  "the confirmation of an escalation keeps its names after later actions": scene(async ({ page, url, get }) => {
    await fire(url, ["Disk"]);
    await untilTrue(async () => (await notified(get)).length);
    const confirmations = [];
    for (const name of ["eli", "lea"]) {
      await page.goto(`${url}/acknowledge?action=escalate`);
      await page.fill("#author", "sam");
      await page.click("button.escalate");
      await see(page, `You escalated 1 alert to ${name}.`);
      confirmations.push(page.url());
    }
    await page.goto(confirmations[0]);
    assert.equal(await text(page, "#outcome"), "You escalated 1 alert to eli.");
    const matchers = [{ name: "alertname", value: "Disk", isRegex: false }];
    await post(url, "/api/v2/acknowledgements", { matchers, createdBy: "lea" });
    await page.goto(confirmations[1]);
    assert.equal(await text(page, "#outcome"), "You escalated 1 alert to lea.");
  }),

  "choosing a receiver keeps the name and the comment, and its page is not offered twice": scene(
    async ({ page, url, get }) => {
      await fire(url, ["Disk"]);
      await page.goto(`${url}/acknowledge?action=escalate`);
      await page.fill("#author", "ann");
      await page.fill("#comment", "need help");
      await page.selectOption("#page-to", "lea-push");
      await page.getByRole("button", { name: "Choose" }).click();
      await see(page, "Page lea now");
      assert.deepEqual([await page.inputValue("#author"), await page.inputValue("#comment")], ["ann", "need help"]);
      await page.click("button.escalate");
      assert.match(await text(page, "#outcome"), /^You paged lea\./);
      assert.equal((await get("/api/v2/pages")).length, 1);
      await page.reload();
      await see(page, "already has an unanswered page for these alerts");
      assert.equal(await page.locator("button.escalate").count(), 0);
    },
  ),

  "after Back, the form that has paged a team is empty": scene(async ({ page, url, get }) => {
    await page.goto(`${url}/page?receiver=db-duty`);
    await page.fill("#summary", "checkout is down");
    await page.fill("#author", "sam");
    await page.click("text=Page now");
    await see(page, "Page by hand");
    await page.goBack();
    await see(page, "Open pages");
    assert.equal(await page.inputValue("#summary"), "");
    assert.equal((await get("/api/v2/pages")).length, 1);
  }),

  "the time of the next beat fits on the screen": scene(async ({ page, url, world }) => {
    await fetch(`${url}/api/v2/heartbeats/${EXTENSIONS.heartbeats[0].name}`);
    await fetch(`${url}/api/v2/heartbeats/export/fail`);
    await page.goto(`${url}/status`);
    await see(page, "missing for");
    await screenshot(page, `${world.name}-heartbeats-${world.look}`);
    const [frame, table] = await Promise.all(
      ["#heartbeats .wide", "#heartbeats table"].map((selector) => page.locator(selector).boundingBox()),
    );
    assert.ok(table.width <= frame.width + 0.5, `${table.width} px in ${frame.width} px`);
  }),
};

export const scriptedTruth = {
  "a row that moves to the next page is not announced as removed": scene(async ({ page, url }) => {
    const names = Array.from({ length: 31 }, (_, number) => `Problem${number + 10}`);
    await fire(url, names);
    await page.goto(url);
    const last = page.locator("li.row").last();
    await last.locator("summary").click();
    await fire(url, ["A", "B", "C"], "critical");
    const resolved = { labels: { alertname: await text(page, "li.row .name"), severity: "warning" } };
    await postAlerts(url, [{ ...resolved, startsAt: "2020-01-01T00:00:00Z", endsAt: new Date().toISOString() }]);
    await page.evaluate("refresh()");
    assert.equal(await text(page, ".news"), "3 new problems, 1 removed problem, 2 problems on another page");
    assert.equal(await page.locator("li.row.over").count(), 1);
    await last.getByRole("button", { name: "Acknowledge" }).waitFor();
  }),

  "a change whose response is lost is not reported as failed": scene(
    async ({ page, url, get }) => {
      await fire(url, ["Disk", "Other"]);
      await postSilence(url, [["alertname", "Other"]]);
      await page.route("**/api/v2/**", async (route) => {
        if (route.request().method() === "GET") return route.continue();
        await route.fetch();
        await route.abort("connectionreset");
      });
      const [before] = await get("/api/v2/silences");
      await page.goto(`${url}/silences/${before.id}`);
      await page.click("[data-longer]");
      await see(page, /Extended by one hour|Action failed/);
      assert.equal(await text(page, "#notice span"), "Extended by one hour.");
      const [after] = await get("/api/v2/silences");
      assert.equal(Date.parse(after.endsAt) - Date.parse(before.endsAt), 3600e3);
      await page.waitForTimeout(600);
      await page.click("[data-end]");
      await see(page, "Silence expired.");

      await page.goto(url);
      await page.locator("li.row", { hasText: "Disk" }).locator("summary").click();
      await page.locator("li.row", { hasText: "Disk" }).locator("[data-take]").click();
      await see(page, "The change may have been made");
      assert.doesNotMatch(await text(page, "#notice span"), /failed/);
    },
    { allow: [/ERR_CONNECTION_RESET/], memory: { defaultCreator: "ann" } },
  ),

  "a what-if result names its period and zone, and leaves with its file": scene(
    async ({ page, url, get, world }) => {
      await fire(url, ["Disk"]);
      await untilTrue(async () => (await notified(get)).length);
      await page.goto(`${url}/what-if`);
      const silent = { ...CONFIG, route: { receiver: "void" }, receivers: [{ name: "void" }] };
      await page.fill("#config", JSON.stringify(silent));
      await page.fill("#extensions", "{}");
      await page.selectOption("#since", "14d");
      await page.click("text=Compare");
      await see(page, "would have reached nobody");
      const link = new URL(await page.getAttribute(".diffs a", "href"), url).searchParams;
      const days = (Date.parse(link.get("to")) - Date.parse(link.get("from"))) / 86400e3;
      await page.reload();
      const [period, main] = [await page.inputValue("#since"), await text(page, "main")];
      await inspect(page);
      await screenshot(page, `${world.name}-what-if-result-${world.look}`);
      await page.fill("#config", "route: {");
      const isMarked = await page.getByText("The form has changed").isVisible();
      await page.click("text=Compare");
      await page.waitForSelector("#problem:visible");
      const verdicts = await page.locator(".trouble").count();
      assert.deepEqual(
        [isMarked, verdicts, period, Math.round(days), /07:00 in UTC/.test(main)],
        [true, 0, "14d", 14, true],
      );
    },
    { allow: [/400/] },
  ),

  "the breadcrumb returns to the filtered list": scene(async ({ page, url }) => {
    await fire(url, ["Disk", "Other"]);
    await page.goto(`${url}/?q=disk`);
    await page.click("[data-alert] a");
    await page.click("#back");
    assert.equal(page.url(), `${url}/?q=disk`);
  }),
};
