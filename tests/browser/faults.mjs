// Failures: the web UI reports each one and keeps the user's input.

import { assert, inspect, leads, open, see, text, until } from "./lib.mjs";
import { expireSilence, postSilence } from "./seed.mjs";

const EXPECTED = [/Failed to load resource/, /login\.example/, /icon\.svg/, /answer: [45]\d\d/, /net::ERR_/];
const LOGIN = "<!doctype html><title>Login</title><form><input name=password></form>";

// The ways in which a server or a proxy can fail, each with the expected message.
const FAULTS = [
  ["a dead server", (route) => route.abort("connectionrefused"), "The server is unreachable"],
  [
    "a 500",
    (route) => route.fulfill({ status: 500, contentType: "text/plain", body: "kaboom" }),
    "Server error (500): kaboom",
  ],
  [
    "an expired session, redirected",
    (route) => route.fulfill({ status: 302, headers: { Location: "https://login.example/" } }),
    "your session with the reverse proxy may have expired",
  ],
  [
    "an expired session, refused",
    (route) => route.fulfill({ status: 401, contentType: "text/html", body: LOGIN }),
    "your session with the reverse proxy may have expired",
  ],
  [
    "an expired session, with a form",
    (route) => route.fulfill({ status: 200, contentType: "text/html", body: LOGIN }),
    "your session with the reverse proxy may have expired",
  ],
];

const DRAFT = { "#creator": "carl", "#comment": "typed with care", "#annotations": "ticket=9" };

async function draft(page, url) {
  await page.goto(url + '/silences/new?filter={alertname="NoSuchAlert"}');
  await see(page, "Silences no alerts now");
  await page.click("summary:text-is('Annotations')");
  for (const [field, value] of Object.entries(DRAFT)) await page.fill(field, value);
}

async function isKept(page) {
  for (const [field, value] of Object.entries(DRAFT)) assert.equal(await page.inputValue(field), value);
  assert.equal(await page.inputValue("[name=value]"), "NoSuchAlert");
}

export const faults = {
  "an unreachable server, a server error or an expired session is reported, and input is kept": async ({
    browser,
    url,
  }) => {
    for (const [what, handler, message] of FAULTS) {
      const { page, close } = await open(browser, { allow: EXPECTED });
      await draft(page, url);
      await page.route("**/*", handler);
      await page.click("#send");
      await see(page, message);
      await isKept(page);
      if (what === "a 500") await inspect(page);
      await page.unrouteAll();
      await page.click("#send");
      await page.waitForURL(/\/silences\/[0-9a-f-]{36}$/);
      await see(page, "typed with care");
      await page.route("**/*", handler);
      await page.click("[data-end]");
      await see(page, /Action failed|No response since/).catch((error) => {
        throw new Error(`${what}: ${error.message}`);
      });
      await page.unrouteAll();
      await page.click("[data-end]");
      await page.locator(".verdict:has-text('Expired')").waitFor();
      await close();
    }
  },

  "a failed refresh is reported, and the page recovers": async ({ browser, url }) => {
    for (const [, handler, message] of FAULTS) {
      const { page, close } = await open(browser, { allow: EXPECTED, memory: { refresh: "1" } });
      await page.goto(url + "/");
      await page.route("**/*", handler);
      await see(page, /No response since .*The data shown may be out of date\./);
      await see(page, message);
      if (message.includes("unreachable")) await inspect(page);
      assert.ok((await page.locator("li.row").count()) > 0, "what was there stays");
      await page.unrouteAll();
      await until(page, () => document.querySelector(".news")?.textContent === "");
      await close();
    }
  },

  "a silence that another tab removed is explained": async ({ browser, url }) => {
    const id = await postSilence(url, [["job", "gone"]], { comment: "Soon gone" });
    const { page, close } = await open(browser, { allow: EXPECTED });
    await page.goto(`${url}/silences/${id}/edit`);
    await page.fill("#comment", "typed with care");
    // Simulate a garbage-collected silence with an id that the server does not know.
    await page.evaluate(() => {
      document.getElementById("silence").dataset.id = "00000000-0000-4000-8000-000000000000";
    });
    await page.click("#send");
    await see(page, "This silence no longer exists. Your input is kept");
    assert.equal(await page.inputValue("#comment"), "typed with care");
    await page.click("#send");
    await page.waitForURL(/\/silences\/[0-9a-f-]{36}$/);
    await see(page, "typed with care");
    await expireSilence(url, page.url().split("/").pop());
    await expireSilence(url, id);
    // After the attempt to expire a silence that was expired elsewhere, the page shows its state.
    await page.click("[data-end]");
    await page.locator(".verdict:has-text('Expired')").waitFor();
    // A silence that never existed.
    await page.goto(`${url}/silences/00000000-0000-4000-8000-000000000000`);
    await see(page, "Silence not found");
    await page.goto(`${url}/silences/00000000-0000-4000-8000-000000000000/edit`);
    await see(page, "This silence no longer exists.");
    const other = await postSilence(url, [["job", "gone too"]], { comment: "Gone in the list" });
    await page.goto(`${url}/silences?q=gone+in`);
    await page.evaluate(() => {
      const row = document.querySelector("[data-silence]");
      row.dataset.silence = row.dataset.silence.replace(/"id":"[^"]*"/, '"id":"00000000-0000-4000-8000-000000000000"');
    });
    await page.click("li.row [data-end]");
    await see(page, "Action failed. The silence no longer exists");
    await expireSilence(url, other);
    await close();
  },

  "invalid input is reported at its field, and is kept": async ({ browser, url }) => {
    const { page, close } = await open(browser);
    await page.goto(url + "/");
    await page.locator("#filter").pressSequentially('instance=~"("');
    await until(page, () => document.querySelector("#filter")?.getAttribute("aria-invalid") === "true");
    assert.ok((await text(page, ".complaint:not(:empty)")).length > 5);
    await inspect(page);
    await leads(page, () => page.keyboard.press("Enter"));
    await see(page, "is not a valid matcher");
    assert.equal(await page.inputValue("#filter"), 'instance=~"("');
    await page.goto(url + "/silences/new");
    await page.click("#send");
    await see(page, "Add at least one matcher");
    await page.fill("#comment", "typed with care");
    await page.fill("#must [data-complete]", "@state=active");
    await see(page, "silences do not support @ filters");
    await page.fill("#must [data-complete]", 'instance=~"["');
    await see(page, "is not a valid matcher");
    await page.click("#send");
    await see(page, "A matcher is invalid");
    await inspect(page);
    assert.equal(await page.inputValue("#comment"), "typed with care");
    await page.fill("#must [data-complete]", "instance=x");
    await page.click("#own summary");
    await page.fill("#starts", "2020-01-01T00:00");
    await page.fill("#ends", "2020-01-02T00:00");
    await page.click("#send");
    await see(page, "The end time is in the past");
    await page.fill("#ends", "2019-01-02T00:00");
    await page.click("#send");
    await see(page, "The end must be after the start");
    await close();
  },

  "clock skew of an hour is reported, and server time is used": async ({ browser, url }) => {
    for (const [hours, word] of [
      [1, "ahead of"],
      [-1, "behind"],
    ]) {
      const { page, close } = await open(browser);
      await page.clock.install({ time: Date.now() + hours * 3600e3 });
      await page.goto(url + '/silences/new?filter={alertname="NoSuchAlert"}');
      // A slow start of the page can add a minute or take one away.
      await see(
        page,
        new RegExp(`This computer's clock is (59m|1h ?(1m)?) ${word} the server's; the server's time is used\\.`),
      );
      await inspect(page);
      await page.click("text=1 hour");
      await page.fill("#creator", "carl");
      await page.click("#send");
      await page.waitForURL(/\/silences\/[0-9a-f-]{36}$/);
      const id = page.url().split("/").pop();
      const silence = await (await fetch(`${url}/api/v2/silence/${id}`)).json();
      assert.ok(Math.abs(Date.parse(silence.endsAt) - Date.now() - 3600e3) < 60000, "the end is by the server's time");
      await expireSilence(url, id);
      await close();
    }
  },
};
