// Auto-refresh. Text is updated in place; new rows are deferred while the user reads, selects or has a row expanded.

// A refresh must not discard a selection or an interaction in progress.
const isAway = () =>
  document.hidden ||
  Boolean(
    one(
      "dialog[open], #silence, #acknowledge, #escalate, #firing, #take, #settings, #what-if :focus, details.menu[open]",
    ),
  );

function isReading() {
  const main = one("#main");
  const field = one("#filter");
  return Boolean(
    !getSelection().isCollapsed ||
      scrollY > 200 ||
      one(".row > input:checked, .row > details[open]", main) ||
      (field && (field === document.activeElement || field.value !== field.defaultValue)) ||
      one("li.row :focus, li.row button:hover", main),
  );
}

async function refresh(force = false) {
  if (!force && isAway()) return;
  let fresh;
  try {
    fresh = await page(location.href, "#main");
  } catch (error) {
    if (error.status === 404) return location.reload();
    const { at } = one("#fresh").dataset;
    notice(`No response since ${at}. The data shown may be out of date. ${error.message}.`, "Retry", () =>
      refresh(true),
    );
    root.dataset.stale = "";
    return;
  }
  if (!force && isAway()) return;
  if ("stale" in root.dataset) {
    delete root.dataset.stale;
    notice("");
  }
  stamp();
  document.title = fresh.title;
  one("link[rel=icon]").href = one("link[rel=icon]", fresh).href;
  const news = one("#main", fresh);
  // The On-call page has no rows to update in place, and must not show a past shift.
  if (!force && isReading() && !one(".schedule")) renew(news);
  else replace(news);
}

// Identifies the alerts that the actions of a row cover.
const alertsOf = (row) => one("[data-acknowledge]", row)?.dataset.acknowledge ?? one("input", row)?.dataset.seen;

// Updates existing rows in place. A row that is selected, expanded or focused keeps its alerts.
function renew(news) {
  for (const selector of ["#tabs", ".trouble", "#overview"]) {
    const [old, other] = [one(selector), one(selector, news)];
    if (old && other && !old.contains(document.activeElement)) old.replaceChildren(...other.childNodes);
  }
  if (!one("#overview", news)) one("#overview")?.remove();
  const there = new Map(every("li.row[data-key]", news).map((row) => [row.dataset.key, row]));
  let changed = 0;
  for (const row of every("#main li.row[data-key]")) {
    const other = there.get(row.dataset.key);
    row.classList.toggle("over", !other);
    there.delete(row.dataset.key);
    if (other && alertsOf(row) !== alertsOf(other)) {
      if (one(":checked, details[open], :focus", row)) changed += 1;
      else {
        one("details", other).open = false;
        row.replaceWith(other);
      }
      continue;
    }
    const [old, now] = [one("summary", row), other && one("summary", other)];
    if (old && now && old.innerHTML !== now.innerHTML) old.replaceChildren(...now.childNodes);
  }
  showTimes(one("#main"));
  one(".news")?.remove();
  const count = (number, kind) => (number ? [`${number} ${kind} problem${number === 1 ? "" : "s"}`] : []);
  const text = [...count(there.size, "new"), ...count(changed, "changed")].join(", ");
  if (!text) return;
  const button = make("button", { type: "button", textContent: text, onclick: () => refresh(true) });
  one("#list")?.before(make("div", { className: "news" }, button));
}

// Replaces the page content, preserving expanded rows, the selection, the focus and typed text.
function replace(news) {
  const main = one("#main");
  const open = new Set(every("li.row > details[open]", main).map((it) => it.parentElement.dataset.key));
  const shut = new Set(every("li.row > details:not([open])", main).map((it) => it.parentElement.dataset.key));
  const chosen = new Set(every(".row > input:checked", main).map((box) => box.closest(".row").dataset.key));
  const focus = /** @type {any} */ (document.activeElement)?.closest("li.row[data-key]");
  const field = one("#filter");
  const typed = field && field.value !== field.defaultValue ? field.value : null;
  const top = scrollY;
  const restoreFocus = keepFocus();
  main.replaceChildren(...news.childNodes);
  dress(main);
  for (const row of every("li.row[data-key]", main)) {
    const details = one("details", row);
    if (details && open.has(row.dataset.key)) details.open = true;
    if (details && shut.has(row.dataset.key)) details.open = false;
    const box = one("input", row);
    if (box) box.checked = chosen.has(row.dataset.key);
  }
  if (typed !== null && one("#filter")) one("#filter").value = typed;
  if (focus) one(`[data-key="${CSS.escape(focus.dataset.key)}"] summary`)?.focus({ preventScroll: true });
  scrollTo({ top, behavior: "instant" });
  restoreFocus();
}

function stamp() {
  const place = one("#fresh");
  const time = make("time", { dateTime: new Date(Date.now() + skew).toISOString() });
  place.replaceChildren("As of ", time);
  showTimes(place);
  place.dataset.at = time.textContent;
}

// Loads a row's alerts when it is expanded, if they were omitted from the page.
async function fill(details) {
  const more = one("[data-more]", details);
  const row = details.closest("li.row");
  if (!more || !details.open || one("[data-alert]", details) || details.dataset.filling) return;
  details.dataset.filling = "yes";
  try {
    const fresh = one(`[data-key="${CSS.escape(row.dataset.key)}"] .inner`, await page(more.href, "#main"));
    if (fresh) one(".inner", details).replaceChildren(...fresh.childNodes);
    showTimes(details);
  } catch (error) {
    notice(`The alerts of this problem could not be loaded. ${error.message}.`);
  }
  delete details.dataset.filling;
}
