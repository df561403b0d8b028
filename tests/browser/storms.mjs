// An alert storm: the newest alerts, the overview and the confirmation of a wide silence need no scrolling.

import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { postAlerts } from "./seed.mjs";

const NAMESPACES = [
  "search",
  "checkout",
  "payments",
  "kafka",
  "ingress",
  "batch",
  "media",
  "auth",
  "mail",
  "ads",
  "ml",
];
const CLUSTERS = ["prod-us", "prod-ap", "prod-sa", "staging", "edge-1", "edge-2", "edge-3", "edge-4", "tools", "lab"];

const alert = (labels, summary, minutes) => ({
  labels,
  annotations: { summary },
  startsAt: new Date(Date.now() - minutes * 60000).toISOString(),
});
const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));

// Posts 2,000 alerts, of which 1,204 are in the failed cluster prod-eu. NodeDown has the oldest critical alert, the
// newest one, and even newer warnings.
export function seedStorm(url) {
  const fire = (alertname, severity, cluster, object, summary, minutes) =>
    alert({ alertname, severity, cluster, env: "prod", ...object }, summary, minutes);
  const pod = (i) => ({
    namespace: NAMESPACES[i % 11],
    pod: `app-7d9c5b-${i}`,
    instance: `10.0.${i >> 8}.${i & 255}`,
    job: "kube-state-metrics",
  });
  const node = (severity, name, state, minutes) =>
    fire("NodeDown", severity, "prod-eu", { instance: name }, `${name} is ${state}`, minutes);
  const failed = (name, summary, count, first) =>
    times(count, (i) => fire(name, "warning", "prod-eu", pod(first + i), summary, 20 + (i % 9)));
  const chronic = (i) => {
    const name = ["DiskFilling", "HighLatency", "QueueBacklog", "BackupLate", "CertExpires", "JobFailed", "OOMKilled"];
    const severity = i % 7 < 2 ? "critical" : "warning";
    return fire(name[i % 7], severity, CLUSTERS[i % 10], pod(2000 + i), "Above its threshold for an hour", 60 + i);
  };
  return postAlerts(url, [
    node("critical", "retired-node", "unreachable", 3000),
    ...times(796, chronic),
    ...failed("KubePodNotReady", "The pod has not been ready for 15 minutes", 722, 0),
    ...failed("KubePodCrashLooping", "The pod is restarting", 469, 722),
    node("critical", "node-17", "unreachable", 10),
    ...times(11, (i) => node("warning", `spare-${i}`, "slow", 1 + i / 2)),
  ]);
}

// Fails unless an element is in the window and uncovered.
async function isInView(page, selector) {
  const isShown = (it) => {
    const { left, top, bottom, width } = it.getBoundingClientRect();
    return [top + 2, bottom - 2].every((y) => it.contains(document.elementFromPoint(left + width / 2, y)));
  };
  assert.ok(await page.locator(selector).first().evaluate(isShown), `${selector} is in view`);
}

const follow = (page, selector) => Promise.all([page.waitForEvent("load"), page.click(selector)]);
const texts = async (page, selector) => (await page.locator(selector).allTextContents()).map((it) => it.trim());
const overview = (page) => texts(page, "#overview a");
const FIRST = "li.row >> nth=0";

// These work without JavaScript too.
export const storms = {
  "in a storm, the failed cluster and the newest critical alert are in view": async (world) => {
    const { page, close } = await open(world.browser);
    await page.goto(world.storm + "/");
    await isInView(page, "#overview a:has-text('cluster=prod-eu 1,204')");
    await isInView(page, "li.row .sum:has-text('node-17 is unreachable')");
    assert.match(await text(page, `${FIRST} >> .age b`), /^[123]\dm$/);
    await inspect(page);
    await screenshot(page, `${world.name}-storm-${world.look}`, false);
    // On a shorter page, the rows have room for their alerts.
    await page.goto(world.storm + "/?filter=cluster=prod-eu");
    const listed = await texts(page, `${FIRST} >> [data-alert] a`);
    assert.deepEqual(listed, [...times(9, (i) => `spare-${i}`), "node-17"]);
    await page.goto(world.storm + "/?sort=newest");
    assert.match(await text(page, `${FIRST} >> .sum`), /spare-0 is slow/);
    await close();
  },

  "in a storm, the overview and the labels of a row narrow the list": async ({ browser, storm }) => {
    const { page, close } = await open(browser);
    const all = [
      "cluster=prod-eu 1,204",
      "severity=warning 1,770",
      "severity=critical 230",
      "KubePodNotReady 722",
      "KubePodCrashLooping 469",
      "BackupLate 114",
      "CertExpires 114",
      "DiskFilling 114",
    ];
    for (const query of ["rows=group", "rows=alert&page=2"]) {
      await page.goto(`${storm}/?${query}`);
      assert.deepEqual(await overview(page), all, query);
    }
    await follow(page, "#overview a:has-text('cluster=prod-eu')");
    await see(page, "Page 1 of 41");
    assert.ok(!(await overview(page)).some((it) => /cluster|DiskFilling/.test(it)));
    await follow(page, "#search .remove");
    assert.deepEqual(await overview(page), all);
    await page.goto(storm + "/");
    await page.click(`${FIRST} >> summary`);
    // Without JavaScript, the alerts that do not fit on a full page are behind a link.
    if (browser.look.javaScriptEnabled === false) await follow(page, `${FIRST} >> [data-more]`);
    await follow(page, `${FIRST} >> .labels a:text-is('cluster=prod-eu')`);
    assert.equal(await page.locator("li.row").count(), 3);
    assert.ok((await overview(page)).includes("KubePodNotReady 722"), "few rows can stand for many alerts");
    await page.goto(storm + "/?filter=alertname=NodeDown");
    assert.deepEqual(await overview(page), [], "a short list has no overview");
    await page.goto(storm + "/?state=silenced");
    assert.deepEqual(await overview(page), []);
    await close();
  },

  "in a storm, a wide silence is confirmed above its matches": async (world) => {
    const { page, close } = await open(world.browser);
    await page.goto(`${world.storm}/silences/new?filter=cluster=prod-eu`);
    const button = world.browser.look.javaScriptEnabled === false ? ".no-script button" : "#send";
    // On a phone, they follow the form.
    if (page.viewportSize().width < 720)
      await page.$eval("#creator", (it) => it.scrollIntoView({ behavior: "instant" }));
    for (const it of ["#hit:has-text('1,204 alerts')", "text=matches many alerts", "text=are critical", button])
      await isInView(page, it);
    await inspect(page);
    await screenshot(page, `${world.name}-storm-silence-${world.look}`, false);
    await close();
  },
};

export const scriptedStorms = {
  "in a storm, a refresh updates the overview, and any label survives its link": async ({ browser, url }) => {
    const odd = [
      ["note", 'a"b\\c,d}{=~ &amp;%2B+#?<i>\n\\'],
      ["größe der", "日本語 “x”"],
      ["@state", "zero\u200bwidth"],
    ];
    const fire = (i) => {
      const own = i < 6 ? [odd[i % 3]] : i < 8 ? [["long", "x".repeat(5000)]] : [];
      return alert(
        { alertname: `Surge${i}`, suite: "surge", zone: `z${i % 2}`, ...Object.fromEntries(own) },
        "",
        60 - i,
      );
    };
    const alerts = times(32, fire);
    await postAlerts(url, alerts);
    const { page, close } = await open(browser, { memory: { refresh: "1" } });
    await page.goto(`${url}/?filter=suite=surge`);
    await page.focus(`${FIRST} >> summary`);
    alerts.push(alert({ ...alerts[31].labels, instance: "late" }, "Joined later", 0));
    await postAlerts(url, alerts.slice(-1));
    await page.locator("#overview a:has-text('zone=z1 17')").waitFor();
    await see(page, "1 changed problem");
    assert.equal(await page.locator(`${FIRST} >> .tag`).count(), 0, "the focused row keeps its one alert");
    await close();

    const still = await open(browser);
    for (const [i, [name]] of odd.entries()) {
      await still.page.goto(`${url}/?filter=alertname=Surge${i}`);
      const link = await still.page.getAttribute(`.labels a:has-text('${name}=')`, "href");
      await still.page.goto(
        `${url}/?filter=${encodeURIComponent(new URL(link, url).searchParams.getAll("filter")[1])}`,
      );
      // The page's own links repeat the filter.
      await follow(still.page, "#tabs a:has-text('All')");
      assert.deepEqual(await texts(still.page, "li.row .name"), [`Surge${i + 3}`, `Surge${i}`]);
    }
    await still.page.goto(`${url}/?filter=alertname=Surge6`);
    assert.match(await text(still.page, ".labels span:has-text('long=')"), /^long=x{120}…$/);
    await inspect(still.page);
    await still.close();
    await postAlerts(
      url,
      alerts.map((it) => ({ ...it, endsAt: new Date().toISOString() })),
    );
  },
};
