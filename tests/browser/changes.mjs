// A form saves what it shows, and a change applies once, to what its user saw: with Back, a reload, two taps, two
// users and a slow network.

import { assert, inspect, open, screenshot, see, text } from "./lib.mjs";
import { expireSilence, post, postAlerts, postSilence } from "./seed.mjs";

const MINUTE = 60000;
const EXPECTED = [/Failed to load resource/, /answer: 40[04]/, /net::ERR_FAILED/];
const minutes = (count) => new Date(Date.now() + count * MINUTE).toISOString();
const minutesLeft = ({ endsAt }) => (Date.parse(endsAt) - Date.now()) / MINUTE;
const saved = (page) => page.waitForURL(/\/silences\/[0-9a-f-]{36}$/);
let scenes = 0;

// Returns a test with a tab, and with `count` alerts of a name of its own. It leaves nothing behind.
const scene = (count, test) => async (world) => {
  const { url } = world;
  scenes += 1;
  const alertname = `Change${scenes}x`;
  const options = { allow: EXPECTED, memory: { defaultCreator: "ann" }, timezoneId: "Europe/Berlin" };
  const { page, close } = await open(world.browser, options);
  const read = async (path) => (await fetch(`${url}/api/v2/${path}`)).json();
  const end = (path) => fetch(`${url}/api/v2/${path}`, { method: "DELETE" });
  const alerts = Array.from({ length: count }, (_, id) => ({ labels: { alertname, id: String(id) } }));
  const matchers = (more = {}) => Object.entries({ alertname, ...more });
  const silences = async () =>
    (await read(`silences?filter=alertname=${alertname}`)).filter(({ status }) => status.state !== "expired");
  await postAlerts(url, alerts);
  try {
    await test({
      ...world,
      page,
      alertname,
      read,
      end,
      matchers,
      silences,
      newSilence: () => page.goto(`${url}/silences/new?filter=alertname=${alertname}`),
      acknowledgements: () => read(`acknowledgements?filter=alertname=${alertname}`),
      acknowledge: (createdBy, more = {}) =>
        post(url, "/api/v2/acknowledgements", {
          createdBy,
          matchers: matchers(more).map(([name, value]) => ({ name, value, isRegex: false })),
        }),
    });
  } finally {
    for (const { id } of await silences()) await expireSilence(url, id);
    for (const { id } of await read("overrides")) await end(`overrides/${id}`);
    await postAlerts(
      url,
      alerts.map((alert) => ({ ...alert, endsAt: new Date(Date.now() - 1).toISOString() })),
    );
    await close();
  }
};

// Lets the server handle the next matching POST, and loses its response.
async function loseResponse(page, pattern) {
  let isLost = false;
  await page.route(pattern, async (route) => {
    if (isLost || route.request().method() !== "POST") return route.continue();
    isLost = true;
    await route.fetch();
    await route.abort();
  });
}

// Submits a plain form, and returns a function that sends the same request again and returns the page that follows.
async function submit(page, selector) {
  const [request] = await Promise.all([
    page.waitForRequest((request) => request.method() === "POST"),
    page.waitForEvent("load"),
    page.click(selector),
  ]);
  const headers = { "Content-Type": "application/x-www-form-urlencoded" };
  return async () => (await fetch(request.url(), { method: "POST", headers, body: request.postData() })).text();
}

async function takeShift(page, url, nth = 0) {
  await page.goto(`${url}/on-call`);
  await page.getByText("Take this shift").nth(nth).click();
  await page.waitForSelector("#take");
}

// These tests also run without JavaScript.
export const plainChanges = {
  "the acknowledge button is on a phone's first screen": scene(
    25,
    async ({ page, url, alertname, acknowledge, ...world }) => {
      for (const id of "012") await acknowledge("bob", { id });
      await page.setViewportSize({ width: 375, height: 667 });
      await page.goto(`${url}/acknowledge?filter=alertname=${alertname}`);
      const { y, height } = await page.locator("#acknowledge button").boundingBox();
      assert.ok(y + height < 600, `the button ends at ${y + height} px`);
      assert.match(await text(page, "#acknowledge"), new RegExp(`^${alertname} .*24 more alerts · 3 acknowledged`));
      await screenshot(page, `${world.name}-acknowledge-many-${world.look}`, false);
    },
  ),

  "a refused acknowledgement comes back as it was filled in, and a resent one counts once": scene(
    2,
    async ({ page, url, alertname, acknowledge, acknowledgements, end }) => {
      await page.goto(`${url}/acknowledge?filter=alertname=${alertname}`);
      await page.fill("#author", " ");
      await page.fill("#comment", "<b>mine</b>");
      await page.selectOption("#duration", "4h");
      await submit(page, "#acknowledge button");
      assert.match(await text(page, "body"), /^Skip.*needs an author/s);
      await page.fill("#author", "ann");
      await acknowledge("bob", { id: "0" });
      await submit(page, "#acknowledge button");
      assert.match(await text(page, "#refused"), /bob has acknowledged/);
      const resend = await submit(page, "#acknowledge button");
      assert.match(await resend(), /You acknowledged 2 alerts/);
      const own = (await acknowledgements()).filter(({ createdBy }) => createdBy === "ann");
      assert.deepEqual(
        own.map((one) => [one.comment, Math.round(minutesLeft(one) / 60)]),
        [["<b>mine</b>", 4]],
      );
      await end(`acknowledgements/${own[0].id}`);
      assert.match(await resend(), /had already ended/);
      await page.click(`[name=expire][value="${own[0].id}"]`);
      await see(page, "had already ended, so nothing was changed");
      assert.equal((await acknowledgements()).length, 1);
    },
  ),

  "a shift is taken once, however often its form is sent": scene(0, async ({ page, url, read }) => {
    await takeShift(page, url);
    const resend = await submit(page, "button[value=bob]");
    assert.match(await resend(), /You created an override/);
    await page.goBack();
    await submit(page, "button[value=bob]");
    assert.equal((await read("overrides")).length, 1);
    const endAgain = await submit(page, "text=End override");
    assert.match(await endAgain(), /had already ended/);
    assert.match(await resend(), /had already ended/);
    assert.deepEqual(await read("overrides"), []);
  }),

  "the form to take a shift names its holder and times, and shows a colleague's change first": scene(
    0,
    async ({ page, url, read, end, ...world }) => {
      const [{ shifts }] = await read("schedules");
      const override = ({ startsAt, endsAt }) =>
        post(url, "/api/v2/overrides", { schedule: "db", person: "bob", createdBy: "cem", startsAt, endsAt });
      await takeShift(page, url, 1);
      const [from, until] = [await page.inputValue("#start"), await page.inputValue("#end")];
      assert.match(`${from} ${until}`, /^\S+T\d\d:00 \S+T\d\d:00$/);
      await see(page, `This shift belongs to ${shifts[1].person}`);
      await screenshot(page, `${world.name}-take-${world.look}`);
      const { overrideID } = await override(shifts[1]);
      await submit(page, "button[value=ann]");
      assert.match(await text(page, "#refused"), /cem has put bob on call/);
      await see(page, "This shift belongs to bob, by an override");
      await end(`overrides/${overrideID}`);
      await submit(page, "button[value=ann]");
      assert.match(await text(page, "#refused"), /have changed/);
      // Another shift is no conflict.
      await override(shifts[3]);
      await submit(page, "button[value=ann]");
      const own = (await read("overrides")).find(({ person }) => person === "ann");
      assert.deepEqual([own.startsAt, own.endsAt], [shifts[1].startsAt, shifts[1].endsAt]);
    },
  ),

  "a shift that ends before its start comes back as it was filled in": scene(0, async ({ page, url }) => {
    await takeShift(page, url);
    await page.click("#take summary");
    const fields = { "#start": "2099-01-02T10:00", "#end": "2099-01-01T10:00", "#author": "cem" };
    for (const [field, value] of Object.entries(fields)) await page.fill(field, value);
    const zone = await page.inputValue("[name=zone]");
    await submit(page, "button[value=bob]");
    assert.match(await text(page, "body"), /^Skip.*must be after its start/s);
    for (const [field, value] of Object.entries(fields)) assert.equal(await page.inputValue(field), value);
    assert.equal(await page.inputValue("[name=zone]"), zone);
  }),

  "the silence form takes matchers between spaces, and keeps an invalid one": scene(
    2,
    async ({ page, url, alertname }) => {
      await page.goto(`${url}/silences/new`);
      await page.fill("#must [name=filter]", `alertname=${alertname} id=1 job=~"("`);
      await page.press("#must [name=filter]", "Enter");
      await page.waitForSelector("[aria-label='Remove alertname']");
      const remove = await page.locator("[aria-label='Remove alertname']").boundingBox();
      assert.equal(await text(page, "#hit"), "Silences 1 alert now");
      assert.equal(await page.inputValue("#must [name=filter]"), 'job=~"("');
      assert.ok(remove.width >= 32 && remove.height >= 32, "a finger can hit ×");
    },
  ),

  "a refused what-if keeps its configuration": scene(0, async ({ page, url }) => {
    await page.goto(`${url}/what-if`);
    await page.fill("#config", "route: [");
    await page.click("#what-if .main");
    await page.waitForSelector("main .error:visible");
    assert.equal(await page.inputValue("#config"), "route: [");
  }),

  "a missing page has the navigation": scene(0, async ({ page, url, ...world }) => {
    await page.goto(`${url}/nowhere`);
    assert.equal(await page.locator("nav a").count(), 3);
    await inspect(page);
    await screenshot(page, `${world.name}-error-${world.look}`);
    await page.click("nav >> text=Silences");
    await page.waitForSelector("#tabs");
  }),
};

export const changes = {
  ...plainChanges,

  "the silence form is as it was left after Back and a reload": scene(
    3,
    async ({ page, url, read, alertname, silences }) => {
      const [{ fingerprint }] = await read(`alerts?filter=alertname=${alertname}&filter=id=1`);
      await page.goto(`${url}/silences/new?alert=${fingerprint}`);
      await page.click("[name=with][value=id]");
      await see(page, "Silences 1 alert now");
      await page.click("h1");
      await page.click("text=1 week");
      await page.fill("#comment", "kept");
      await page.click(".hitlist a");
      await page.waitForURL(/\/alerts\//);
      for (const comeBack of [() => page.goBack(), () => page.reload()]) {
        await comeBack();
        await page.waitForSelector("#send:text-is('Silence 1 alert for 7 days')");
      }
      await page.click("#send");
      await saved(page);
      const [silence] = await silences();
      assert.deepEqual(
        [silence.matchers.length, silence.comment, Math.round(minutesLeft(silence) / 1440)],
        [2, "kept", 7],
      );
    },
  ),

  "an edit shows a colleague's change first, and keeps it": scene(2, async ({ page, url, matchers, silences }) => {
    const id = await postSilence(url, matchers({ id: "0" }));
    const [{ startsAt }] = await silences();
    const edit = async (comment, change) => {
      await page.goto(`${url}/silences/${id}/edit`);
      await page.fill("#comment", comment);
      await change();
      await page.click("#send");
    };
    const endsAt = minutes(600);
    await edit("mine", () => postSilence(url, matchers({ id: "0" }), { id, startsAt, endsAt }));
    await see(page, "The silence has changed");
    await inspect(page);
    assert.equal((await silences())[0].comment, "Planned work");
    await page.click("#send");
    await saved(page);
    const states = async () => (await silences()).map((one) => [one.comment, one.endsAt]);
    assert.deepEqual(await states(), [["mine", endsAt]]);
    await edit("late", () => postSilence(url, matchers({ id: "1" }), { id, endsAt }));
    await see(page, "has expired or was replaced");
    await see(page, "Replaced by");
    assert.equal(await page.inputValue("#comment"), "late");
    assert.deepEqual(await states(), [["Planned work", endsAt]]);
  }),

  "the durations of a running silence count from now": scene(0, async ({ page, url, matchers, silences }) => {
    const id = await postSilence(url, matchers(), { endsAt: minutes(10) });
    await page.goto(`${url}/silences/${id}`);
    // The API starts no silence in the past, so the browser's clock moves on.
    await page.clock.install();
    await page.click("text=Edit");
    await page.waitForSelector("#silence");
    await page.clock.fastForward(5 * MINUTE);
    await page.click("text=2 hours");
    await page.click("#send");
    await saved(page);
    const [silence] = await silences();
    assert.equal(silence.id, id);
    assert.ok(minutesLeft(silence) > 122, `${minutesLeft(silence)} minutes are left`);
  }),

  "an edit and a duplicate keep every text": scene(0, async ({ page, url, alertname, matchers, silences }) => {
    const annotations = { steps: "one\nb=two\nthree", "a=b": " padded ", quoted: '"x"', constructor: "" };
    const id = await postSilence(url, matchers({ note: "a\r\nb" }), { annotations, comment: "\nfirst\r\nsecond" });
    const [before] = await silences();
    await page.goto(`${url}/silences/${id}/edit`);
    await page.fill("#annotations", `${await page.inputValue("#annotations")}\nticket=7`);
    await page.click("#send");
    await saved(page);
    const [after] = await silences();
    assert.deepEqual(after, { ...before, annotations: { ...annotations, ticket: "7" }, updatedAt: after.updatedAt });
    await page.click("text=Duplicate");
    await page.waitForURL(new RegExp(alertname));
    await page.click("#send");
    await saved(page);
    for (const silence of await silences()) assert.deepEqual(silence.annotations, after.annotations);
  }),

  "Cancel returns from an edit to its silence": scene(0, async ({ page, url, matchers }) => {
    const id = await postSilence(url, matchers());
    await page.goto(`${url}/silences/${id}/edit`);
    assert.ok((await page.getAttribute("a:text-is('Cancel')", "href")).endsWith(`/silences/${id}`));
  }),

  "a silence needs a name, and a later one says when it starts": scene(2, async ({ page, newSilence }) => {
    await newSilence();
    await page.click("#own summary");
    await page.fill("#starts", minutes(2880).slice(0, 16));
    assert.match(await text(page, "#send"), /^Silence from \w+ [\d:]+ for 2 hours$/);
    assert.equal(await text(page, "#hit"), "Starts later, and matches 2 alerts now");
    await page.fill("#creator", " ");
    await page.click("#send");
    await see(page, "Enter your name");
    await page.fill("#creator", "ann");
    await page.click("#send");
    await saved(page);
    assert.equal(await text(page, "#hit"), "Starts later, and matches 2 alerts now");
  }),

  "the silence form saves once after a lost response, a second tap and Back": scene(
    1,
    async ({ page, newSilence, silences }) => {
      await newSilence();
      await page.fill("#must [name=filter]", "id=0");
      await loseResponse(page, "**/api/v2/silences");
      await page.click("#send");
      await see(page, "unreachable");
      // The next page does not arrive, so the form stays.
      await page.route(/\/silences\/[0-9a-f-]{36}$/, (route) => route.fulfill({ status: 204 }), { times: 1 });
      await Promise.all([page.waitForResponse((response) => response.status() === 204), page.click("#send")]);
      for (const comeBack of [() => {}, () => page.goBack()]) {
        await comeBack();
        await page.click("#send");
        await saved(page);
      }
      assert.equal((await silences()).length, 1);
    },
  ),

  "after Back, the silence form reports no success for a silence that has changed or ended": scene(
    1,
    async ({ page, url, newSilence, silences }) => {
      const save = async () => {
        await page.click("#send");
        await saved(page);
        return silences();
      };
      await newSilence();
      await expireSilence(url, (await save())[0].id);
      await page.goBack();
      await page.click("#send");
      const outcome = "#notice span:not(:has-text('Waiting for the server')), #problem:has-text('Submit again')";
      assert.match(await text(page, outcome), /has ended or changed/);
      assert.deepEqual(await silences(), []);
      await page.goto(`${url}/silences/${(await save())[0].id}/edit`);
      for (const label of ["1 hour", "1 week", "1 hour"]) {
        await page.click(`label:has-text("${label}")`);
        assert.deepEqual(
          (await save()).map(minutesLeft).map((left) => left <= 60),
          [label === "1 hour"],
        );
        await page.goBack();
      }
    },
  ),

  "a slow +1h says that it waits, and counts once": scene(0, async ({ page, url, matchers, silences }) => {
    const id = await postSilence(url, matchers());
    const [before] = await silences();
    await page.goto(`${url}/silences/${id}`);
    let release;
    const released = new Promise((resolve) => {
      release = resolve;
    });
    await page.route("**/api/v2/silences", (route) => released.then(() => route.continue()));
    const box = await page.locator("[data-longer]").boundingBox();
    const point = { clientX: box.x + 5, clientY: box.y + 5 };
    // The last tap lands in the moment in which the result appears.
    const tapped = page.evaluate(async (point) => {
      const button = () => document.querySelector("[data-longer]");
      const tap = () => button().dispatchEvent(new MouseEvent("click", { ...point, detail: 1, bubbles: true }));
      tap();
      tap();
      const notice = document.querySelector("#notice");
      await new Promise((resolve) =>
        new MutationObserver(() => notice.textContent.includes("Extended") && setTimeout(resolve)).observe(notice, {
          childList: true,
        }),
      );
      tap();
      return button().disabled || Boolean(button().ariaBusy);
    }, point);
    const [isBusy] = await Promise.all([tapped, see(page, "Waiting for the server").finally(release)]);
    assert.equal(isBusy, false, "the last tap starts nothing");
    assert.equal(Date.parse((await silences())[0].endsAt) - Date.parse(before.endsAt), 60 * MINUTE);
  }),

  "a one-click silence is created once after a lost response": scene(1, async ({ page, url, alertname, silences }) => {
    await page.goto(`${url}/?filter=alertname=${alertname}&state=all`);
    await loseResponse(page, "**/api/v2/silences");
    await page.click("[data-alert] [data-hush]");
    await see(page, "unreachable");
    await page.press("li.row summary", "s");
    await see(page, "Silenced for one hour.");
    assert.equal((await silences()).length, 1);
  }),

  "Unacknowledge ends all acknowledgements of a row, but none that it did not show": scene(
    45,
    async ({ page, url, alertname, acknowledge, acknowledgements, end }) => {
      const list = () => page.goto(`${url}/?filter=alertname=${alertname}`);
      for (let id = 0; id < 45; id += 1) await acknowledge("ann", { id: String(id) });
      await list();
      await page.click("[data-leave]");
      await see(page, /cknowledgements? removed/);
      assert.deepEqual(await acknowledgements(), []);
      await list();
      await acknowledge("bob", { id: "0" });
      await page.click("[data-take='']");
      await see(page, "acknowledged meanwhile");
      await list();
      await acknowledge("cem", { id: "1" });
      await page.click("[data-leave]");
      await see(page, "The acknowledgement has changed");
      assert.equal((await acknowledgements()).length, 2);
      await list();
      for (const { id } of await acknowledgements()) await end(`acknowledgements/${id}`);
      await page.click("[data-leave]");
      await see(page, "had already ended");
    },
  ),

  "the undo of Expire leads to the active silence, and a replaced one is not reported as expired": scene(
    0,
    async ({ page, url, matchers, silences }) => {
      const first = await postSilence(url, matchers());
      await page.goto(`${url}/silences/${first}`);
      await page.click("[data-end]");
      await page.click("#notice >> text=Undo");
      await see(page, "Undone.");
      const [{ id }] = await silences();
      assert.ok(page.url().endsWith(id), "the page is that of the new silence");
      const third = await postSilence(url, matchers({ id: "1" }), { id });
      await page.click("[data-end]");
      await see(page, "already expired, or was replaced");
      assert.ok((await page.getAttribute(".successor a", "href")).endsWith(third));
    },
  ),
};
