// Takes the screenshots in docs/, from a server that it starts and fills with the demo or with kubernetes.mjs.
//
//     node tests/browser/screenshots.mjs target/debug/campana [demo] [alerts] [alert] [history] [on-call] [firing]
//
// Without names it takes all of them. CAMPANA_CHROMIUM overrides the browser.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { CRASHED, playIncident, seedKubernetes } from "./kubernetes.mjs";
import { assert, LOOKS, launch, open, see } from "./lib.mjs";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const FILES = {
  "config.file": readFileSync(here("kubernetes.yml"), "utf8"),
  "config.extensions-file": readFileSync(here("kubernetes-extensions.yml"), "utf8"),
};

const SHOTS = {
  demo: {
    look: "light",
    height: 746,
    files: {},
    seed: (url) => {
      execFileSync(join(dirname(binary), "campanactl"), ["demo", `--alertmanager.url=${url}`]);
      // The first notifications are sent.
      return sleep(40000);
    },
    prepare: (page, url) => page.goto(url + "/"),
  },
  alerts: {
    look: "light",
    height: 838,
    prepare: async (page, url) => {
      await page.goto(url + "/");
      await page.click("li.row:has-text('postgres') summary");
    },
  },
  alert: {
    look: "dark",
    height: 760,
    prepare: async (page, url) => {
      const query = 'filter=persistentvolumeclaim="data-0"';
      const [{ fingerprint }] = await (await fetch(`${url}/api/v2/alerts?${query}`)).json();
      await page.goto(`${url}/alerts/${fingerprint}`);
      await see(page, "Fired once");
    },
  },
  "on-call": { look: "light", height: 848, prepare: (page, url) => page.goto(`${url}/on-call`) },
  history: {
    look: "light",
    height: 760,
    // The period is in whole minutes.
    seed: (url) => sleep(60000 - (Date.now() % 60000)).then(() => playIncident(url)),
    prepare: async (page, url) => {
      const [from, to] = [-6, 0].map((it) => new Date(Date.now() + it * 60000).toISOString().slice(0, 16));
      await page.goto(`${url}/history?from=${from}&to=${to}`);
    },
  },
  firing: {
    look: "light",
    height: 640,
    prepare: async (page, url) => {
      await page.goto(`${url}/history?q=${CRASHED}`);
      await page.click("li.lane a");
      await page.waitForSelector("#firing");
    },
  },
};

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
  "usage: screenshots.mjs BINARY [demo] [alerts] [alert] [history] [on-call] [firing]",
);

const { browser, close } = await launch(process.env.CAMPANA_CHROMIUM ?? "/usr/bin/chromium-headless-shell");
try {
  for (const name of chosen.length ? chosen : Object.keys(SHOTS)) {
    const { look, height, prepare, files = FILES, seed = seedKubernetes } = SHOTS[name];
    await withServer(binary, files, async (url) => {
      await seed(url);
      const tab = await open({ browser, look: LOOKS[look] }, { height, timezoneId: "UTC" });
      await prepare(tab.page, url);
      await tab.page.mouse.move(0, 0);
      await tab.page.screenshot({ path: here(`../../docs/${name}.png`), animations: "disabled" });
      await tab.close();
    });
  }
} finally {
  await close();
}
