// Runs all tests on every server that CAMPANA_BROWSER_SERVERS names, in one browser.
//
// The variable holds JSON: [{"name", "binary", "look", "suite", "url", "prefixed", "big", "storm",
// "clustered", "kubernetes"}]. `url` is a dedicated server for each binary and variant (`look`). The
// others may be shared: one under a path prefix, one with very many alerts, one with a failed cluster,
// one with a peer, and one that runs kubernetes.yml. `suite` is a key of SUITES.
// The argument is a regular expression that selects tests by `BINARY VARIANT: TITLE`.

import { changes, plainChanges } from "./changes.mjs";
import { coverage, formCoverage } from "./coverage.mjs";
import { faults } from "./faults.mjs";
import { flows } from "./flows.mjs";
import { forms, scriptedForms } from "./forms.mjs";
import { freshness } from "./freshness.mjs";
import { handPages, scriptedHandPages } from "./hand_pages.mjs";
import { seedKubernetes, untilRecorded } from "./kubernetes.mjs";
import { LOOKS, launch } from "./lib.mjs";
import { looks } from "./looks.mjs";
import { noscript } from "./noscript.mjs";
import { past } from "./past.mjs";
import { responder, scriptedResponder } from "./responder.mjs";
import { schedules } from "./schedules.mjs";
import { bulk, seed } from "./seed.mjs";
import { silencing } from "./silencing.mjs";
import { scriptedStorms, seedStorm, storms } from "./storms.mjs";
import { scriptedTruth, truth } from "./truth.mjs";

const scripted = {
  ...flows,
  ...silencing,
  ...past,
  ...faults,
  ...freshness,
  ...looks,
  ...coverage,
  ...changes,
  ...schedules,
  ...responder,
  ...scriptedResponder,
  ...forms,
  ...scriptedForms,
  ...storms,
  ...scriptedStorms,
  ...handPages,
  ...scriptedHandPages,
  ...truth,
  ...scriptedTruth,
};
const unscripted = {
  ...noscript,
  ...formCoverage,
  ...plainChanges,
  ...schedules,
  ...responder,
  ...forms,
  ...storms,
  ...handPages,
  ...truth,
};
// The tests of each suite, for variants with JavaScript and without.
const SUITES = {
  all: { scripted, unscripted },
  main: {
    scripted: { ...flows, ...silencing, ...looks, ...schedules, ...responder, ...handPages },
    unscripted: { ...noscript, ...responder, ...handPages },
  },
  looks: { scripted: looks },
};
// The number of servers tested concurrently; tests mostly wait.
const CONCURRENCY = 6;
const TEST_TIMEOUT = 300000;

const wanted = new RegExp(process.argv[2] ?? "");
const servers = JSON.parse(process.env.CAMPANA_BROWSER_SERVERS);
const { browser, close } = await launch(process.env.CAMPANA_CHROMIUM ?? "/usr/bin/chromium");
let played = 0;
const failures = [];

const once = new Map();
const shared = (key, make) => once.get(key) ?? once.set(key, make()).get(key);

// Fails a test that hangs.
async function withTimeout(work) {
  let timer;
  const late = new Promise((_, reject) => {
    timer = setTimeout(() => reject(new Error("it hangs")), TEST_TIMEOUT);
  });
  try {
    await Promise.race([work, late]);
  } finally {
    clearTimeout(timer);
  }
}

async function play({ name, binary, look, suite, url, prefixed, big, storm, clustered, kubernetes }) {
  const tests = SUITES[suite][LOOKS[look].javaScriptEnabled === false ? "unscripted" : "scripted"];
  const where = (title) => `${name} ${look}: ${title}`;
  const chosen = Object.entries(tests).filter(([title]) => wanted.test(where(title)));
  if (!chosen.length) return;
  const silences = await seed(url);
  const prefixedSilences = await shared(prefixed, () => seed(prefixed));
  await shared(big, () => bulk(big));
  if (suite !== "looks") await shared(kubernetes, () => seedKubernetes(kubernetes));
  if (suite === "all") await shared(storm, () => seedStorm(storm));
  // Most pages do not refresh in the tests, so history must have the seeded alerts before the first test.
  for (const server of [url, prefixed]) await untilRecorded(server, "kind=notification&filter=alertname=NodeDown");
  const [{ fingerprint }] = await (
    await fetch(`${url}/api/v2/alerts?filter=alertname="DiskWillFill"&filter=severity="critical"`)
  ).json();
  const world = {
    name,
    binary,
    look,
    url,
    prefixed,
    big,
    storm,
    clustered,
    kubernetes,
    browser: { browser, look: LOOKS[look] },
    silences,
    prefixedSilences,
    fingerprint,
  };
  for (const [title, test] of chosen) {
    const began = Date.now();
    played += 1;
    try {
      await withTimeout(test(world));
      console.log(`ok      ${where(title)} (${((Date.now() - began) / 1000).toFixed(1)} s)`);
    } catch (error) {
      failures.push(`FAILED  ${where(title)}\n${String(error.stack).replace(/^/gm, "        ")}`);
      console.log(failures.at(-1));
    }
  }
}

const began = Date.now();
const left = [...servers];
try {
  await Promise.all(
    Array.from({ length: CONCURRENCY }, async () => {
      while (left.length) await play(left.shift());
    }),
  );
} finally {
  await close();
}
// Repeat the failures at the end, where they are easy to find.
for (const failure of failures) console.log(failure);
console.log(`${played} tests, ${failures.length} failed, in ${((Date.now() - began) / 1000).toFixed(0)} s`);
process.exitCode = failures.length || !played ? 1 : 0;
