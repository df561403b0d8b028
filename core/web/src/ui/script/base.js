// Helpers for all scripts: elements, requests, notices, dialogs and times.

/** @returns {any} */
const one = (selector, within = document) => within.querySelector(selector);
/** @returns {any[]} */
const every = (selector, within = document) => [...within.querySelectorAll(selector)];

// Creates an element with properties and children.
/** @returns {any} */
function make(tag, properties = {}, ...children) {
  const element = Object.assign(document.createElement(tag), properties);
  element.append(...children);
  return element;
}

const rowHeads = () => every("li.row").map((row) => one("summary, .name", row));

// Returns a function that restores a lost keyboard focus: to the same control, its row, or the row in that place.
function keepFocus() {
  const old = one(":focus-visible");
  if (!old) return () => {};
  const identify = (it) => it.id || it.cloneNode().outerHTML;
  const [identity, row] = [identify(old), old.closest("li.row")];
  const peers = () => (row ? every("li.row") : every(old.tagName).filter((it) => identify(it) === identity));
  const at = peers().indexOf(row ?? old);
  return () => {
    const same = row ? peers().findIndex((it) => it.dataset.key === row.dataset.key) : -1;
    const near = row ? [rowHeads()[same < 0 ? at : same], rowHeads().pop()] : [peers()[at]];
    const toggle = "[data-take], [data-leave]";
    if (old.matches(toggle)) near.push(one(`.acts :is(${toggle})`));
    for (const it of [old, ...near, one("#main")])
      if (document.activeElement === document.body) it?.focus({ preventScroll: !row });
  };
}

let shutting;
// Shows a notice with an optional action button. Undo notices close automatically.
function notice(text, label = "", action = null) {
  clearTimeout(shutting);
  const place = one("#notice");
  if (one(":focus-visible", place)) one("#main").focus({ preventScroll: true });
  if (!text) return place.replaceChildren();
  const shut = make("button", { type: "button", textContent: "×", onclick: () => notice("") });
  shut.setAttribute("aria-label", "Close");
  const button = make("button", {
    type: "button",
    textContent: label,
    onclick: () => {
      notice("");
      action();
    },
  });
  place.replaceChildren(make("span", { textContent: text }), ...(label ? [button] : []), shut);
  if (label === "Undo") shutting = setTimeout(() => notice(""), 10000);
}

const SESSION =
  "The response did not come from campana: your session with the reverse proxy may have expired. " +
  "Sign in again in another tab, then retry";

// Fetches a URL. Every failure becomes an error with a message for the user, and with `isUnconfirmed` if the server may
// have made a change all the same.
async function request(url, options = {}) {
  const isChange = (options.method ?? "GET") !== "GET";
  let answer;
  let text;
  try {
    answer = await fetch(url, { redirect: "manual", ...options });
    text = await answer.text();
  } catch {
    throw Object.assign(new Error("The server is unreachable"), { isUnconfirmed: isChange });
  }
  const type = answer.headers.get("Content-Type") ?? "";
  // campana's own 401 is JSON, and names the missing permission.
  const isProxy = answer.status === 401 && !type.includes("json");
  if (answer.type === "opaqueredirect" || isProxy) throw new Error(SESSION);
  if (answer.ok) return { text, type };
  // Without HTTPS, the server cannot tell a script from a navigation, and responds with its error page.
  let why = type.includes("html") ? (one("main > [role=alert]", parsePage(text))?.textContent ?? "") : text.trim();
  try {
    const read = JSON.parse(why);
    why = read.message ?? read;
  } catch {
    /* plain text */
  }
  if (typeof why !== "string" || why.length > 1000) why = "";
  const failed = `Server error (${answer.status})${why && `: ${why}`}`;
  const error = new Error(answer.status >= 500 ? failed : why || `The server rejected the request (${answer.status})`);
  // A proxy that gets no response cannot know what the server did.
  const isUnconfirmed = isChange && [502, 504].includes(answer.status);
  throw Object.assign(error, { status: answer.status, text, isUnconfirmed });
}

// The style of an error page would violate the policy of this page.
const parsePage = (text) => new DOMParser().parseFromString(text.replace(/<style>[^<]*<\/style>/, ""), "text/html");

// Fetches a page or a fragment, which must contain an element that matches the selector `sign`.
async function page(url, sign, signal = null) {
  const { text } = await request(url, { headers: { Accept: "text/html" }, signal });
  const read = parsePage(text);
  if (!read.querySelector(sign)) throw new Error(SESSION);
  return read;
}

async function json(method, path, body = null) {
  const headers = body ? { "Content-Type": "application/json" } : {};
  const { text, type } = await request(prefix + path, { method, headers, body: body && JSON.stringify(body) });
  if (text && !type.includes("json")) throw new Error(SESSION);
  return text ? JSON.parse(text) : null;
}

// Shows a dialog. Resolves to the entered text, to true if there is no input field, or to null if cancelled.
function ask(title, ok, field = "") {
  const input = field && make("input", { name: "answer", className: "in", required: true, autocomplete: "name" });
  const cancel = make("button", { type: "button", textContent: "Cancel" });
  const form = make(
    "form",
    { method: "dialog" },
    make("h2", { textContent: title }),
    ...(input ? [make("label", { className: "field" }, field, input)] : []),
    make("div", { className: "line" }, make("button", { className: "main", textContent: ok }), cancel),
  );
  const dialog = make("dialog", {}, form);
  dialog.setAttribute("aria-label", title);
  document.body.append(dialog);
  return new Promise((resolve) => {
    let answer = null;
    form.addEventListener("submit", () => {
      answer = input ? input.value.trim() || null : true;
    });
    cancel.addEventListener("click", () => dialog.close());
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(answer);
    });
    dialog.showModal();
  });
}

// Returns the user's name. Unless the server knows it, prompts for it the first time.
async function myName(title, ok) {
  if (root.dataset.user) return root.dataset.user;
  const name = recall("defaultCreator", "") || (await ask(title, ok, "Your name"));
  if (name) remember("defaultCreator", name);
  return name;
}

const CHANGED = "The alerts have changed. Check them, and try again";

// Returns whether a silence preview has only alerts that are in `seen`, a list of fingerprints or a digest.
const wasSeen = (preview, seen) => preview.dataset.seen.split(",").every((it) => seen.includes(it));

const two = (number) => String(number).padStart(2, "0");

// Returns the date, time of day and weekday in the user's chosen time zone.
function fieldsOf(at) {
  const local = isLocal() ? new Date(at.getTime() - at.getTimezoneOffset() * 60000) : at;
  const [day, clock] = local.toISOString().split("T");
  return { day, clock: clock.slice(0, 5), weekday: local.getUTCDay() };
}

// Within this many days, a compact date needs no year, even across New Year.
const NEAR_DAYS = 180;
const WEEKDAYS = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
const MONTHS = [
  "January",
  "February",
  "March",
  "April",
  "May",
  "June",
  "July",
  "August",
  "September",
  "October",
  "November",
  "December",
];

// Formats a time: the time of day for today, with the weekday within six days, and with the date otherwise.
function sayTime(at, isBrief = false) {
  const now = new Date(Date.now() + skew);
  const [then, today] = [fieldsOf(at), fieldsOf(now)];
  const days = Math.abs(Date.parse(then.day) - Date.parse(today.day)) / 86400e3;
  if (days === 0) return then.clock;
  if (days < 7) return `${WEEKDAYS[then.weekday]} ${then.clock}`;
  const [year, month, day] = then.day.split("-").map(Number);
  const isThisYear = then.day.slice(0, 4) === today.day.slice(0, 4);
  const name = MONTHS[month - 1].slice(0, 3);
  if (isBrief) return isThisYear || days < NEAR_DAYS ? `${day} ${name}` : `${name} ${year}`;
  return `${day} ${MONTHS[month - 1]}${isThisYear ? "" : ` ${year}`}, ${then.clock}`;
}

function showTimes(within) {
  for (const time of every("time[datetime]", within)) {
    const at = new Date(time.dateTime);
    const text = Number.isNaN(at.getTime()) ? time.textContent : sayTime(at, "brief" in time.dataset);
    if (time.textContent !== text) time.textContent = text;
  }
}

const SPANS = { w: 604800, d: 86400, h: 3600, m: 60, s: 1 };

// Parses a duration such as `1d 2.5h` into milliseconds; null if it is invalid.
function readSpan(text) {
  let rest = text.replace(/\s/g, "");
  let total = 0;
  if (!rest) return null;
  while (rest) {
    const found = /^(\d+(?:\.\d+)?)([wdhms])/.exec(rest);
    if (!found) return null;
    total += Number(found[1]) * SPANS[found[2]];
    rest = rest.slice(found[0].length);
  }
  return total * 1000;
}

function writeSpan(ms) {
  if (Number.isNaN(ms)) return "";
  let secs = Math.max(0, Math.round(ms / 1000));
  let out = "";
  for (const [unit, size] of Object.entries(SPANS)) {
    const count = Math.floor(secs / size);
    if (count) {
      out += `${count}${unit} `;
      secs -= count * size;
    }
  }
  return out.trim() || "0s";
}

// Formats an approximate duration in words, such as `2 hours`.
function saySpan(ms) {
  const count = (number, what) => `${number} ${what}${number === 1 ? "" : "s"}`;
  const minutes = Math.round(ms / 60000);
  if (minutes < 60) return count(minutes, "minute");
  if (minutes < 48 * 60) {
    const hours = Math.round(minutes / 6) / 10;
    return Number.isInteger(hours) ? count(hours, "hour") : `${hours} hours`;
  }
  return count(Math.round(minutes / 144) / 10, "day");
}
