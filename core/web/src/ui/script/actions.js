// Button actions: silence, acknowledge, extend, expire, copy and test. Changes can be undone.

const HOUR = 3600e3;

function silence(matchers, createdBy, comment, ms) {
  const now = Date.now() + skew;
  return {
    matchers,
    createdBy,
    comment,
    startsAt: new Date(now).toISOString(),
    endsAt: new Date(now + ms).toISOString(),
  };
}

// The attempts without a response, by their matchers.
const unconfirmed = new Map();

// Creates a silence and returns it, unless an earlier tap has done so without a response.
async function create(body) {
  const key = JSON.stringify(body.matchers);
  const attempt = unconfirmed.get(key) ?? {};
  unconfirmed.set(key, attempt);
  const id = (await savedBy(attempt)) ?? (await postAttempt(attempt, body));
  unconfirmed.delete(key);
  return { ...attempt.body, id };
}

// Expires a silence if it is still as shown, and returns it as it was.
async function expire(shown) {
  const old = await current(shown);
  const expiry = json("DELETE", `/api/v2/silence/${encodeURIComponent(old.id)}`);
  await confirmed(expiry, old.id, (stored) => stored.status.state === "expired");
  return old;
}

// Applies `act` to each item. Returns the results, a summary of the failures, and a URL to review the first.
async function each(items, act) {
  const done = [];
  const failed = new Map();
  const unconfirmedFor = new Set();
  let review;
  for (const item of items) {
    try {
      done.push(await act(item));
    } catch (error) {
      const kind = act === unacknowledge ? "acknowledgement" : "silence";
      const why = error.status === 404 ? `The ${kind} no longer exists` : error.message;
      review ??= error.review;
      const text = error.isUnconfirmed ? `${why}. The change may have been made: check the page` : why;
      if (error.isUnconfirmed) unconfirmedFor.add(text);
      failed.set(text, (failed.get(text) ?? 0) + 1);
    }
  }
  const lead = (why, count) => {
    const part = items.length > 1 ? `${count} of ${items.length}` : "Action";
    return `${part} ${unconfirmedFor.has(why) ? "got no response" : "failed"}`;
  };
  const text = [...failed].map(([why, count]) => `${lead(why, count)}. ${why}.`).join(" ");
  return { done, text, review };
}

// A tap this soon after a change, and this near to the tap that made it, was meant for the same button. That may have
// been replaced meanwhile, with its opposite or with the next row's.
const SECOND_TAP_MS = 500;
const SECOND_TAP_PIXELS = 24;
let lastTap = null;
let changedAt = Number.NEGATIVE_INFINITY;

// Notes a click, and returns whether it is the second of a pair.
function isSecondTap(event) {
  const isNear = lastTap && Math.hypot(event.x - lastTap.x, event.y - lastTap.y) < SECOND_TAP_PIXELS;
  // A click from the keyboard has no position.
  lastTap = event.detail ? { x: event.x, y: event.y } : null;
  return event.detail > 1 || Boolean(lastTap && isNear && event.timeStamp < changedAt + SECOND_TAP_MS);
}

// Applies `act` to each item, refreshes the page and offers to undo the change. `detail` describes the results.
async function carryOut(items, act, said, undo, detail = (_done) => "") {
  const { done, text, review } = await each(items, act);
  for (const box of every(".row > input:checked")) box.checked = false;
  await refresh(true);
  if (!done.length) return notice(text, review ? "Review" : "", () => location.assign(review));
  changedAt = performance.now();
  notice((text || said) + detail(done), "Undo", async () => {
    const stopWaiting = showWaiting();
    const back = await each(done.flat(), undo);
    // An expired silence comes back under a new ID, and so on another page.
    const [restored] = back.done.flat();
    if (!back.text && restored?.id && one(".acts[data-silence]") && !location.pathname.endsWith(restored.id)) {
      remember("notice", "Undone.");
      return location.replace(prefix + silencePath(restored.id));
    }
    await refresh(true);
    stopWaiting();
    notice(back.text || "Undone.");
  });
  // A failure stays visible.
  if (text) clearTimeout(shutting);
}

const previewOf = async (query) =>
  one("[data-count]", await page(`${prefix}/silences/preview?${new URLSearchParams(query)}`, "#hits"));

async function setsOfAlert(alert) {
  const sets = JSON.parse((await previewOf({ alert, exact: 1 })).dataset.sets ?? "[]");
  if (!sets.length) throw new Error("The alert no longer exists");
  return sets;
}

// Returns the matcher sets of a row's checkbox, unless they now match an alert that the row did not have. A row
// with one alert then gets the current sets of that alert.
async function setsOfRow({ name, value, dataset: { labels, seen, only } }) {
  if (!seen) throw new Error("The alerts are outside your scope, or a page by hand");
  if (labels && wasSeen(await previewOf({ [name]: value }), seen)) {
    const sets = JSON.parse(labels);
    return Array.isArray(sets[0]) ? sets : [sets];
  }
  if (only) return setsOfAlert(only);
  throw new Error(labels ? CHANGED : "These alerts need too many matchers. Narrow the search, or use the silence form");
}

const MATCHERS_LENGTH_MAX = 200;
const shorten = (text, length) => (text.length > length ? `${text.slice(0, length)}…` : text);

// Names the matchers of new silences, briefly enough for a notice.
function matchersOf(silences) {
  const write = ({ name, value, isRegex, isEqual = true }) => {
    const operator = (isEqual ? ["=", "=~"] : ["!=", "!~"])[Number(isRegex)];
    return name + operator + JSON.stringify(shorten(value, 80));
  };
  const all = silences.slice(0, 5).map((it) => `{${it.matchers.map(write).join(", ")}}`);
  const sets = all.filter((_, i) => i === 0 || all.slice(0, i + 1).join(", ").length <= MATCHERS_LENGTH_MAX);
  const rest = silences.length - sets.length;
  return ` Muted: ${shorten(sets.join(", "), MATCHERS_LENGTH_MAX)}${rest ? ` and ${rest} more` : ""}.`;
}

// Silences all selected problems, the problem of the button's row, or the alert with a fingerprint.
async function hush(button, word) {
  const items = word === "chosen" ? every(".row > input:checked") : [word || one("input", button.closest(".row"))];
  const name = await myName("Silence for one hour", "Silence");
  if (!name) return;
  const { done, text } = await each(items, (it) => (typeof it === "string" ? setsOfAlert(it) : setsOfRow(it)));
  if (text) {
    await refresh(true);
    return notice(`${text} Nothing was silenced.`);
  }
  const post = (matchers) => create(silence(matchers, name, "Silenced for an hour", HOUR));
  await carryOut(done.flat(), post, "Silenced for one hour.", expire, matchersOf);
}

// Returns the IDs of the active acknowledgements on an acknowledge page.
const acknowledgementsOf = (read) =>
  one("[data-acknowledgements]", read)?.dataset.acknowledgements.split(" ").filter(Boolean) ?? [];

// Returns the sentence about the pages by hand that an action on an acknowledge page leaves open, after a space.
const stillOpen = (read) => ` ${one("[data-still-open]", read)?.dataset.stillOpen ?? ""}`.trimEnd();

const unacknowledge = (id) => json("DELETE", `/api/v2/acknowledgements/${encodeURIComponent(id)}`);

// Acknowledges the alerts of a problem, of all selected problems, or of an alert's page. The acknowledge page has the
// matcher sets that select exactly those.
async function take(button, word) {
  const places = word === "chosen" ? every(".row:has(> input:checked)") : [button.parentElement];
  const links = places.flatMap((place) => every("[data-acknowledge]", place));
  if (!links.length) return notice("The selected problems are already acknowledged, or outside your scope.");
  const createdBy = await myName("Acknowledge", "Acknowledge");
  if (!createdBy) return;
  // An alert can be in several rows.
  const created = [];
  let openPages = "";
  const post = async (link) => {
    const seen = new URLSearchParams({ seen: link.dataset.acknowledge, seenAt: link.dataset.at });
    const read = await page(`${link.href}&${seen}`, "#main");
    if (one("[data-changed]", read)) throw Object.assign(new Error(CHANGED), { review: link.href });
    const shown = one("[data-leave]", link.parentElement)?.dataset.leave.split(" ") ?? [];
    if (acknowledgementsOf(read).some((id) => !shown.includes(id) && !created.includes(id)))
      throw new Error("These alerts have been acknowledged meanwhile. Check by whom");
    const covers = one("[data-covers]", read)?.dataset.covers;
    const why = one("#verdict, #limits.error", read)?.textContent.replace(/\.$/, "");
    if (!covers) throw new Error(why ?? "These alerts are already acknowledged");
    const fingerprints = one("[name=fingerprints]", read).value.split(",");
    const body = { matcherSets: JSON.parse(covers), fingerprints, seenAt: link.dataset.at, createdBy };
    created.push((await json("POST", "/api/v2/acknowledgements", body)).acknowledgementID);
    // Several rows may include the page itself.
    if (links.length === 1) openPages = stillOpen(read);
    return created.at(-1);
  };
  const part = links.length < places.length ? ` ${links.length} of ${places.length} problems` : "";
  await carryOut(
    links,
    post,
    `Acknowledged${part}. Repeats and escalation are stopped.`,
    unacknowledge,
    () => openPages,
  );
}

// Ends the acknowledgements of a problem or of an alert's page, unless it has others by now.
async function leave(button, ids) {
  const load = () => page(button.dataset.link, "#main");
  const pagedBy = (read) => one("[data-pages]", read)?.dataset.pages;
  if ("others" in button.dataset) {
    const who = pagedBy(await load());
    const question = "The acknowledgement also covers other alerts. Remove it for all of them?";
    if (!(await ask(question, who ? `Unacknowledge all and page ${who}` : "Unacknowledge all"))) return;
  }
  const shown = new Set(ids.split(" "));
  const read = await load();
  const active = acknowledgementsOf(read);
  const isSeen = active.every((id) => shown.has(id));
  const { done, text } = await each(isSeen ? active : [], unacknowledge);
  await refresh(true);
  if (!isSeen) return notice("The acknowledgement has changed. Check it, and try again.");
  if (!active.length) return notice("The acknowledgement had already ended, or the alerts have changed.");
  if (done.length) changedAt = performance.now();
  const removed = done.length > 1 ? `${done.length} acknowledgements removed.` : "Acknowledgement removed.";
  notice(text || removed + (pagedBy(read) ? ` Paging ${pagedBy(read)}.` : "") + stillOpen(read));
}

const silencesOf = (button, word) =>
  (word === "chosen" ? every(".row:has(> input:checked)") : [button.closest("[data-silence]")]).map((place) =>
    JSON.parse(place.dataset.silence),
  );

// Posts a silence, and returns the saved silences: the API takes one matcher set for each.
async function save({ id, matcherSets, ...rest }) {
  const saved = [];
  // The original is replaced last, so that no alert is unmuted in between.
  for (const [i, matchers] of [...(matcherSets ?? [rest.matchers]).entries()].reverse()) {
    const post = json("POST", "/api/v2/silences", { ...rest, matchers, id: i ? undefined : id });
    const { silenceID } = await (i || !id ? post : confirmed(post, id, (stored) => stored.endsAt === rest.endsAt));
    saved.push({ id: silenceID, endsAt: rest.endsAt, comment: rest.comment });
  }
  return saved;
}

async function longer(button, word) {
  const move = (ms) => async (shown) => {
    const old = await current(shown);
    return save({ ...old, endsAt: new Date(Date.parse(old.endsAt) + ms).toISOString() });
  };
  await carryOut(silencesOf(button, word), move(HOUR), "Extended by one hour.", move(-HOUR));
}

async function end(button, word) {
  const all = silencesOf(button, word);
  if (all.length > 1 && !(await ask(`Expire ${all.length} silences?`, "Expire"))) return;
  const again = (old) => save({ ...old, id: undefined });
  await carryOut(all, expire, all.length > 1 ? "Silences expired." : "Silence expired.", again);
}

// Copies the Markdown of a firing. Without HTTPS there is no clipboard, so the text is selected instead.
async function copyMarkdown() {
  const text = one("#markdown");
  if (!navigator.clipboard) {
    text.closest("details").open = true;
    getSelection().selectAllChildren(text);
    return notice("The Markdown is selected. Copy it with your keyboard or menu.");
  }
  await navigator.clipboard.writeText(`${text.textContent}\n<${one("#permalink").href}>\n`);
  notice("Copied as Markdown.");
}

async function copy(button, word) {
  if (word === "markdown") return copyMarkdown();
  const rows = word === "chosen" ? every(".row:has(> input:checked)") : word ? [] : [button.closest(".row")];
  const name = (row) => every(".name, .subject", row).map((it) => it.textContent);
  const line = (row) => `${name(row).join(" ")}: ${one(".sum", row)?.textContent ?? ""}`.replace(/: $/, "");
  const text = rows.length ? rows.map(line).join("\n") : `${one("h1").textContent}\n${location.href}`;
  await navigator.clipboard.writeText(text);
  notice("Copied.");
  button.focus();
}

const personFilter = (name) => `@person=${JSON.stringify(name)}`;

// Filters the list by the user's stored name, or removes that filter.
async function mine() {
  const name = await myName("Show my alerts", "Show");
  if (!name) return;
  const url = new URL(location.href);
  url.searchParams.delete("page");
  if (url.searchParams.has("filter", personFilter(name))) url.searchParams.delete("filter", personFilter(name));
  else url.searchParams.append("filter", personFilter(name));
  location.assign(url);
}

// Tests a receiver and the channel of its person on call, and shows the result of each integration, failures first.
async function test(button, receiver) {
  const senders = JSON.parse(button.dataset.senders);
  if (!(await ask(`Send a test alert to ${senders.join(" and ")}? It may page somebody.`, "Send"))) return;
  notice(`Testing ${receiver}…`);
  await refresh(true);
  if (one(`[data-test="${CSS.escape(receiver)}"]`)?.dataset.senders !== button.dataset.senders)
    throw new Error("The receiver or its person on call has changed. Check it, and try again");
  const [failed, delivered] = [[], []];
  for (const sender of senders) {
    const results = await json("POST", `/api/v2/receivers/test?${new URLSearchParams({ receiver: sender })}`).catch(
      (error) => [{ integration: "*", firing: { error: `no result: ${error.message}` } }],
    );
    for (const { integration, firing, resolved } of results) {
      const name = senders.every((name) => name === receiver) ? integration : `${sender} ${integration}`;
      const error = firing.error ?? resolved?.error;
      if (error) failed.push(`${name} failed: ${error}.`);
      else delivered.push(`${name} delivered.`);
    }
  }
  await refresh(true);
  notice(`Test of ${receiver}: ${[...failed, ...delivered].join(" ")}`);
}

const ACTIONS = {
  mine,
  test,
  hush,
  take,
  longer,
  end,
  copy,
  leave,
};

// The actions that change something, and those of them that are under way, each with its row.
const CHANGES = ["hush", "take", "leave", "longer", "end"];
const underWay = new Set();

// Runs the action of a button, if it has one. The button is not the lock, since a refresh or a key can bring another.
function act(button) {
  const name = Object.keys(ACTIONS).find((name) => name in button.dataset);
  if (!name) return;
  const isChange = CHANGES.includes(name);
  const word = button.dataset[name];
  const key = JSON.stringify([name, word, button.closest("[data-key]")?.dataset.key]);
  if (underWay.has(key)) return;
  underWay.add(key);
  const restoreFocus = keepFocus();
  const stopWaiting = isChange ? showWaiting() : () => {};
  button.ariaBusy = "true";
  ACTIONS[name](button, word)
    .catch((error) => notice(`Action failed. ${error.message}.`))
    .finally(() => {
      underWay.delete(key);
      button.ariaBusy = null;
      stopWaiting();
      restoreFocus();
    });
}
