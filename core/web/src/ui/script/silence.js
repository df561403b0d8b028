// The silence form: its draft, its matchers (parsed by the server), and its submission.

const MANY_MS = 365 * 86400e3;
// The summary names times, so it follows the clock.
const SUMMARY_INTERVAL_MS = 5000;

// The fields of a draft besides the matchers. Those of one group are kept together.
const DRAFT_FIELDS = [["comment"], ["creator"], ["annotations"], ["from"], ["for", "until", "duration"]];

// Parses one `name=value` per line. Either may be a JSON string, which can hold a line break.
function readAnnotations(text) {
  const unquote = (part) => {
    try {
      return part.startsWith('"') ? JSON.parse(part) : part;
    } catch {
      return part;
    }
  };
  const found = new Map();
  for (const line of text.split("\n").filter((line) => line.trim())) {
    const parts = /^\s*("(?:[^"\\]|\\.)*"|[^=]*)\s*=(.*)$/s.exec(line);
    if (!parts) throw new Error(`Annotations: “${line}” has no value; use name=value`);
    const [name, value] = parts.slice(1).map((part) => unquote(part.trim()));
    if (found.has(name)) throw new Error(`Annotations: duplicate name ${name}`);
    found.set(name, value);
  }
  return Object.fromEntries(found);
}

// Returns the matcher fields as a query.
function matcherQuery(form) {
  const pairs = [...new FormData(form)].filter(([name]) => /^(alert|set|name|way|value|filter)$/.test(name));
  return String(new URLSearchParams(/** @type {any} */ (pairs)));
}

// Keeps what the user has changed in the history entry of the page, for Back and a reload. The other fields come from
// the server, so they show what somebody else has changed meanwhile.
function openDraft(form) {
  const read = () => {
    const value = (name) => (name === "duration" && form.elements.until.value ? "" : form.elements[name].value);
    const groups = DRAFT_FIELDS.map((names) => [names[0], names.map((name) => [name, value(name)])]);
    return { ...Object.fromEntries(groups), matchers: matcherQuery(form) };
  };
  const loaded = read();
  // The user may have typed before the end of the page arrived. The copy normalizes line breaks as the field does.
  for (const name of ["comment", "creator", "annotations"]) {
    const copy = form.elements[name].cloneNode();
    copy.value = form.elements[name].defaultValue;
    loaded[name] = [[name, copy.value]];
  }
  const changes = () =>
    Object.fromEntries(
      Object.entries(read()).filter(([key, now]) => JSON.stringify(now) !== JSON.stringify(loaded[key])),
    );
  const { version } = form.dataset;
  const earlier = history.state?.silence ?? { changes: {}, version, attempts: {} };
  const { matchers, ...groups } = earlier.changes;
  for (const [name, value] of Object.values(groups).flat()) {
    // A silence that has started meanwhile keeps its start, and a signed-in user keeps their name.
    const field = form.elements[name];
    if (!(name === "from" ? form.elements.starts : field).readOnly) field.value = value;
  }
  for (const name of ["from", "until"]) if (form.elements[name].value) one("#own").open = true;
  if (groups.annotations) form.elements.annotations.closest("details").open = true;
  const draft = {
    changes,
    isOutdated: earlier.version !== version,
    // The matchers of the earlier visit, until their fields are back.
    matchers,
    // An attempt for each silence that the form has sent, by the fields that define it.
    attempts: earlier.attempts,
    keep() {
      const all = { ...changes(), ...(draft.matchers && { matchers: draft.matchers }) };
      try {
        history.replaceState({ ...history.state, silence: { changes: all, version, attempts: draft.attempts } }, "");
      } catch {
        /* browsers limit how often this is done, and the next call has all changes */
      }
    },
  };
  return draft;
}

// Shows how many alerts the silence would have muted in the last 7 days.
async function lookBack() {
  const [place, path] = [one("#before"), one("#hits [data-past]")?.dataset.past];
  if (!place || !path) return;
  try {
    const { problems } = await json("GET", path.slice(prefix.length));
    const names = [...new Set(problems.map((it) => it.labels.alertname))];
    const of = names.length === 1 ? `, all ${names[0]}` : names.length ? ` with ${names.length} different names` : "";
    place.textContent = `In the last 7 days it would have silenced ${problems.length >= 1000 ? "over 1,000 alerts" : problems.length === 1 ? "1 alert" : `${problems.length} alerts`}${of}.`;
    place.hidden = false;
  } catch {
    /* history is optional, so errors are ignored */
  }
}

// Compares the silence form with its page as it is now, and resolves to whether it is out of date. A forced refresh
// updates it.
let refreshSilenceForm;

function dressSilenceForm(form) {
  const { comment, creator, annotations } = form.elements;
  const [must, hits, problem, send] = ["#must", "#hits", "#problem", "#send"].map((selector) => one(selector));
  const say = (text, ...more) => {
    problem.replaceChildren(text, ...more);
    problem.hidden = !text;
  };
  const draft = openDraft(form);
  // The matcher fields that the preview is about.
  let previewed = matcherQuery(form);

  function summarize() {
    const period = readPeriod(form);
    showPeriod(form, period);
    const isCurrent = previewed === matcherQuery(form) && !draft.matchers;
    hits.setAttribute("aria-busy", String(!isCurrent));
    const heading = one("#hit");
    const verb = period.isLater ? "Starts later, and matches" : "Silences";
    const title = heading?.textContent.replace(/^(Silences|Starts later, and matches)/, verb);
    if (title !== heading?.textContent) heading.textContent = title;
    const count = isCurrent && !period.isLater ? Number(one("[data-count]", hits).dataset.count) : 0;
    const words = [
      "Silence",
      count && (count === 1 ? "1 alert" : `${count.toLocaleString("en")} alerts`),
      period.isLater && `from ${sayTime(period.start)}`,
      !period.problem && (form.elements.for.value === "morning" ? "until 09:00" : `for ${saySpan(period.length)}`),
    ];
    const label = form.dataset.id ? "Save changes" : words.filter(Boolean).join(" ");
    if (send.textContent !== label) send.textContent = label;
  }
  const changed = () => {
    summarize();
    draft.keep();
  };

  // Matchers: the server parses them and returns the affected alerts.
  const loadPreview = (query, signal = null) => page(`${prefix}/silences/preview?${query}`, "#hits", signal);
  function showPreview(fresh) {
    previewed = matcherQuery(form);
    hits.replaceChildren(...one("#hits", fresh).childNodes);
    showTimes(hits);
    if (problem.textContent.startsWith("No preview")) say("");
    changed();
    lookBack();
  }
  const sayNoPreview = (error) => say(`No preview: ${error.message}.`);
  async function updatePreview() {
    const query = matcherQuery(form);
    const fresh = await loadPreview(query);
    if (query === matcherQuery(form) && !must.inert) showPreview(fresh);
  }
  // Replaces the matcher fields. Until then they take no input, which would be lost or apply to another matcher.
  async function rebuild(query) {
    must.inert = true;
    const stopWaiting = showWaiting();
    try {
      const fresh = await loadPreview(query);
      must.replaceChildren(...one("#must", fresh).childNodes);
      dress(must);
      draft.matchers = null;
      showPreview(fresh);
    } finally {
      must.inert = false;
      stopWaiting();
    }
  }
  refreshSilenceForm = async (fresh, force, signal) => {
    const other = one("#silence", fresh);
    if (form.dataset.id && other && other.dataset.version !== form.dataset.version) {
      // The page returns with the user's changes from the draft.
      if (force) location.reload();
      return true;
    }
    const query = matcherQuery(form);
    const preview = await loadPreview(query, signal);
    // A change of the matchers, and saving, bring their own preview.
    if (query !== matcherQuery(form) || must.inert || draft.matchers || send.ariaBusy) return false;
    if (!force && query === previewed)
      return one("[data-count]", preview).dataset.seen !== one("[data-count]", hits).dataset.seen;
    showPreview(preview);
    return false;
  };
  let rebuilding = Promise.resolve();
  let timer;
  must.addEventListener("input", () => {
    draft.matchers = null;
    clearTimeout(timer);
    timer = setTimeout(() => updatePreview().catch(sayNoPreview), 300);
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const { name, value } = event.submitter;
    // Enter in another field than a matcher leaves the focus there.
    if (must.inert || (name === "show" && !must.contains(document.activeElement))) return;
    clearTimeout(timer);
    // After a tap on a label, the field's keyboard and suggestions would only cover the form.
    const typesNext = ["show", "more"].includes(name) || event.submitter.matches(":focus-visible");
    rebuilding = rebuild(`${matcherQuery(form)}&${new URLSearchParams({ [name]: value })}`);
    rebuilding.then(() => typesNext && one("#must [data-complete]:last-of-type")?.focus(), sayNoPreview);
  });

  // Returns the matcher sets. Only one warning about new alerts is given, so that they cannot block the form.
  let hasWarned = false;
  async function checkMatchers() {
    const query = matcherQuery(form);
    const shown = query === previewed ? one("[data-count]", hits).dataset.seen : null;
    showPreview(await loadPreview(query));
    const preview = one("[data-count]", hits);
    const { sets } = preview.dataset;
    if (!sets) throw new Error("A matcher is invalid; see the error above");
    if (sets === "[]") throw new Error("Add at least one matcher");
    if (!hasWarned && shown !== null && !wasSeen(preview, shown)) {
      hasWarned = true;
      throw new Error(CHANGED);
    }
    return JSON.parse(sets);
  }
  // Saves one silence per matcher set, and returns their IDs. A form that is sent again saves only what is missing.
  let attempts = [];
  async function saveAll(period, sets) {
    const changes = draft.changes();
    attempts = sets.map((set) => {
      const fields = JSON.stringify([set, DRAFT_FIELDS.map(([name]) => changes[name])]);
      draft.attempts[fields] ??= {};
      return draft.attempts[fields];
    });
    let isAnew = false;
    for (const attempt of attempts) {
      if (!(await savedBy(attempt)) || !(await isSuperseded(attempt))) continue;
      Object.assign(attempt, { id: null, body: null });
      draft.keep();
      isAnew = true;
    }
    // An edit has its version, which says whether the user has seen the change.
    if (isAnew && !form.dataset.id)
      throw new Error("The silence that this form saved has ended or changed since. Submit again to create a new one");
    if (attempts.every(({ id }) => id)) return attempts.map(({ id }) => id);
    const { id, version } = form.dataset;
    const stored = id ? await current({ ...JSON.parse(version), id }) : null;
    // A field cannot hold every text exactly, so an unchanged one keeps the stored value.
    const isKept = (name) => stored && !changes[name];
    const body = {
      startsAt: period.start.toJSON(),
      endsAt: period.end.toJSON(),
      createdBy: isKept("creator") ? stored.createdBy : creator.value.trim(),
      comment: isKept("comment") ? stored.comment : comment.value,
      annotations: isKept("annotations") ? stored.annotations : readAnnotations(annotations.value),
    };
    const all = isKept("matchers") && !location.search ? (stored.matcherSets ?? [stored.matchers]) : sets;
    // The original is replaced last, so that no alert is unmuted in between.
    for (const [index, attempt] of [...attempts.entries()].reverse())
      if (!attempt.id)
        await postAttempt(attempt, { ...body, matchers: all[index], id: index ? undefined : id }, draft.keep);
    return attempts.map(({ id }) => id);
  }
  async function submit() {
    // If the change of a matcher is under way and fails, nothing is saved without it.
    if (must.inert) await rebuilding;
    if (draft.matchers) await rebuild(draft.matchers);
    const period = readPeriod(form);
    summarize();
    if (period.problem) throw new Error(period.problem);
    readAnnotations(annotations.value);
    const sets = await checkMatchers();
    if (!creator.value.trim()) throw Object.assign(new Error("Enter your name"), { field: creator });
    if (period.length > MANY_MS && !(await ask("Silence for over a year?", "Silence"))) return;
    // In an edit, the field may have the name of the silence's author.
    if (!form.dataset.id || draft.changes().creator) remember("defaultCreator", creator.value.trim());
    const ids = await saveAll(period, sets);
    // The next page shows this.
    remember("notice", ids.length > 1 ? `${ids.length} silences saved. This is the first one.` : "Silence saved.");
    showWaitingForPage();
    location.href = prefix + silencePath(ids[0]);
  }
  function explain(error) {
    // The page returns with the stored silence, and with the user's changes from the draft.
    if (error.isOutdated) {
      draft.attempts = {};
      draft.keep();
      return location.reload();
    }
    if (error.status === 404 && form.dataset.id) {
      delete form.dataset.id;
      summarize();
      return say("This silence no longer exists. Your input is kept; submit again to create a new silence.");
    }
    const saved = attempts.filter(({ id }) => id).length;
    const isPartial = saved > 0 && saved < attempts.length;
    say(`${error.message}.${isPartial ? ` Only ${saved} of ${attempts.length} silences are saved.` : ""}`);
    error.field?.focus();
  }
  send.addEventListener("click", async () => {
    if (send.ariaBusy) return;
    say("");
    clearTimeout(timer);
    const stopWaiting = showWaiting();
    // The fields must stay as they are read.
    const hold = (isBusy) => {
      send.ariaBusy = isBusy ? "true" : null;
      form.firstElementChild.inert = isBusy;
      if (!isBusy) stopWaiting();
    };
    hold(true);
    const error = await submit().catch((error) => error);
    hold(false);
    if (error) explain(error);
  });

  dressPeriod(form, changed);
  form.addEventListener("input", changed);
  setInterval(summarize, SUMMARY_INTERVAL_MS);
  if (!creator.value) creator.value = recall("defaultCreator", "");
  changed();
  const sent = Object.values(draft.attempts).find(({ id }) => id);
  if (sent) {
    const link = make("a", { href: prefix + silencePath(sent.id), textContent: "See the silence" });
    say("This form has already been saved. ", link);
  } else if (draft.isOutdated && form.dataset.id) {
    const link = make("a", { href: prefix + silencePath(form.dataset.id), textContent: "See the silence" });
    say("The silence has changed. The form now has its new state, with your changes. Check it, and try again. ", link);
  } else if (draft.isOutdated)
    say("Somebody has expired or replaced this silence, or it has run out. Nothing was saved.");
  if (draft.matchers) {
    rebuilding = rebuild(draft.matchers);
    rebuilding.catch(sayNoPreview);
  } else lookBack();
}
