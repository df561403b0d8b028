// An action covers the alerts and silences that its page showed, and no others.

import { untilRecorded } from "./kubernetes.mjs";
import { assert, open, see, until } from "./lib.mjs";
import { expireSilence, postAlerts, postSilence } from "./seed.mjs";

const SILENCED = "Silenced for one hour.";
const ACKNOWLEDGED = "Acknowledged. Repeats and escalation are stopped.";
const minutes = (count) => new Date(Date.now() + count * 60000).toISOString();
let scenes = 0;

// Runs a test with a tab and an alert name of its own. Its alerts are known by their label `id`, and resolve afterwards.
async function scene({ browser, url }, test, memory = {}) {
  scenes += 1;
  const alertname = `Cover${scenes}x`;
  const { page, close } = await open(browser, { memory: { defaultCreator: "cover", ...memory } });
  const read = async (path) => (await fetch(`${url}/api/v2/${path}`)).json();
  const alerts = () => read(`alerts?filter=alertname=${alertname}`);
  const ids = async (holds) =>
    (await alerts())
      .filter(holds)
      .map((it) => it.labels.id + (it.labels.extra ?? ""))
      .sort()
      .join(" ");
  const post = (id, labels = {}, times = {}) => postAlerts(url, [{ labels: { alertname, id, ...labels }, ...times }]);
  const silences = async () =>
    (await read(`silences?filter=alertname=${alertname}`)).filter((it) => it.status.state === "active");
  try {
    await test({
      page,
      url,
      alertname,
      post,
      silences,
      list: (query = "") => page.goto(`${url}/?filter=alertname=${alertname}&${query}`),
      refire: async (id) => {
        await post(id, {}, { endsAt: new Date(Date.now() - 1).toISOString() });
        await post(id);
      },
      silenced: () => ids((it) => it.status.silencedBy.length),
      acknowledged: async () => {
        const covered = (await read("acknowledgements")).flatMap((it) => it.alerts);
        return ids((it) => covered.includes(it.fingerprint));
      },
    });
  } finally {
    for (const { id } of await silences()) await expireSilence(url, id);
    const endsAt = new Date(Date.now() - 1).toISOString();
    await postAlerts(
      url,
      (await alerts()).map(({ labels }) => ({ labels, endsAt })),
    );
    await close();
  }
}

async function bulk(page, button) {
  await page.check("li.row > input");
  await page.click(`.bulk ${button}`);
}

const SEARCHES = ["q=team=infra", "q=infra", "receiver=platform", "q=@receiver=platform&rows=labels&group=none"];

// These tests also run without JavaScript.
export const formCoverage = {
  "the acknowledge form leaves out new alerts and new firings": async (world) =>
    scene(world, async ({ page, url, alertname, post, refire, acknowledged }) => {
      for (const id of "ab") await post(id);
      await page.goto(`${url}/acknowledge?filter=alertname=${alertname}`);
      await page.fill("#author", "cover");
      await post("a", { extra: "+" }, { startsAt: minutes(-5) });
      await refire("b");
      await page.click("text=Acknowledge 2 alerts");
      await see(page, "Acknowledged by cover");
      assert.equal(await acknowledged(), "a");
    }),

  "the silence form starts with the alerts of the row": async (world) =>
    scene(world, async ({ page, post, list }) => {
      // No single matcher set selects the two alerts that the search finds.
      for (const [id, extra] of ["a1", "a2", "b1", "b2"])
        await post(id, { extra }, { annotations: { summary: ["a1", "b2"].includes(id + extra) ? "wanted" : "other" } });
      for (const follow of [() => page.click("li.do >> text=Silence…"), () => bulk(page, "[type=submit]")]) {
        await list("q=wanted");
        await follow();
        assert.equal(await page.innerText("#hit"), "Silences 2 alerts now");
      }
    }),
};

export const coverage = {
  ...formCoverage,

  "a one-click silence stays within the search": async (world) =>
    scene(world, async ({ page, post, list, silenced }) => {
      await post("a", { team: "infra" });
      await post("b", { team: "web" });
      for (const search of SEARCHES) {
        await list(search);
        await bulk(page, "[data-hush]");
        await see(page, SILENCED);
        assert.equal(await silenced(), "a", search);
        await page.click("#notice >> text=Undo");
        await page.locator("li.row").waitFor();
      }
    }),

  "silencing one alert leaves out an alert with more labels": async (world) =>
    scene(world, async ({ page, post, list, silenced }) => {
      await post("a");
      await list();
      await post("a", { extra: "+" });
      await page.click("[data-alert] [data-hush]");
      await see(page, SILENCED);
      assert.equal(await silenced(), "a");
    }),

  "every one-click silence of a row with one alert mutes only that alert": async (world) => {
    for (const press of [
      (page) => page.click("[data-alert] [data-hush]"),
      (page) => page.press("li.row summary", "s"),
      (page) => bulk(page, "[data-hush]"),
    ])
      for (const variant of ["plain", "long", "outdated"])
        await scene(world, async ({ page, alertname, post, list, silenced }) => {
          const note = variant === "long" ? "x".repeat(2000) : "x";
          await post("a", { note });
          await list();
          if (variant === "outdated") await post("a", { note, extra: "+" });
          await press(page);
          await see(page, `${SILENCED} Muted: {alertname="${alertname}", id="a", note="x`);
          await post("b", { note });
          assert.equal(await silenced(), "a", variant);
        });
  },

  "the silence form refuses an expression that escapes its anchors": async (world) =>
    scene(world, async ({ page, url }) => {
      for (const query of ['filter=job=~"web)|(db"', "set=&name=job&way=matches&value=web)|(db"]) {
        await page.goto(`${url}/silences/new?${query}`);
        await see(page, "unexpected )");
      }
    }),

  "a silence is not created over an alert that began after the page loaded": async (world) =>
    scene(world, async ({ page, post, list, silenced }) => {
      for (const id of "az") await post(id);
      await list();
      await post("b");
      await bulk(page, "[data-hush]");
      await see(page, "The alerts have changed");
      await page.click("#notice [aria-label=Close]");
      await page.click("li.do >> text=Silence…");
      await see(page, "Silence 3 alerts for");
      await post("c");
      await page.click("#send");
      await see(page, "The alerts have changed");
      assert.equal(await silenced(), "");
      await page.click("text=Silence 4 alerts for");
      await see(page, "Created by cover");
      assert.equal(await silenced(), "a b c z");
    }),

  "the acknowledge buttons leave out new alerts and new firings": async (world) =>
    scene(world, async ({ page, post, refire, list, acknowledged }) => {
      for (const id of "ab") await post(id);
      await list();
      await post("c", {}, { startsAt: minutes(-5) });
      await refire("b");
      await page.click("[data-take='']");
      await see(page, ACKNOWLEDGED);
      assert.equal(await acknowledged(), "a");
      await page.click("[data-alert] a:has(:text-is('id=b'))");
      await see(page, "Not acknowledged.");
      await refire("b");
      await page.click("[data-take]");
      await see(page, "The alerts have changed");
      assert.equal(await acknowledged(), "a");
    }),

  "a large row that has changed is reviewed before it is acknowledged": async (world) =>
    scene(world, async ({ page, post, list, acknowledged }) => {
      for (const id of "abcdefghijk") await post(id);
      await list();
      await post("y", {}, { startsAt: minutes(-5) });
      await page.click("[data-take='']");
      await page.click("#notice >> text=Review");
      await see(page, "Acknowledge 12 alerts");
      await list();
      await post("z");
      await page.click("[data-take='']");
      await see(page, ACKNOWLEDGED);
      assert.equal(await acknowledged(), "a b c d e f g h i j k y");
    }),

  "a refresh adds no alerts to a selected row": async (world) =>
    scene(
      world,
      async ({ page, post, list, acknowledged }) => {
        await post("a");
        await list();
        await page.check("li.row > input");
        await post("b");
        await see(page, "1 changed problem");
        await page.click(".bulk [data-take]");
        await see(page, ACKNOWLEDGED);
        assert.equal(await acknowledged(), "a");
      },
      { refresh: "1" },
    ),

  "going back does not move the selection to another row": async (world) =>
    scene(world, async ({ page, url, post, list }) => {
      for (const id of "acd") await post(id, { cluster: id }, { startsAt: minutes(-5) });
      await list();
      await page.check("li.row > input");
      await page.goto(`${url}/settings`);
      await post("b", { cluster: "b" });
      await page.goBack();
      // The browser restores forms after the load event.
      await page.waitForTimeout(200);
      assert.equal(await page.locator(`.row > input[value*='cluster="b"']:checked`).count(), 0);
    }),

  "shortcuts act on the focused row or alert, and on no other": async (world) =>
    scene(world, async ({ page, post, list, silenced, acknowledged }) => {
      for (const id of "abc") await post(id, { cluster: id });
      await post("d", { cluster: "a" });
      await list("open=all");
      const row = (id) => page.locator(`li.row:has(.subject:has-text("${id}")) summary`);
      for (const key of "isS") await page.keyboard.press(key);
      await row("b").press("x");
      await row("b").press("s");
      await see(page, SILENCED);
      assert.deepEqual([await silenced(), await acknowledged()], ["b", ""]);
      // The row that would start the range is gone.
      await row("a").press("X");
      assert.equal(await page.locator(".row > input:checked").count(), 1);
      await row("c").press("i");
      await see(page, ACKNOWLEDGED);
      await page.press("[data-alert] a:has(:text-is('id=d'))", "s");
      await see(page, SILENCED);
      assert.deepEqual([await silenced(), await acknowledged()], ["b d", "c"]);
    }),

  "pasted text with a comparison finds its alert, also in history": async (world) =>
    scene(world, async ({ page, url, alertname, post }) => {
      const summary = `${alertname} is full VALUE = 0.97`;
      await post("a", {}, { annotations: { summary } });
      await untilRecorded(url, `filter=alertname=${alertname}`);
      for (const path of ["/", "/history"]) {
        await page.goto(`${url}${path}?q=${encodeURIComponent(summary)}`);
        await page.locator(`.name:has-text("${alertname}")`).waitFor();
      }
    }),

  "a double key press silences one row": async (world) =>
    scene(world, async ({ page, post, list, silenced, silences }) => {
      for (const id of "ab") await post(id, { cluster: id });
      await list();
      await page.keyboard.press("j");
      // Both events have the time of their creation, however long the first action takes.
      const presses = await page.evaluateHandle(() =>
        [1, 2].map(() => new KeyboardEvent("keydown", { key: "s", bubbles: true })),
      );
      const press = () => presses.evaluate((all) => document.activeElement.dispatchEvent(all.shift()));
      await press();
      await see(page, SILENCED);
      await page.locator("li.row summary:focus").waitFor();
      await press();
      await page.waitForTimeout(1000);
      assert.equal((await silences()).length, 1);
      await page.keyboard.press("s");
      await until(page, () => !document.querySelector("li.row"));
      assert.equal(await silenced(), "a b");
    }),

  "the confirmation of many silences fits on a phone": async (world) =>
    scene(world, async ({ page, post, list }) => {
      const labels = Object.fromEntries(Array.from({ length: 13 }, (_, i) => [`label${i}`, "x".repeat(60)]));
      for (const id of "abcde") await post(id, { ...labels, cluster: id });
      await list();
      for (const row of await page.locator("li.row summary").all()) await row.press("x");
      await page.click(".bulk [data-hush]");
      await page.setViewportSize({ width: 320, height: 568 });
      await see(page, SILENCED);
      assert.ok((await page.locator("#notice").boundingBox()).y > 100);
      await see(page, "… and 4 more.");
    }),

  "removing an acknowledgement of hidden alerts needs a confirmation": async (world) =>
    scene(world, async ({ page, post, list, acknowledged }) => {
      for (const id of "ab") await post(id);
      await list();
      await page.click("[data-take='']");
      await see(page, ACKNOWLEDGED);
      await list("q=id=a");
      await page.click("[data-leave]");
      await page.click("dialog >> text=Cancel");
      assert.equal(await acknowledged(), "a b");
      await page.click("[data-leave]");
      await page.click("dialog .main");
      await see(page, "Acknowledgement removed.");
      assert.equal(await acknowledged(), "");
    }),

  "extend, expire and undo keep another user's change to a silence": async (world) =>
    scene(world, async ({ page, url, alertname, silences }) => {
      const matchers = [["alertname", alertname]];
      const id = await postSilence(url, matchers);
      const [{ startsAt }] = await silences();
      await page.goto(`${url}/silences/${id}`);
      await page.click("[data-longer]");
      await see(page, "Extended by one hour.");
      for (const [index, button] of ["#notice >> text=Undo", "[data-longer]", "[data-end]"].entries()) {
        const endsAt = minutes(600 + index);
        await postSilence(url, matchers, { id, startsAt, endsAt });
        await page.click(button);
        await see(page, "The silence has changed");
        assert.equal((await silences())[0].endsAt, endsAt);
        await page.click("#notice [aria-label=Close]");
      }
      await expireSilence(url, id);
      await page.click("[data-longer]");
      await until(page, () => !document.querySelector("[data-longer]"));
      assert.deepEqual(await silences(), []);
    }),

  "extending a silence keeps all of its matcher sets": async (world) =>
    scene(world, async ({ page, url, alertname, post, silenced }) => {
      for (const id of "ab") await post(id);
      const id = await postSilence(url, Object.entries({ alertname, id: "a" }));
      // Only a peer or an import can create such a silence.
      const stored = await (await fetch(`${url}/api/v2/silence/${id}`)).json();
      const matcherSets = [stored.matchers, stored.matchers.with(1, { ...stored.matchers[1], value: "b" })];
      await page.route(`**/api/v2/silence/${id}`, (route) => route.fulfill({ json: { ...stored, matcherSets } }));
      await page.goto(`${url}/silences/${id}`);
      await page.click("[data-longer]");
      await see(page, "Extended by one hour.");
      assert.equal(await silenced(), "a b");
    }),
};
