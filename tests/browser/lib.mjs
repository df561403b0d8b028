// Test helpers: the browser, pages that fail on any unexpected error, and assertions.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chromium } from "playwright-core";

const FLAGS = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
  // A host name that, unlike a loopback address, is not a secure context.
  "--host-resolver-rules=MAP campana.test 127.0.0.1",
];
// A busy machine can be slow, and pages of one host may share a process with other busy pages.
const TIMEOUT = Number(process.env.CAMPANA_BROWSER_PATIENCE ?? 60000);
const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const SCREENSHOTS = process.env.CAMPANA_SCREENSHOTS;
if (SCREENSHOTS) mkdirSync(SCREENSHOTS, { recursive: true });

const WIDE = { width: 1200, height: 900 };
const NARROW = { width: 375, height: 740 };

// The theme and viewport variants.
export const LOOKS = {
  light: { colorScheme: "light", viewport: WIDE },
  dark: { colorScheme: "dark", viewport: WIDE },
  narrow: { colorScheme: "light", viewport: NARROW },
  "dark-narrow": { colorScheme: "dark", viewport: NARROW },
  noscript: { colorScheme: "light", viewport: WIDE, javaScriptEnabled: false },
  "noscript-narrow": { colorScheme: "dark", viewport: NARROW, javaScriptEnabled: false },
};

// Launches one browser for all tests, with a temporary home directory. Its time zone is UTC, unless
// a test sets `timezoneId`.
export async function launch(executablePath) {
  const directory = mkdtempSync(join(tmpdir(), "campana-browser-"));
  const env = { ...process.env, HOME: directory, TZ: "UTC" };
  const browser = await chromium.launch({ executablePath, args: FLAGS, env });
  const close = async () => {
    await browser.close();
    rmSync(directory, { recursive: true, force: true });
  };
  return { browser, close };
}

// Makes methods of a page or of locators return only when their page has loaded.
function awaitLoad(target, methods, pageOf) {
  for (const name of methods) {
    const method = target[name];
    target[name] = async function (...args) {
      const result = await method.apply(this, args);
      await pageOf(this).waitForLoadState();
      return result;
    };
  }
}
let locatorsAwaitLoad = false;

// Opens a tab whose clicks, key presses on elements and waits end on a loaded page, as `goto` does. Playwright returns
// from them as soon as the next document or the awaited element exists. That can be before the rest is parsed, and
// before the scripts have set up the page at DOMContentLoaded.
export async function newPage(context) {
  const page = await context.newPage();
  awaitLoad(page, ["click", "press", "waitForSelector", "waitForFunction"], () => page);
  if (!locatorsAwaitLoad)
    awaitLoad(Object.getPrototypeOf(page.locator("html")), ["click", "press", "waitFor"], (it) => it.page());
  locatorsAwaitLoad = true;
  return page;
}

// Opens a tab in the variant under test. It records script errors, console errors (including
// content security policy violations), failed requests and error responses. `allow` lists those
// that a test expects.
export async function open({ browser, look }, options = {}) {
  const { allow = [], memory = {}, height, ...rest } = options;
  const viewport = { ...look.viewport, ...(height && { height }) };
  const context = await browser.newContext({ ...look, viewport, ...rest });
  context.setDefaultTimeout(TIMEOUT);
  // Stored user settings. Auto-refresh is off by default, so that pages do not change during a
  // test.
  const entries = Object.entries({ refresh: "0", ...memory });
  await context.addInitScript((entries) => {
    try {
      for (const [key, value] of entries) if (localStorage.getItem(key) === null) localStorage.setItem(key, value);
    } catch {
      /* about:blank */
    }
  }, entries);
  const page = await newPage(context);
  if (look.javaScriptEnabled === false) page.twin = () => twin(browser, look, context, page);
  const errors = [];
  const note = (text) => {
    if (!allow.some((allowed) => allowed.test(text))) errors.push(text);
  };
  page.on("console", (message) => {
    if (["error", "warning"].includes(message.type())) note(`console: ${message.text()}`);
  });
  page.on("pageerror", (error) => note(`script: ${error.message}`));
  page.on("requestfailed", (request) => {
    // Navigating away aborts the page's requests.
    const why = request.failure()?.errorText ?? "";
    if (why !== "net::ERR_ABORTED") note(`request: ${request.url()} ${why}`);
  });
  page.on("response", (response) => {
    if (response.status() >= 400) note(`answer: ${response.status()} ${response.url()}`);
  });
  const close = async () => {
    await context.twin?.context().close();
    await context.close();
    assert.deepEqual(errors, [], "the page has no unexpected errors");
  };
  return { page, context, close, errors };
}

// axe-core needs the page's timers, which do not run without JavaScript. So it checks a twin: the
// same URL with JavaScript enabled and the scripts removed.
async function twin(browser, look, context, page) {
  context.twin ??= await (async () => {
    const made = await browser.newContext({ ...look, javaScriptEnabled: true });
    const other = await made.newPage();
    await other.route("**/*.js", (route) => route.fulfill({ contentType: "text/javascript", body: "" }));
    return other;
  })();
  await context.twin.goto(page.url());
  return context.twin;
}

// The page structure that axe-core's result depends on: elements, their attributes without numbers
// and ids, the presence of text, and hover and focus.
const shape = () =>
  [...document.querySelectorAll("*")]
    .map((element) => {
      const attributes = [...element.attributes].map(
        ({ name, value }) =>
          `${name}=${/^(href|src|value|datetime|data-.*)$/.test(name) ? "" : value.replace(/[0-9a-f-]{8,}|\d+/g, "#")}`,
      );
      const hasText = [...element.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.data.trim());
      return [element.tagName, ...attributes, hasText, element.matches(":hover, :focus")].join(" ");
    })
    .join("\n");
// Both servers serve the same pages, and axe-core is slower than most tests, so each page is
// checked once.
const audits = new Map();

// Fails when axe-core finds something serious.
async function audit(page) {
  if (!(await page.evaluate(() => Boolean(window.axe)))) await page.evaluate(AXE + ";0");
  const violations = await page.evaluate(async () => {
    const found = await window.axe.run(document, { resultTypes: ["violations"] });
    return found.violations
      .filter((it) => ["serious", "critical"].includes(it.impact))
      .map(
        (it) =>
          `${it.impact} ${it.id}: ${it.nodes
            .slice(0, 3)
            .map((node) => `${node.target} ${node.any[0]?.message ?? ""}`)
            .join(" | ")}`,
      );
  });
  assert.deepEqual(violations, [], "axe-core finds nothing serious");
}

// Fails when a page is wider than its window, or when axe-core finds something serious.
export async function inspect(page) {
  const wide = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.ok(wide <= 0, `the page is ${wide} px wider than its window`);
  assert.equal(await page.evaluate(() => window.owned), undefined, "no text of an alert runs as a script");
  if (page.twin) page = await page.twin();
  // An element that is still fading in does not have its final contrast.
  await page.evaluate(() => Promise.all(document.getAnimations().map((it) => it.finished)));
  const look = await page.evaluate(() => [innerWidth, matchMedia("(prefers-color-scheme: dark)").matches].join());
  const seen = look + (await page.evaluate(shape));
  if (!audits.has(seen)) audits.set(seen, audit(page));
  await audits.get(seen);
}

export async function screenshot(page, name, fullPage = true) {
  if (SCREENSHOTS) await page.screenshot({ path: join(SCREENSHOTS, `${name}.png`), fullPage });
}

// Waits until a function evaluated in the page returns true.
export const until = (page, test, argument) => page.waitForFunction(test, argument);

// Performs an action, and waits for the resulting page to load. The keyboard does not wait for a navigation.
export async function leads(page, act) {
  await Promise.all([page.waitForEvent("load"), act()]);
}

// Waits until a text is visible.
export const see = (page, text) => page.getByText(text).first().waitFor();

export const text = (page, selector) => page.locator(selector).first().innerText();

export { assert };
