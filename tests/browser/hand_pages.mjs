// Pages by hand: support pages a team, and its person on call answers.

import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { startServer } from "./own_server.mjs";
import { post, postAlerts } from "./seed.mjs";

// Runs a test on a server of its own, where `db-duty` pages ann, and then the lead. `nextLink` returns the link in the
// next push message.
const scene = (test) => async (world) => {
  const phone = createServer();
  await once(phone.listen(0, "127.0.0.1"), "listening");
  const nextLink = async () => {
    const [request, response] = await once(phone, "request");
    const { link } = await json(request);
    response.end();
    return link.slice(link.indexOf("/a/"));
  };
  const push = {
    url: `http://127.0.0.1:${phone.address().port}`,
    send_resolved: false,
    payload: { link: "{{ .AcknowledgeURL }}" },
  };
  const config = {
    route: { receiver: "chat", group_by: ["alertname"], group_wait: "0s" },
    receivers: [
      { name: "chat", log_configs: [{}] },
      { name: "lead", log_configs: [{}] },
      { name: "ann-push", webhook_configs: [push] },
    ],
  };
  const rotations = [{ from: "2020-01-06T09:00", every: "1w", people: ["ann"] }];
  const { url, stop } = await startServer(world.binary, config, {
    people: [{ name: "ann", via: { push: "ann-push" } }],
    schedules: [{ name: "db", location: "UTC", fallback: "lead", rotations }],
    receivers: [{ name: "db-duty", on_call: { schedule: "db", via: "push" } }],
    escalations: [{ receiver: "db-duty", steps: [{ after: "15m", receiver: "lead" }] }],
  });
  try {
    const { page, close } = await open(world.browser, { memory: { defaultCreator: "sam" } });
    const states = async () => (await (await fetch(`${url}/api/v2/pages`)).json()).map(({ status }) => status.state);
    const check = async (name) => {
      await inspect(page);
      await screenshot(page, `${world.name}-page-${name}-${world.look}`);
    };
    await test({ page, url, nextLink, states, check });
    await close();
  } finally {
    await stop();
    phone.close().closeAllConnections();
  }
};

export const handPages = {
  "support pages a team, whose person on call answers from the link": scene(
    async ({ page, url, nextLink, states, check }) => {
      await page.goto(url);
      await page.getByRole("link", { name: "Page a team" }).click();
      await page.getByLabel("wakes ann (on call), then lead after 15m").check();
      await page.getByLabel("What is wrong?").fill("<b>Customers</b> cannot check out");
      await page.getByLabel("Your name").fill("sam");
      await check("form");
      const [link] = await Promise.all([nextLink(), page.getByRole("button", { name: "Page now" }).click()]);
      await see(page, "Nobody has answered yet.");
      assert.equal(await text(page, "h1"), "<b>Customers</b> cannot check out");
      await check("alert");

      await page.goto(url + link);
      await see(page, "Page from sam to db-duty");
      await check("link");
      await page.getByLabel("Your name").fill("ann");
      await page.getByRole("button", { name: "Acknowledge 1 alert" }).click();
      await see(page, "Acknowledged by ann");
      assert.deepEqual(await states(), ["answered"]);

      await page.goto(url);
      await check("row");
      await page.getByRole("link", { name: "Resolve…" }).click();
      await check("resolve");
      await page.getByRole("button", { name: "Resolve the page" }).click();
      await see(page, "Resolved at");
      assert.deepEqual(await states(), []);
    },
  ),
};

export const scriptedHandPages = {
  "the buttons of an original leave its page open, and the page's own answer it": scene(
    async ({ page, url, nextLink, states, check }) => {
      await postAlerts(url, [{ labels: { alertname: "CheckoutErrors", instance: "web-1" } }]);
      const matchers = [{ name: "alertname", value: "CheckoutErrors", isRegex: false }];
      const request = { matchers, createdBy: "sam", comment: "Is it the database?", receiver: "db-duty" };
      await Promise.all([nextLink(), post(url, "/api/v2/escalations", request)]);
      await page.goto(`${url}/?open=all`);
      await check("copy");
      await page.click("li.row:has-text('unanswered page from sam') [data-take]");
      await see(page, "The page to db-duty is still open.");
      assert.deepEqual(await states(), ["unanswered"]);
      // A tap at the same place counts as a repetition for a moment, unlike a key.
      await page.press("li.row:has-text('Is it the database?') [data-take]", "Enter");
      await page.locator("li.row:has-text('Is it the database?') button[data-leave]").waitFor();
      assert.deepEqual(await states(), ["answered"]);
      await page.click("#notice >> text=Undo");
      await see(page, "Undone.");
      assert.deepEqual(await states(), ["unanswered"]);
    },
  ),
};
