// A page is fresh or says that it is not, and keeps what the user has done on it. Status says what is wrong.

import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { startServer, startWebhook } from "./own_server.mjs";
import { post, postAlerts, postSilence } from "./seed.mjs";

// The receiver `duty` has a webhook of its own, and pages ann, whose channel is broken.
function files(port) {
  const webhook = (path) => [{ url: `http://127.0.0.1:${port}/${path}` }];
  const routes = [
    { receiver: "duty", matchers: ["team=db"] },
    { receiver: "nobody", matchers: ["team=none"] },
  ];
  const config = {
    global: { resolve_timeout: "1h" },
    route: { receiver: "team", group_by: ["alertname"], group_wait: "0s", routes },
    receivers: [
      { name: "team", webhook_configs: webhook("team") },
      { name: "duty", webhook_configs: webhook("duty") },
      { name: "nobody" },
    ],
  };
  // No shift ends while a test runs.
  const from = `${new Date(Date.now() - 2 * 86400e3).toISOString().slice(0, 10)}T09:00`;
  const extensions = {
    people: [{ name: "ann", via: { push: "ann-push" } }],
    schedules: [
      {
        name: "db",
        location: "UTC",
        fallback: "team",
        rotations: [{ from, every: "1w", people: ["ann"] }],
      },
    ],
    receivers: [
      { name: "ann-push", webhook_configs: webhook("broken") },
      { name: "duty", on_call: { schedule: "db", via: "push" } },
      { name: "backup", on_call: { schedule: "db", via: "push" } },
    ],
    escalations: [
      {
        receiver: "team",
        steps: [
          { after: "1h", receiver: "backup" },
          { after: "2h", receiver: "duty" },
        ],
      },
    ],
    heartbeats: [{ name: "nightly", timeout: "1d" }],
  };
  return [config, extensions];
}

// Runs a test with a server of its own, on a short page that refreshes every second.
const scene =
  (test, { flags, ...options } = {}) =>
  async (world) => {
    const webhook = await startWebhook();
    const stops = [webhook.stop];
    const start = async (own) => {
      const server = await startServer(world.binary, ...files(webhook.port), own);
      stops.push(server.stop);
      return server;
    };
    try {
      const { url } = await start(flags);
      const memory = { refresh: "1", defaultCreator: "me" };
      const { page, context, close } = await open(world.browser, { memory, height: 500, ...options });
      stops.push(() => context.close());
      const api = async (path, method = "GET") => (await fetch(`${url}/api/v2/${path}`, { method })).text();
      const fire = (alertname, labels = {}) => postAlerts(url, [{ labels: { alertname, ...labels } }]);
      const acknowledge = async (alertname) => {
        const body = { matchers: [{ name: "alertname", value: alertname, isRegex: false }], createdBy: "bob" };
        return (await post(url, "/api/v2/acknowledgements", body)).acknowledgementID;
      };
      await test({ ...world, page, url, api, fire, acknowledge, start, webhook });
      await close();
    } finally {
      for (const stop of stops.reverse()) await stop();
    }
  };

const asOf = (page) => page.getAttribute("#fresh time", "datetime");
const BAR = ".news button";

// Waits until a refresh that begins from now on has been applied.
async function refreshed(page) {
  for (const _ of [1, 2]) await page.waitForRequest((request) => request.resourceType() === "fetch");
}

async function scroll(page) {
  await page.evaluate(() => scrollTo({ top: 400, behavior: "instant" }));
  assert.ok((await page.evaluate(() => scrollY)) > 200, "the page is scrolled");
}

async function isInView(page, selector) {
  const { y, height } = await page.locator(selector).first().boundingBox();
  assert.ok(y >= 0 && y + height <= page.viewportSize().height, `${selector} is in view`);
}

export const freshness = {
  "a scrolled status page names a member that has gone, and keeps typed text and open sections": scene(
    async ({ page, url, api, start }) => {
      const [{ address }] = JSON.parse(await api("status")).cluster.peers;
      const flags = ["--cluster.listen-address=127.0.0.1:0", "--cluster.peer-name=second", `--cluster.peer=${address}`];
      const second = await start(flags);
      await page.goto(`${url}/status`);
      await page.locator("#members tr:has-text('second')").waitFor();
      await page.click("#configuration summary");
      await page.fill("#labels", "team=typed");
      await page.locator("#labels").blur();
      await scroll(page);
      await second.stop();
      await page.locator("h1:text-is('Cluster member second is unreachable')").waitFor();
      await see(page, "unreachable, reconnecting");
      assert.equal(await page.inputValue("#labels"), "team=typed");
      assert.ok(await page.locator("#configuration .config").first().isVisible());
      assert.ok((await page.evaluate(() => scrollY)) > 200);
    },
    { flags: ["--cluster.listen-address=127.0.0.1:0"] },
  ),

  "scrolled lists and history show what is new": scene(async ({ page, url, fire }) => {
    for (let n = 0; n < 16; n += 1) {
      await fire(`Old${n}`);
      await postSilence(url, [["job", `old${n}`]]);
    }
    for (const [path, change, sign] of [
      ["/history", () => fire("NewInHistory"), ".lane:has-text('NewInHistory')"],
      ["/", () => fire("NewInList", { severity: "critical" }), "li.row:has-text('NewInList')"],
      ["/silences", () => postSilence(url, [["job", "fresh"]]), "li.row:has-text('fresh')"],
    ]) {
      await page.goto(url + path);
      await page.locator(".name").nth(15).waitFor();
      await scroll(page);
      await change();
      await page.locator(sign).waitFor();
    }
  }),

  "the buttons of an expanded row follow a colleague's changes": scene(
    async ({ page, url, api, fire, acknowledge }) => {
      await fire("Shared");
      const id = await acknowledge("Shared");
      await page.goto(url);
      await page.check("li.row > input");
      await page.locator("li.row [data-leave]").waitFor();
      await api(`acknowledgements/${id}`, "DELETE");
      await page.locator("li.row [data-take]").waitFor();
      assert.equal(await page.locator("[data-leave]").count(), 0);
      assert.ok(await page.isChecked("li.row > input"));
    },
  ),

  "what is held back is announced in view, and stops the time of the page": scene(async ({ page, url, fire }) => {
    for (let n = 0; n < 16; n += 1) await fire(`Old${n}`);
    await page.goto(url);
    const row = page.locator("li.row:has-text('Old0')");
    await row.locator("> input").check();
    await scroll(page);
    await fire("Old0", { severity: "critical" });
    await page.locator(`${BAR}:text-is('1 changed problem')`).waitFor();
    await isInView(page, BAR);
    await screenshot(page, "held-back", false);
    const since = await asOf(page);
    await refreshed(page);
    assert.equal(await asOf(page), since);
    await inspect(page);
    await page.click(BAR);
    await row.locator(".tag:has-text('2')").waitFor();
    assert.notEqual(await asOf(page), since);
    assert.ok(await row.locator("> input").isChecked(), "the row is still selected in its new section");
  }),

  "a request that hangs is announced, and the page recovers": scene(async ({ page, url }) => {
    await page.goto(`${url}/status`);
    await scroll(page);
    await page.route("**/status", () => {});
    await see(page, /No response since .* The server is slow\./);
    await isInView(page, BAR);
    const since = await asOf(page);
    await page.route("**/status", (route) => route.continue());
    await page.click(BAR);
    await page.locator(BAR).waitFor({ state: "detached" });
    assert.notEqual(await asOf(page), since);
  }),

  "an escalation that reaches nobody says so on its page": scene(async ({ page, url, fire, webhook }) => {
    const resume = webhook.pause();
    await fire("Urgent");
    await page.goto(url);
    await page.click("a.escalate");
    await page.click("#escalate button.main");
    await see(page, "You escalated 1 alert to ");
    resume();
    await see(page, "not reached");
  }),

  "a form keeps its text and its alerts until the user updates it": scene(
    async ({ page, url, api, fire, acknowledge }) => {
      const hidden = () => page.$$eval("#acknowledge [type=hidden]", (all) => all.map((field) => field.value));
      await fire("Shared", { host: "a" });
      await page.goto(`${url}/acknowledge?filter=alertname=Shared`);
      const seen = await hidden();
      await page.fill("#comment", "typed with care");
      await page.locator("#comment").blur();
      await fire("Shared", { host: "b" });
      await see(page, "2 firing alerts");
      await see(page, "The form is out of date");
      assert.deepEqual(await hidden(), seen);
      const id = await acknowledge("Shared");
      await see(page, "Acknowledged by bob");
      assert.deepEqual(await hidden(), seen);
      await api(`acknowledgements/${id}`, "DELETE");
      await page.getByText("Acknowledged by bob").waitFor({ state: "detached" });
      await page.click(BAR);
      await see(page, "Acknowledge 2 alerts");
      assert.equal(await page.inputValue("#comment"), "typed with care");
    },
  ),

  "a refused form keeps its input and its time zone through a refresh": scene(
    async ({ page, url, api }) => {
      await page.goto(`${url}/on-call`);
      await page.getByText("Take this shift").nth(0).click();
      const start = await page.inputValue("#start");
      await page.fill("#end", "2020-01-01T10:00");
      await page.click("button[value=ann]");
      await page.waitForSelector("#refused");
      await refreshed(page);
      assert.equal(await page.locator(BAR).count(), 0);
      const endsAt = new Date(Date.now() + 30 * 86400e3).toISOString();
      await post(url, "/api/v2/overrides", { schedule: "db", person: "ann", createdBy: "cem", endsAt });
      await see(page, "by an override");
      assert.ok(await page.isVisible("#refused"));
      await page.click(BAR);
      await page.waitForSelector("#refused", { state: "detached" });
      const values = await Promise.all(["#start", "#end", "[name=zone]"].map((field) => page.inputValue(field)));
      assert.deepEqual(values, [start, "2020-01-01T10:00", "Asia/Tokyo"]);
      const { day } = /(?<day>.*)T/.exec(endsAt).groups;
      await page.fill("#end", `${day}T10:00`);
      await page.click("button[value=ann]");
      await see(page, "You created an override");
      assert.ok((await api("overrides")).includes(`${day}T01:00:00`));
    },
    { allow: [/400/], timezoneId: "Asia/Tokyo" },
  ),

  "a form that was sent before its page had loaded stays in its time zone when it is refused": scene(
    async ({ page, url }) => {
      await page.goto(`${url}/on-call`);
      await page.getByText("Take this shift").nth(0).click();
      // The zone as it is served.
      await page.locator("[name=zone]").evaluate((field) => field.setAttribute("value", "UTC"));
      await page.fill("#end", "2020-01-01T10:00");
      await page.click("button[value=ann]");
      await page.waitForSelector("#refused");
      assert.deepEqual([await page.inputValue("[name=zone]"), await text(page, "[data-zone]")], ["UTC", "UTC"]);
    },
    { allow: [/400/], timezoneId: "Asia/Tokyo" },
  ),

  "an edit saves what was typed before its page had loaded": scene(async ({ page, url, api }) => {
    const id = await postSilence(url, [["alertname", "Early"]]);
    await page.addInitScript(() =>
      document.addEventListener("readystatechange", () => {
        const comment = document.querySelector("textarea#comment");
        if (comment && document.readyState === "interactive") comment.value = "typed early";
      }),
    );
    await page.goto(`${url}/silences/${id}/edit`);
    await page.click("#send");
    await see(page, "Silence saved.");
    assert.equal(JSON.parse(await api(`silence/${id}`)).comment, "typed early");
  }),

  "the silence form says that its alerts or its silence have changed": scene(async ({ page, url, api, fire }) => {
    await fire("Shared", { host: "a" });
    const id = await postSilence(url, [["alertname", "Shared"]]);
    await page.goto(`${url}/silences/${id}/edit`);
    await page.fill("#comment", "typed with care");
    await fire("Shared", { host: "b" });
    await see(page, "The form is out of date");
    assert.equal(await text(page, "#hit"), "Silences 1 alert now");
    await page.click(BAR);
    await see(page, "Silences 2 alerts now");
    assert.equal(await page.locator(BAR).count(), 0);
    await api(`silence/${id}`, "DELETE");
    await page.click(BAR);
    await see(page, "has expired or was replaced");
    assert.equal(await page.inputValue("#comment"), "typed with care");
  }),

  "the button that escalates follows the chosen receiver, and the comment stays": scene(async ({ page, url, fire }) => {
    await fire("Shared");
    await page.goto(`${url}/acknowledge?filter=alertname=Shared&action=escalate`);
    await page.fill("#comment", "typed with care");
    const isFetch = (route) => route.request().resourceType() === "fetch";
    await page.route("**/acknowledge?*", (route) => (isFetch(route) ? null : route.continue()));
    await page.selectOption("#page-to", "team");
    await page.click("#escalate button");
    assert.match(await text(page, "#notice span, #outcome"), /^Nothing was escalated/);
    await page.unroute("**/acknowledge?*");
    await page.click("button:text-is('Choose')");
    await page.click("button:has-text('Page team now')");
    await see(page, /Page from me to team .*typed with care/);
  }),

  "the page that reports an acknowledgement says when it has ended": scene(async ({ page, url, api, fire }) => {
    await fire("Shared");
    await page.goto(`${url}/acknowledge?filter=alertname=Shared`);
    await page.click("#acknowledge button");
    await api(`acknowledgements/${await page.getAttribute("[name=expire]", "value")}`, "DELETE");
    await page.waitForSelector("#acknowledge");
    assert.equal(await text(page, "#outcome"), "You acknowledged 1 alert. That acknowledgement has ended.");
    await page.click("#acknowledge button");
    await page.waitForSelector("[name=expire]");
    assert.equal(await text(page, "#outcome"), "You acknowledged 1 alert.");
  }),

  "without HTTPS, a failed refresh has the server's reason": scene(
    async ({ page, url }) => {
      await page.goto(`${url.replace("127.0.0.1", "campana.test")}/status`);
      await page.evaluate(() => history.replaceState(null, "", "/nowhere"));
      await page.waitForSelector(BAR);
      assert.match(await text(page, ".news"), /page not found/);
    },
    { allow: [/404/] },
  ),

  "the page of an alert keeps its last days and the selected text": scene(async ({ page, url, api, fire }) => {
    await fire("Watched");
    const [{ fingerprint }] = JSON.parse(await api("alerts"));
    await page.goto(`${url}/alerts/${fingerprint}`);
    await page.locator("[data-days]").waitFor({ state: "detached" });
    await refreshed(page);
    assert.equal(await page.locator("[data-days]").count(), 0);
    await page.evaluate(() => getSelection().selectAllChildren(document.querySelector("h1")));
    await postSilence(url, [["alertname", "Watched"]]);
    await page.locator(".verdict:has-text('Silenced by maria')").waitFor();
    assert.match(await page.evaluate(() => String(getSelection())), /Watched/);
  }),

  "the what-if form keeps its text, and the result comes before the notes": scene(
    async ({ page, url, fire, look }) => {
      await fire("Past");
      await page.goto(`${url}/history`);
      await see(page, "Past");
      await page.goto(`${url}/what-if`);
      await page.fill("#config", "route: {}");
      await page.selectOption("#since", "24h");
      await page.click("h1");
      await refreshed(page);
      assert.equal(await page.inputValue("#config"), "route: {}");
      await page.click("#what-if .main");
      await page.locator("#problem").waitFor();
      assert.match(await text(page, "#problem"), /^config:1/);
      const pasted = "route: {receiver: team}\nreceivers: [{name: team}, {name: duty}]";
      await page.fill("#config", pasted);
      await page.click("#what-if .main");
      await page.click("#tabs a:has-text('New')");
      await page.locator("#tabs [aria-current]:has-text('New')").waitFor();
      await page.locator("section:has(table) ~ #notes").waitFor();
      await inspect(page);
      await screenshot(page, `what-if-${look}`);
      await page.goBack();
      await page.locator("#tabs [aria-current]:not(:has-text('New'))").waitFor();
      assert.deepEqual([await page.inputValue("#config"), await page.inputValue("#since")], [pasted, "24h"]);
    },
    { allow: [/400/] },
  ),

  "on a desktop, the two what-if files have fields of one size": scene(async ({ page, url }) => {
    await page.setViewportSize({ width: 1280, height: 800 });
    await page.goto(`${url}/what-if`);
    const [main, more] = [await page.locator("#config").boundingBox(), await page.locator("#extensions").boundingBox()];
    assert.ok(Math.abs(main.width - more.width) < 2 && main.y === more.y);
  }),

  "a test of a receiver includes the person on call, and its failure is the headline": scene(
    async ({ page, url, webhook, look }) => {
      await page.goto(`${url}/status`);
      await page.getByRole("button", { name: "Test duty" }).click();
      await page.getByRole("button", { name: "Send" }).click();
      await see(page, /Test of duty: ann-push webhook\[0\] failed: .*403.* duty webhook\[0\] delivered\./);
      assert.deepEqual(webhook.paths, ["/duty", "/duty", "/broken"]);
      assert.equal(await text(page, "h1"), "Receiver ann-push failed a test");
      assert.match(await text(page, "#receivers tr:has(a:has(:text-is('duty')))"), /failed a test.*ann-push: .*403/s);
      await inspect(page);
      await screenshot(page, `failed-test-${look}`);
    },
  ),

  "a missing heartbeat is the headline, and its section is the first": scene(async ({ page, url, api }) => {
    await page.goto(`${url}/status`);
    await api("heartbeats/nightly/1", "POST");
    await page.locator("h1:text-is('Heartbeat nightly is missing')").waitFor();
    await page.locator("#heartbeats ~ #receivers").waitFor();
    await page.click(".tabs a:text-is('Heartbeats')");
  }),

  "the tab Configuration opens its section": scene(async ({ page, url }) => {
    await page.goto(`${url}/status`);
    await page.click(".tabs a:text-is('Configuration')");
    await page.locator("#configuration .config").first().waitFor();
  }),

  "the routing tester says that a receiver notifies nobody": scene(async ({ page, url }) => {
    await page.goto(`${url}/status?labels=team=none`);
    assert.match(await text(page, ".outcome"), /nobody notifies nobody: it has no integrations/);
    await page.goto(`${url}/status?labels=team=db`);
    assert.doesNotMatch(await text(page, "#routing"), /notifies nobody/);
  }),

  "custom labels apply by themselves, until another kind of row is chosen": scene(async ({ page, url, fire }) => {
    await fire("Down", { zone: "a" });
    await page.goto(url);
    for (const [choose, name] of [
      [() => page.fill("#group", "zone"), "zone a"],
      [() => page.selectOption("#rows", "problem"), "Down"],
    ]) {
      await page.click("summary:text-is('View')");
      await choose();
      await Promise.all([page.waitForEvent("load"), page.click("details.menu button.main")]);
      assert.equal(await text(page, "li.row .name"), name);
    }
  }),

  "a second click on Mine removes its filter": scene(async ({ page, url, fire }) => {
    await fire("Down");
    await page.goto(url);
    for (const filters of [['@person="me"'], []]) {
      await Promise.all([page.waitForEvent("load"), page.click("[data-mine]")]);
      assert.deepEqual(new URL(page.url()).searchParams.getAll("filter"), filters);
      assert.equal(await page.locator("[data-mine][aria-current]").count(), filters.length);
    }
  }),
};
