// A responder's three questions, with the load of kubernetes.mjs: what is it, who has it, what happened?

import { CRASHED, kubernetesAlert } from "./kubernetes.mjs";
import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { postAlerts } from "./seed.mjs";

const get = async (url) => (await fetch(url)).json();
const row = (page, name, subject) =>
  page.locator(`li.row:has(.name:has-text("${name}")):has(.subject:text("${subject}"))`);
const shoot = (page, world, name) => screenshot(page, `${world.name}-kubernetes-${name}-${world.look}`);

// Returns how the web UI shows a recent time in UTC: with its weekday once midnight has passed.
function recentTime(at, now) {
  const clock = at.toISOString().slice(11, 16);
  return at.getUTCDay() === now.getUTCDay() ? clock : `${at.toUTCString().slice(0, 3)} ${clock}`;
}

async function schedule(url, name) {
  return (await get(`${url}/api/v2/schedules`)).find((it) => it.name === name);
}

// Posts an alert that pages the platform team, and returns the link that its notification would have.
async function paged(url, node) {
  await postAlerts(url, [kubernetesAlert("KubeletDown", "critical", "Kubelet has disappeared.", { node }, 1)]);
  const [{ fingerprint }] = await get(`${url}/api/v2/alerts?filter=node="${node}"`);
  return { fingerprint, link: `${url}/acknowledge?alert=${fingerprint}` };
}

// These work without JavaScript too.
export const responder = {
  "the visible text tells Kubernetes alerts apart, without the labels that all share": async (world) => {
    const { page, close } = await open(world.browser);
    for (const [query, selector] of [
      ["/", "li.row .title"],
      ["/?rows=alert&q=crash", "li.row .title"],
      ["/?q=job+namespace=search+alertname=KubeJobFailed", "[data-alert] a"],
      ["/acknowledge?filter=alertname=KubeJobFailed", ".hitlist li"],
      ["/silences/new?filter=alertname=KubeJobFailed", ".hitlist li"],
    ]) {
      await page.goto(world.kubernetes + query);
      const shown = await page.locator(selector).filter({ visible: true }).allInnerTexts();
      // Ages differ too, and tell nothing apart.
      const all = shown.map((it) => it.split("\n")[0]);
      assert.ok(all.length > 2, query);
      assert.equal(new Set(all).size, all.length, `${query}: ${all}`);
      assert.doesNotMatch(all.join(), /prod-eu-1|10\.42\.3\.17|kube-state-metrics/, query);
      await inspect(page);
    }
    await page.goto(world.kubernetes + "/");
    await shoot(page, world, "list");
    await close();
  },

  "rows, filters and the routing tester speak of people": async (world) => {
    const openedAt = new Date();
    const { page, close } = await open(world.browser, { timezoneId: "UTC" });
    const url = world.kubernetes;
    const { onCall, next } = await schedule(url, "db");
    await page.goto(url + "/");
    const volume = (namespace) => row(page, "KubePersistentVolumeFillingUp", namespace);
    const holder = volume("postgres").locator(".holder");
    const pagedAt = new Date(await holder.locator("time").getAttribute("datetime"));
    const shown = await holder.innerText();
    // The page was rendered between these two times.
    const expected = [openedAt, new Date()].map(
      (now) => `${next} (backup), paged ${recentTime(pagedAt, now)}, no answer · escalation step after 2s`,
    );
    assert.ok(expected.includes(shown), `"${shown}" instead of "${expected[0]}"`);
    assert.match(await volume("payments").locator(".holder").innerText(), /^ann \(on call\), .* override by hal$/);
    for (const query of [`q=person=${next}`, `q=person=${onCall}`, "receiver=db-backup"]) {
      await page.goto(`${url}/?${query}`);
      assert.equal(await page.locator("li.row").count(), 2, query);
      assert.equal((await volume("postgres").count()) + (await volume("kafka").count()), 2, query);
    }
    await volume("postgres").locator("summary").click();
    await volume("postgres").locator("[data-alert] a").first().click();
    await see(page, "selected by db-backup");
    assert.equal(
      await page
        .locator(".know li")
        .filter({ hasText: `${next} (backup)` })
        .count(),
      1,
    );
    await inspect(page);
    await shoot(page, world, "alert");
    await page.goto(`${url}/status?labels=severity=critical+namespace=kafka`);
    assert.deepEqual(await page.locator(".pages-of dd").allInnerTexts(), [
      `${onCall} (on call) through db-duty`,
      `${next} (backup) through db-backup`,
      "everyone",
    ]);
    assert.match(
      await text(page, "#receivers tr:has(bdi:text-is('db-backup'))"),
      new RegExp(`healthy\\s+pages ${next}`),
    );
    await see(page, "muted now outside office");
    await inspect(page);
    await shoot(page, world, "status");
    await page.goto(url + "/on-call");
    assert.equal(await page.locator("#now tbody tr").count(), 3);
    assert.match(await text(page, "#now tr:has-text('shop')"), /ann\s+until .*\s+override by hal/);
    assert.match(await text(page, ".weeks small"), /^Now(\s+\d\d? [A-Z][a-z]{2}){3}$/);
    await inspect(page);
    await shoot(page, world, "on-call");
    await close();
  },

  "from a link, one tap acknowledges and two taps escalate": async (world) => {
    const { page, close } = await open(world.browser, { memory: { defaultCreator: "gus" } });
    const url = world.kubernetes;
    const { next } = await schedule(url, "platform");
    const { link } = await paged(url, `node-${world.look}`);
    const tap = async (name) => {
      if (world.browser.look.javaScriptEnabled === false) await page.fill("#author", "gus");
      await page.getByRole("button", { name }).click();
    };
    const listed = async (state) => {
      await page.goto(`${url}/?state=${state}&q=node=node-${world.look}`);
      return page.locator("li.row").count();
    };
    await page.goto(link);
    await shoot(page, world, "acknowledge");
    await tap("Acknowledge 1 alert");
    await see(page, "Acknowledged by gus");
    assert.deepEqual([await listed("acknowledged"), await listed("unacknowledged")], [1, 0]);
    await page.goto(link);
    await page.getByRole("link", { name: `Escalate to ${next}` }).click();
    await page.fill("#comment", "<b>help</b>");
    await tap(`Escalate now to ${next} (backup)`);
    await see(page, "“<b>help</b>”");
    assert.match(await text(page, ".holder"), new RegExp(`^${next} \\(backup\\), .* escalated by gus$`));
    await inspect(page);
    await shoot(page, world, "escalated");
    await tap("Escalate now to everyone");
    await page.locator(".holder:has-text('everyone')").waitFor();
    assert.equal(await page.locator("button.escalate").count(), 0, "no step is left");
    await page.getByLabel("Page somebody else").selectOption("shop-duty");
    await page.getByRole("button", { name: "Choose" }).click();
    await page.locator("button.escalate").waitFor();
    await inspect(page);
    await shoot(page, world, "other-team");
    await tap(/^Page \w+ \(on call\) now$/);
    await see(page, /^You paged \w+ \(on call\)\./);
    await page.getByRole("link", { name: "Page from gus to shop-duty" }).click();
    const resolve = page.url();
    assert.deepEqual([await listed("acknowledged"), await listed("unacknowledged")], [0, 2]);
    await page.goto(resolve);
    await page.getByRole("button", { name: "Resolve the page" }).click();
    await see(page, "Resolved at");
    await close();
  },

  "from history, two taps lead to the pod that crashed": async (world) => {
    const { page, close } = await open(world.browser);
    await page.goto(world.kubernetes + "/history");
    const lane = page.locator("li.lane:has(.name:has-text('KubePodCrashLooping (payments)')) small");
    assert.match(await lane.innerText(), /^8 alerts, .*; 3 of 8 silenced by /);
    await inspect(page);
    await shoot(page, world, "history");
    await page.click("li.lane a:has-text('KubeContainerOOMKilled')");
    await page.getByRole("heading", { name: "2 firings" }).waitFor();
    assert.equal(await text(page, ".hitlist a"), `KubeContainerOOMKilled ${CRASHED}`);
    await inspect(page);
    await shoot(page, world, "firings");
    await page.click(`a:has-text('${CRASHED}')`);
    await page.waitForSelector("#firing");
    const steps = (await page.locator(".steps li div").allInnerTexts()).join("\n");
    const story =
      /^Started firing.*^ann \(on call\) was notified via ann-push: [^\n]*override by hal.*^Acknowledged by ann.*^Resolved/ms;
    assert.match(steps, story);
    assert.equal(page.url(), new URL(await page.getAttribute("#permalink", "href"), page.url()).href);
    await inspect(page);
    await shoot(page, world, "firing");
    await close();
  },
};

export const scriptedResponder = {
  "a firing is copied as Markdown": async ({ browser, kubernetes }) => {
    const { page, close } = await open(browser, { permissions: ["clipboard-read", "clipboard-write"] });
    const { events } = await get(`${kubernetes}/api/v2/history?kind=resolved&filter=pod="${CRASHED}"`);
    await page.goto(`${kubernetes}/alerts/${events[0].fingerprint}/${Date.parse(events[0].endsAt)}`);
    // Concurrent tests share the clipboard, so this one records what its own page writes to it.
    const written = await page.evaluateHandle(() => {
      const [write, record] = [navigator.clipboard.writeText.bind(navigator.clipboard), { text: "" }];
      navigator.clipboard.writeText = async (text) => {
        await write(text);
        record.text = text;
      };
      return record;
    });
    await page.getByRole("button", { name: "Copy" }).click();
    await see(page, "Copied as Markdown.");
    const copied = await written.evaluate((record) => record.text);
    assert.ok(copied.startsWith(`## KubeContainerOOMKilled ${CRASHED} `), copied);
    assert.match(copied, /^- \d{4}-\d\d-\d\d [\d:]{8} UTC: \*\*Acknowledged by ann\*\*: “Raising the \\\*limit\\\*”$/m);
    assert.ok(copied.endsWith(`<${page.url()}>\n`), copied);
    await close();
  },

  "Mine uses the stored name": async ({ browser, kubernetes }) => {
    const { next } = await schedule(kubernetes, "db");
    const { page, close } = await open(browser, { memory: { defaultCreator: next } });
    await page.goto(kubernetes + "/");
    await page.getByRole("button", { name: "Mine" }).click();
    await page.locator(`.chip:has-text('${next}')`).waitFor();
    assert.equal(await page.locator("li.row").count(), 2);
    await close();
  },

  "the status page tests a receiver": async ({ browser, kubernetes }) => {
    const { page, close } = await open(browser);
    await page.goto(kubernetes + "/status");
    for (const [name, result] of [
      ["everyone", /Test of everyone: log\[0\] delivered\./],
      ["tickets", /Test of tickets: webhook\[0\] failed: .*refused/],
    ]) {
      await page.getByRole("button", { name: `Test ${name}` }).click();
      await page.getByRole("button", { name: "Send" }).click();
      await see(page, result);
    }
    await close();
  },

  "a first visit to history shows all times in the viewer's zone": async ({ browser, kubernetes }) => {
    const { page, close } = await open(browser, { timezoneId: "Asia/Kolkata" });
    await page.goto(kubernetes + "/history", { waitUntil: "commit" });
    await page.waitForSelector("html[data-offset='330'] li.lane");
    await close();
  },
};
