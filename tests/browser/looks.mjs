// The appearance of every page: themes, widths, without JavaScript, and under a path prefix.

import { assert, inspect, open, screenshot, see } from "./lib.mjs";
import { HOSTILE } from "./seed.mjs";

// The name and path of each page, and a text that it must contain.
export function pages({ fingerprint, silences }) {
  const form = encodeURIComponent('{cluster="us-east"}');
  return [
    ["alerts", "/", "NodeDown"],
    ["alerts-all", "/?state=all&open=all", "inhibited by"],
    ["alerts-labels", "/?rows=labels&group=team,severity", "team network"],
    ["hostile", `/?filter=${encodeURIComponent(`alertname="${HOSTILE}"`)}`, "right to left"],
    ["alert", `/alerts/${fingerprint}`, "Timeline"],
    ["silences", "/silences", "The tape robot"],
    ["silences-planned", "/silences?state=pending", "Switch upgrade"],
    ["silences-ended", "/silences?state=expired", "Recreate"],
    ["silence", `/silences/${silences.active}`, "Silences 1 alert now"],
    ["silence-new", `/silences/new?filter=${form}`, "Silences 7 alerts now"],
    ["silence-edit", `/silences/${silences.active}/edit`, "Silences 1 alert now"],
    ["on-call", "/on-call", "On call now"],
    ["page", "/page", "Whom do you need?"],
    ["history", "/history", "LinkFlapping"],
    ["what-if", "/what-if", "No notifications are sent"],
    ["status", `/status?labels=${encodeURIComponent("team=db severity=warning")}`, "is muted now by always"],
    ["settings", "/settings", "stored in this browser"],
  ];
}

// Checks every page, and saves a screenshot of each if CAMPANA_SCREENSHOTS is set.
export async function lookAt(page, world) {
  for (const [name, path, sign] of pages(world)) {
    try {
      await page.goto(world.url + path);
      await see(page, sign);
      await inspect(page);
    } catch (error) {
      throw new Error(`${name}: ${error.message}`);
    }
    await screenshot(page, `${world.name}-${name}-${world.look}`);
  }
}

export const looks = {
  "pages look right in light and dark, on wide and narrow screens, and are accessible": async (world) => {
    const { page, close } = await open(world.browser);
    await lookAt(page, world);
    await close();
  },

  "the selected theme overrides the system theme": async (world) => {
    const { page, close } = await open(world.browser, { colorScheme: "light", memory: { theme: "dark" } });
    await page.goto(world.url + "/");
    const paper = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    assert.equal(await paper(), "rgb(15, 17, 20)");
    await page.goto(world.url + "/settings");
    await inspect(page);
    await page.selectOption("#theme", "light");
    assert.equal(await paper(), "rgb(246, 246, 248)");
    await page.goto(world.url + "/");
    assert.equal(await paper(), "rgb(246, 246, 248)");
    await close();
  },

  "everything works under a prefix": async (world) => {
    const { page, close } = await open(world.browser, { memory: { defaultCreator: "prefix" } });
    const silences = world.prefixedSilences;
    for (const [name, path, sign] of pages({ ...world, silences })) {
      await page.goto(world.prefixed + path);
      await see(page, sign);
      const outside = await page.evaluate(() =>
        [...document.querySelectorAll("[href], [src], [action]")]
          .map((it) => it.getAttribute("href") ?? it.getAttribute("src") ?? it.getAttribute("action"))
          .filter((it) => it.startsWith("/") && !it.startsWith("/am/")),
      );
      assert.deepEqual(outside, [], `${name} leads nowhere outside of the prefix`);
    }
    await page.goto(world.prefixed + "/#/silences/new?filter=%7Bteam%3D%22web%22%7D");
    await page.waitForURL(/\/am\/silences\/new\?/);
    await see(page, "Silences 2 alerts now");
    await page.fill("#creator", "carl");
    await page.click("#send");
    await page.waitForURL(/\/am\/silences\/[0-9a-f-]{36}$/);
    await page.click("[data-end]");
    await see(page, "Silence expired.");
    const root = await page.goto(new URL("/", world.prefixed).href);
    assert.match(new URL(root.url()).pathname, /^\/am\/?$/);
    await close();
  },

  "hostile strings are rendered as plain text": async (world) => {
    const { page, close } = await open(world.browser);
    const at = `${world.url}/?open=all&filter=${encodeURIComponent(`alertname="${HOSTILE}"`)}`;
    await page.goto(at);
    const links = await page.$$eval("a", (all) => all.map((it) => it.href));
    assert.ok(
      links.every((link) => /^https?:/.test(link)),
      "only web links can be followed",
    );
    assert.equal(await page.locator("main script, main img, main iframe").count(), 0);
    const length = (await page.content()).length;
    assert.ok(length < 60000, `long values are shortened in lists: ${length} bytes`);
    // The alert page shows values in full, and no character spills onto another line.
    await page.click("[data-alert]:has-text('line one') a");
    await see(page, "a\"b\\c,d}{=~!'`");
    await page.goto(at);
    await page.click("[data-alert]:has-text('yyyy') a");
    await page.waitForURL(/\/alerts\//);
    assert.ok((await page.innerText("main")).includes("x".repeat(10000)));
    await inspect(page);
    // A silence preserves a 10 kB value, and a value with line feeds and tabs.
    await page.click("[data-hush]");
    await page.fill("dialog input", "hostile");
    await page.click("dialog .main");
    await see(page, "Silenced for one hour.");
    await see(page, "so no notifications are sent");
    await page.click("#notice >> text=Undo");
    await see(page, "Undone.");
    await page.goto(at);
    await page.click("[data-alert]:has-text('right to left') a");
    await see(page, "日本語");
    await page.goto(at);
    await page.click("[data-alert]:has-text('line one') a");
    await page.click("text=Silence…");
    await page.click(".chip.off:has-text('value')");
    await see(page, "Silences 1 alert now");
    await close();
  },
};
