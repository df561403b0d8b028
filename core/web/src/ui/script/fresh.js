// Refreshes every page. If that fails, or if a part is held back for the user, a bar at the top says so.

const SLOW_MS = 5000;
const TIMEOUT_MS = 30000;
// The section with an alert's last days reads much history.
const DAYS_MS = 60000;
const FORM_OUTDATED = "The form is out of date. Update it";

// Cancels the refresh in flight.
let loading = null;
let daysLoadedAt = -DAYS_MS;
const begunForms = new WeakSet();

// A forced refresh follows a request of the user, and holds nothing back. Resolves when the page is fresh, or says
// that it is not.
async function refresh(force = false) {
  const isPaused = () => !force && (document.hidden || one("dialog[open]"));
  if (isPaused() || (loading && !force)) return;
  loading?.abort();
  const own = new AbortController();
  loading = own;
  await new Promise((resolve) => {
    const fail = (why) => {
      const text = `No response since ${one("#fresh time").textContent}. The data shown may be out of date. ${why}.`;
      if (loading === own) warn(text, "Retry", retry);
      resolve(null);
    };
    const timers = [setTimeout(fail, SLOW_MS, "The server is slow"), setTimeout(() => own.abort(), TIMEOUT_MS)];
    load(own.signal)
      .then(async (fresh) => {
        if (loading !== own || isPaused()) return;
        if (!one("#silence")) return update(fresh, force);
        const isOutdated = await refreshSilenceForm(fresh, force, own.signal);
        if (loading === own) updateFrame(fresh, isOutdated ? FORM_OUTDATED : "");
      })
      .catch((error) => fail(error.message))
      .finally(() => {
        timers.forEach(clearTimeout);
        if (loading === own) loading = null;
        resolve(null);
      });
  });
}

function retry() {
  loading?.abort();
  loading = null;
  refresh();
}

// Goes to another URL of this page, and keeps what the user has typed.
function visit(url) {
  history.pushState(null, "", url);
  return refresh(true);
}

// Shows the bar, or hides it if there is no label.
function warn(text, label = "", onclick = null) {
  const bar = one(".news");
  if (bar.textContent !== text + label)
    bar.replaceChildren(...(label ? [text, make("button", { type: "button", textContent: label, onclick })] : []));
}

const rowsOf = (within) => new Map(every("li.row[data-key]", within).map((row) => [row.dataset.key, row]));
const isExpanded = (row) => one("details[open]", row);
const isInUse = (row) => one(":checked, details[open], :focus, button:hover", row);
// Identifies what the actions of a row cover.
const versionOf = (row) => row.dataset.alerts ?? row.dataset.silence;
const lacksAlerts = (row) => one("[data-more]", row) && !one("[data-alert]", row);

// Fetches a row with the alerts that its page has left out. Returns nothing if the row is gone.
async function loadRow(row, signal) {
  const more = one("[data-more]", row);
  const own = await page(more.getAttribute("href"), "#main", signal);
  const whole = rowsOf(own).get(row.dataset.key);
  // The link stays if the alerts have further pages.
  if (whole && one("[rel=next]", own)) one(".inner", whole).lastChild.before(more.parentElement.cloneNode(true));
  return whole;
}

// Notes in the `fresh` page which of the rows that it lacks are on other pages. That matters while rows are held.
async function findMissing(rows, fresh, signal) {
  const present = rowsOf(fresh);
  const missing = [...rows.keys()].filter((key) => !present.has(key));
  if (!missing.length || !one(".paging", fresh) || ![...rows.values()].some(isInUse)) return;
  const url = new URL(location.href);
  url.searchParams.set("missing", missing.join());
  fresh.body.dataset.elsewhere = one("#list", await page(url, "#list", signal)).dataset.listed ?? "";
}

// Fetches this page, with the alerts of the expanded rows.
async function load(signal) {
  const fresh = await page(location.href, "#main", signal).catch((error) => {
    const missing = error.status === 404 && parsePage(error.text);
    if (missing && one("#main", missing)) return missing;
    throw error;
  });
  const rows = rowsOf(document);
  await findMissing(rows, fresh, signal);
  for (const [key, row] of rowsOf(fresh)) {
    const whole = rows.has(key) && isExpanded(rows.get(key)) && lacksAlerts(row) && (await loadRow(row, signal));
    if (!whole) continue;
    one(".inner", row).replaceWith(one(".inner", whole));
    row.dataset.alerts = whole.dataset.alerts;
  }
  return fresh;
}

function update(fresh, force) {
  const [main, next, rows] = [one("#main"), one("#main", fresh), rowsOf(document)];
  const [focus, restoreFocus] = [one(":focus"), keepFocus()];
  const hasDays = one("[data-days]", next);
  const held = every(`details.menu[open]${hasDays ? ", #days" : ""}`);
  for (const row of rows.values()) row.classList.remove("over", "outdated");
  const pending = force ? "" : holdRows(rows, next, held) || holdForms(next, held);
  // The fields of a refused form were served as the user had filled them in, and in the user's time zone.
  for (const form of every(FORMS_TO_FILL_IN))
    if (counterpart(form, next)) held.push(...every(".in, [name=zone]", form));
  patch(main, next, held);
  // A row that has moved to another section is a new element.
  for (const [key, row] of rowsOf(main)) {
    const old = rows.get(key) ?? row;
    if (isExpanded(old)) one("details", row).open = true;
    if (one(":checked", old) && one("input", row)) one("input", row).checked = true;
  }
  updateFrame(fresh, pending);
  dress(document.body);
  if (!one(":focus")) focus?.focus({ preventScroll: true });
  restoreFocus();
  for (const row of rowsOf(main).values()) fill(row);
  if (hasDays) loadDays(hasDays);
}

// Updates what is around the content. `pending` is what is held back, in words.
function updateFrame(fresh, pending) {
  if (!pending) one("#fresh time").replaceWith(one("#fresh time", fresh));
  showTimes(one("#fresh"));
  document.title = fresh.title;
  one("link[rel=icon]").href = one("link[rel=icon]", fresh).href;
  warn("", pending, () => refresh(true));
}

// While a row is in use, it keeps its alerts and no row moves. Returns what is held back, in words.
function holdRows(rows, next, held) {
  if (![...rows.values()].some(isInUse)) return "";
  const nextRows = rowsOf(next);
  const counts = { new: [...nextRows.keys()].filter((key) => !rows.has(key)).length, changed: 0, removed: 0 };
  const elsewhere = next.ownerDocument.body.dataset.elsewhere?.split(",") ?? [];
  let moved = 0;
  for (const [key, row] of rows) {
    const other = nextRows.get(key);
    if (!other && elsewhere.includes(key)) moved += 1;
    else if (!other) {
      counts.removed += 1;
      row.classList.add("over");
    } else if (isInUse(row) && versionOf(row) !== versionOf(other)) {
      counts.changed += 1;
      row.classList.add("outdated");
      held.push(row);
    } else patch(row, other);
  }
  const order = (within) => String(every("#list h2, li.row", within).map((element) => element.dataset.key));
  const hasMoved = order(document) !== order(next);
  if (hasMoved) {
    held.push(one("#chosen"));
    one("#list.empty", next)?.removeAttribute("id");
  }
  const noun = one("li.sil") ? "silence" : "problem";
  const parts = Object.entries(counts).filter(([, count]) => count);
  const nouns = (count) => `${noun}${count === 1 ? "" : "s"}`;
  const texts = parts.map(([kind, count]) => `${count} ${kind} ${nouns(count)}`);
  if (moved) texts.push(`${moved} ${nouns(moved)} on another page`);
  return texts.join(", ") || (hasMoved ? "Show the new order" : "");
}

const FORMS_TO_FILL_IN = "form[id][method=post]:has([type=hidden]):has(.in)";
const counterpart = (form, next) => one(`form#${form.getAttribute("id")}`, next);

// The hidden fields of a form to fill in say what the user saw, so only the user updates them. Such a form is removed
// only if the user has not begun it. Returns what is held back, in words.
function holdForms(next, held) {
  const versions = "[name=fingerprints], [name=acknowledgements], [name=overrides], .choice";
  const meaning = (form) => String(every(`p, button, ${versions}`, form).map((part) => part.textContent || part.value));
  const refusal = one("#refused");
  if (refusal) held.push(refusal);
  let pending = "";
  for (const form of every(FORMS_TO_FILL_IN)) {
    const other = counterpart(form, next);
    if (!other && !refusal && !begunForms.has(form) && !form.matches(":focus-within")) continue;
    held.push(form);
    if (!other || meaning(other) !== meaning(served.get(form).source)) pending = FORM_OUTDATED;
  }
  return pending;
}

// Loads the alerts of an expanded row, if its page has left them out.
async function fill(row) {
  if (!isExpanded(row) || !lacksAlerts(row) || row.ariaBusy) return;
  row.ariaBusy = "true";
  try {
    const whole = await loadRow(row);
    if (whole) patch(one(".inner", row), one(".inner", whole));
    dress(row);
  } catch (error) {
    notice(`The alerts of this problem could not be loaded. ${error.message}.`);
  }
  row.ariaBusy = null;
}

// Loads an alert's last days after the rest of its page.
async function loadDays(link) {
  if (performance.now() < daysLoadedAt + DAYS_MS) return;
  daysLoadedAt = performance.now();
  try {
    const days = one("#days", await page(link.getAttribute("href"), "#days"));
    patch(one("#days"), days);
    showTimes(one("#days"));
  } catch {
    /* the section keeps its link */
  }
}

// This runs before the other scripts change the page.
addEventListener("DOMContentLoaded", () => {
  track(one("#main"));
  for (const row of rowsOf(document).values()) fill(row);
  if (one("[data-days]")) loadDays(one("[data-days]"));
  const onToggle = ({ target }) => target.matches("li.row > details") && fill(target.parentElement);
  document.addEventListener("toggle", /** @type {any} */ (onToggle), true);
  document.addEventListener("input", (/** @type {any} */ { target }) => target.form && begunForms.add(target.form));
  setInterval(() => one("#working") && refresh(), 1000);
  const seconds = Number(recall("refresh", "15"));
  if (!(seconds > 0)) return;
  setInterval(refresh, seconds * 1000);
  // A page that returns from the background or from the browser's cache can be hours old.
  document.addEventListener("visibilitychange", () => refresh());
});
