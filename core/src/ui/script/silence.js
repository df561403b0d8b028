// The silence form: matchers (parsed by the server), linked time fields, and submission.

const MANY_MS = 365 * 86400e3;

// Convert times to and from `datetime-local` values, in the user's chosen time zone.
function toField(at) {
  const { day, clock } = fieldsOf(at);
  return `${day}T${clock}`;
}
function fromField(text) {
  return isLocal() ? new Date(text) : new Date(`${text}Z`);
}

function dressSilenceForm(form) {
  const { comment, creator, annotations, starts, ends, duration } = form.elements;
  const times = one("#times");
  const problem = one("#problem");
  const send = one("#send");
  const say = (text) => {
    problem.textContent = text;
    problem.hidden = !text;
  };

  // Times: the selected duration determines the end, unless the end was set explicitly.
  const span = { from: new Date(times.dataset.starts), to: new Date(times.dataset.ends) };
  let isNow = !form.dataset.id;
  const chosen = () => form.elements.for.value;
  const serverNow = () => new Date(Date.now() + skew);
  function morning(from) {
    const { day, clock } = fieldsOf(from);
    const at = fromField(`${day}T09:00`);
    return clock < "09:00" ? at : new Date(at.getTime() + 86400e3);
  }
  function settle() {
    if (isNow) span.from = serverNow();
    const word = chosen();
    const length = word === "own" ? readSpan(duration.value) : readSpan(word);
    if (word === "morning") span.to = morning(span.from);
    else if (length !== null) span.to = new Date(span.from.getTime() + length);
    show();
  }
  function show() {
    starts.value = toField(span.from);
    ends.value = toField(span.to);
    const length = span.to.getTime() - span.from.getTime();
    const days = (Date.parse(fieldsOf(span.to).day) - Date.parse(fieldsOf(serverNow()).day)) / 86400e3;
    const word = days === 0 ? "today at " : days === 1 ? "tomorrow at " : "";
    one("#end").textContent = word ? word + fieldsOf(span.to).clock : sayTime(span.to);
    one("#lasts").textContent = isNow ? `in ${saySpan(length)}` : `after ${saySpan(length)}`;
    name();
  }
  function name() {
    const count = Number(one("[data-count]")?.dataset.count ?? 0);
    const word = chosen();
    const length = word === "morning" ? "until 09:00" : `for ${saySpan(span.to.getTime() - span.from.getTime())}`;
    const what = count === 1 ? "1 alert" : `${count.toLocaleString("en")} alerts`;
    send.textContent = form.dataset.id ? "Save changes" : count ? `Silence ${what} ${length}` : `Silence ${length}`;
  }
  form.addEventListener("change", (event) => {
    if (event.target.name === "for") {
      if (event.target.value === "own" && !duration.value)
        duration.value = writeSpan(span.to.getTime() - span.from.getTime());
      settle();
      if (event.target.value === "own") duration.focus();
    }
    if (event.target === starts && starts.value) {
      isNow = false;
      span.from = fromField(starts.value);
      if (chosen() !== "own") settle();
      else show();
    }
    if (event.target === ends && ends.value) {
      span.to = fromField(ends.value);
      form.elements.for.value = "own";
      duration.value = writeSpan(span.to.getTime() - span.from.getTime());
      show();
    }
  });
  duration.addEventListener("input", () => {
    duration.setAttribute("aria-invalid", String(readSpan(duration.value) === null));
    settle();
  });

  // Matchers: the server parses them and returns the affected alerts.
  let asked = 0;
  async function read(submitter = null) {
    asked += 1;
    const turn = asked;
    const data = new URLSearchParams(/** @type {any} */ (new FormData(form, submitter)));
    for (const name of ["comment", "creator", "annotations", "for"]) data.delete(name);
    const fresh = await page(`${prefix}/silences/preview?${data}`, "#hits");
    if (turn !== asked) return;
    // Keep the input that is being typed.
    const typing = one("#must").contains(document.activeElement) && !submitter;
    if (!typing) {
      one("#must").replaceChildren(...one("#must", fresh).childNodes);
      dress(one("#must"));
      if (submitter) one("#must [data-complete]:last-of-type")?.focus();
    }
    one("#hits").replaceChildren(...one("#hits", fresh).childNodes);
    showTimes(one("#hits"));
    name();
    lookBack(turn);
  }
  // Shows how many alerts the silence would have muted in the last 7 days.
  async function lookBack(turn) {
    const { past } = one("[data-sets], [data-count]", one("#hits"))?.dataset ?? {};
    if (!past) return;
    try {
      const { problems } = await json("GET", past.slice(prefix.length));
      const place = one("#before");
      if (turn !== asked || !place) return;
      const names = [...new Set(problems.map((it) => it.labels.alertname))];
      const of = names.length === 1 ? `, all ${names[0]}` : names.length ? ` with ${names.length} different names` : "";
      place.textContent = `In the last 7 days it would have silenced ${problems.length >= 1000 ? "over 1,000 alerts" : problems.length === 1 ? "1 alert" : `${problems.length} alerts`}${of}.`;
      place.hidden = false;
    } catch {
      /* history is optional, so errors are ignored */
    }
  }
  async function readSafely(submitter = null) {
    try {
      await read(submitter);
      if (problem.textContent.startsWith("No preview")) say("");
    } catch (error) {
      say(`No preview: ${error.message}.`);
    }
  }
  let timer;
  one("#must").addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(readSafely, 300);
  });
  one("#must").addEventListener("change", () => {
    clearTimeout(timer);
    timer = setTimeout(readSafely, 50);
  });
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    // Enter in another field than a matcher leaves the focus there.
    if (event.submitter?.name === "show" && !one("#must").contains(document.activeElement)) return;
    clearTimeout(timer);
    document.activeElement instanceof HTMLElement && document.activeElement.blur();
    readSafely(event.submitter);
  });

  function notes() {
    const found = {};
    for (const line of annotations.value.split("\n").filter((text) => text.trim())) {
      const [key, value] = line.split(/=(.*)/s);
      if (value === undefined) throw new Error(`Annotations: “${line}” has no value; use name=value`);
      if (key.trim() in found) throw new Error(`Annotations: duplicate name ${key.trim()}`);
      found[key.trim()] = value.trim();
    }
    return found;
  }
  // Only one warning is given, so that a stream of new alerts cannot block the form.
  let hasWarned = false;
  async function submit() {
    say("");
    send.disabled = true;
    try {
      if (chosen() === "own" && readSpan(duration.value) === null)
        throw new Error("Invalid duration: use a value such as 90m or 1d 12h");
      if (isNow) settle();
      if (!(span.to > span.from)) throw new Error("The end must be after the start");
      if (span.to < serverNow()) throw new Error("The end time is in the past");
      if (span.to.getTime() - span.from.getTime() > MANY_MS && !(await ask("Silence for over a year?", "Silence")))
        return;
      const found = notes();
      const shown = one("#hits [data-count]").dataset;
      await read();
      const preview = one("#hits [data-count]");
      const { sets } = preview.dataset;
      if (!sets) throw new Error("A matcher is invalid; see the error above");
      if (sets === "[]") throw new Error("Add at least one matcher");
      if (!hasWarned && sets === shown.sets && !wasSeen(preview, shown.seen)) {
        hasWarned = true;
        throw new Error(CHANGED);
      }
      remember("defaultCreator", creator.value.trim());
      const all = JSON.parse(sets);
      let id;
      for (const [i, matchers] of all.entries()) {
        const body = {
          startsAt: span.from.toISOString(),
          endsAt: span.to.toISOString(),
          createdBy: creator.value.trim(),
          comment: comment.value,
          matchers,
        };
        if (Object.keys(found).length) Object.assign(body, { annotations: found });
        if (form.dataset.id && i === 0) Object.assign(body, { id: form.dataset.id });
        id = (await json("POST", "/api/v2/silences", body)).silenceID;
      }
      // The next page shows this.
      remember("notice", all.length > 1 ? `${all.length} silences saved. This is the last one.` : "Silence saved.");
      location.href = `${prefix}/silences/${encodeURIComponent(id)}`;
    } catch (error) {
      if (error.status === 404 && form.dataset.id) {
        delete form.dataset.id;
        say("This silence no longer exists. Your input is kept; submit again to create a new silence.");
        name();
      } else say(`${error.message}.`);
    } finally {
      send.disabled = false;
    }
  }
  send.addEventListener("click", submit);
  one("[data-calendar]").addEventListener("click", () =>
    calendar(span.from, span.to, (from, to) => {
      if (!starts.readOnly) {
        isNow = false;
        span.from = from;
      }
      span.to = to;
      form.elements.for.value = "own";
      duration.value = writeSpan(span.to.getTime() - span.from.getTime());
      show();
    }),
  );

  const minutes = Math.round(Math.abs(skew) / 60000);
  if (minutes >= 2) {
    const clock = one("#clock");
    clock.textContent = `This computer's clock is ${writeSpan(minutes * 60000)} ${skew > 0 ? "behind" : "ahead of"} the server's; the server's time is used.`;
    clock.hidden = false;
  }
  if (!creator.value) creator.value = recall("defaultCreator", "");
  if (form.dataset.id) {
    duration.value = writeSpan(span.to.getTime() - span.from.getTime());
    show();
  } else settle();
  lookBack(asked);
}
