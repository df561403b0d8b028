// Takes the screenshots in docs/, each from a server that it starts and fills with sample alerts.
//
//     node tests/browser/screenshots.mjs target/debug/campana [alerts] [alert] [history] [on-call]
//
// Without names it takes all four, in about five minutes. campanactl must be beside the server.
// CAMPANA_CHROMIUM overrides the browser.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { assert, LOOKS, launch, open, see } from "./lib.mjs";
import { post, postAlerts, postSilence, realistic } from "./seed.mjs";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const CONFIG = readFileSync(here("config.yml"), "utf8");

const SCHEDULES = `
people:
  - {name: ann, via: {push: platform}}
  - {name: bob, via: {push: platform}}
  - {name: cat, via: {push: platform}}
schedules:
  - name: db
    location: UTC
    fallback: on-call
    rotations: [{from: 2026-01-05T09:00, every: 1w, people: [ann, bob, cat]}]
`;

// A server without `files` has the built-in configuration, which the demo needs.
const SHOTS = {
  alerts: {
    look: "light",
    height: 838,
    prepare: async (page, url) => {
      await demo(url);
      await page.goto(url + "/");
      await page.click("li.row:has-text('PodCrashLooping') summary");
    },
  },
  alert: {
    look: "dark",
    height: 712,
    prepare: async (page, url) => {
      await demo(url);
      const [{ fingerprint }] = await (await fetch(`${url}/api/v2/alerts?filter=alertname="HighErrorRate"`)).json();
      await page.goto(`${url}/alerts/${fingerprint}`);
      await see(page, "Rolling back");
    },
  },
  "on-call": {
    look: "light",
    height: 848,
    files: { "config.file": CONFIG, "config.extensions-file": SCHEDULES },
    prepare: async (page, url) => {
      // The backup covers two days from tomorrow.
      await page.goto(`${url}/on-call`);
      const person = await page.locator(".sums dd").last().innerText();
      const startsAt = `${new Date(Date.now() + 86400e3).toISOString().slice(0, 10)}T09:00:00Z`;
      await post(url, "/api/v2/overrides", { schedule: "db", person, createdBy: person, startsAt, duration: "48h" });
      await page.reload();
      await see(page, "End override");
    },
  },
  history: {
    look: "light",
    height: 706,
    // A short interval, so that a few minutes contain several notifications.
    files: { "config.file": CONFIG.replace("group_interval: 5m", "group_interval: 10s") },
    prepare: async (page, url) => {
      // The page's range has a resolution of one minute.
      await sleep(60000 - (Date.now() % 60000));
      const from = new Date().toISOString().slice(0, 16);
      await flap(url, 240);
      await page.goto(`${url}/history?from=${from}&to=${new Date().toISOString().slice(0, 16)}`);
      await page.locator("li.lane use.m").first().waitFor({ state: "attached" });
    },
  },
};

// Runs `campanactl demo`, and waits for the first notifications.
async function demo(url) {
  execFileSync(join(dirname(binary), "campanactl"), ["demo", `--alertmanager.url=${url}`]);
  await sleep(10000);
}

// Fires and resolves the sample alerts for some seconds, each with its own period.
async function flap(url, seconds) {
  const alerts = realistic().filter(({ labels }) => labels.team !== "db");
  const isFiring = (index, second) => second >= 0 && (second + 23 * index) % (70 + 15 * index) < 35 + 6 * index;
  for (let second = 0; second < seconds; second += 1) {
    const changes = alerts.flatMap(({ labels, annotations }, index) => {
      if (isFiring(index, second) === isFiring(index, second - 1)) return [];
      return [{ labels, annotations, ...(!isFiring(index, second) && { endsAt: new Date().toISOString() }) }];
    });
    if (changes.length) await postAlerts(url, changes);
    if (second === 90)
      await postSilence(url, [["alertname", "HighLatency"]], { endsAt: new Date(Date.now() + 80000).toISOString() });
    await sleep(1000);
  }
}

// Runs `work` with the URL of a new server, and stops the server afterwards. `files` maps flags to
// the contents of their files.
async function withServer(binary, files, work) {
  const directory = mkdtempSync(join(tmpdir(), "campana-screenshots-"));
  for (const [flag, text] of Object.entries(files)) writeFileSync(join(directory, flag), text);
  const flags = [
    ...Object.keys(files).map((flag) => `--${flag}=${join(directory, flag)}`),
    `--storage.path=${join(directory, "data")}`,
    "--web.listen-address=127.0.0.1:0",
    "--cluster.listen-address=",
    "--dispatch.warm-up=0s",
  ];
  const server = spawn(binary, flags, { stdio: ["ignore", "ignore", "pipe"] });
  const exited = once(server, "exit");
  try {
    let address;
    for await (const line of createInterface({ input: server.stderr })) {
      address = /msg="Listening on" address=(\S+)/.exec(line)?.[1];
      if (address) break;
    }
    assert.ok(address, "the server exited before it was listening");
    server.stderr.resume();
    await work(`http://${address}`);
  } finally {
    server.kill();
    await exited;
    rmSync(directory, { recursive: true, force: true });
  }
}

const [binary, ...chosen] = process.argv.slice(2);
assert.ok(
  binary && chosen.every((name) => name in SHOTS),
  "usage: screenshots.mjs BINARY [alerts] [alert] [history] [on-call]",
);

const { browser, close } = await launch(process.env.CAMPANA_CHROMIUM ?? "/usr/bin/chromium-headless-shell");
const take = (name) =>
  withServer(binary, SHOTS[name].files ?? {}, async (url) => {
    const { look, height, prepare } = SHOTS[name];
    const tab = await open({ browser, look: LOOKS[look] }, { height, timezoneId: "UTC" });
    await prepare(tab.page, url);
    await tab.page.mouse.move(0, 0);
    await tab.page.screenshot({ path: here(`../../docs/${name}.png`), animations: "disabled" });
    await tab.close();
  });
const results = await Promise.allSettled((chosen.length ? chosen : Object.keys(SHOTS)).map(take));
await close();
for (const result of results) if (result.status === "rejected") throw result.reason;
