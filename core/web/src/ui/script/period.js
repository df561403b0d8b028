// The times of the silence form. `readPeriod` is their only reading, for the summary as for the request.

// Convert times to and from `datetime-local` values, in the user's chosen time zone.
function toField(at) {
  if (Number.isNaN(at.getTime())) return "";
  const { day, clock } = fieldsOf(at);
  return `${day}T${clock}`;
}
function fromField(text) {
  return isLocal() ? new Date(text) : new Date(`${text}Z`);
}

function nextMorning(after) {
  const { day, clock } = fieldsOf(after);
  const nextDay = new Date(Date.parse(day) + 86400e3).toJSON().split("T")[0];
  return fromField(`${clock < "09:00" ? day : nextDay}T09:00`);
}

// Returns the `start` and the `end`, the `length` that lies ahead, and the `problem` if they cannot be saved.
function readPeriod(form) {
  const { from, until, duration, for: preset } = form.elements;
  const now = serverNow();
  const start = from.value ? new Date(from.value) : now;
  const isLater = start > now;
  // The duration of a running silence counts from now.
  const begin = isLater ? start : now;
  const span = readSpan(preset.value === "own" ? duration.value : preset.value);
  let end = new Date(begin.getTime() + (span ?? Number.NaN));
  if (until.value) end = new Date(until.value);
  else if (preset.value === "morning") end = nextMorning(begin);
  const length = end.getTime() - begin.getTime();
  let problem = "";
  if (Number.isNaN(length))
    problem = until.value
      ? "Enter the date and time of the end"
      : "Invalid duration: use a value such as 90m or 1d 12h";
  else if (end <= start) problem = "The end must be after the start";
  else if (end <= now) problem = "The end time is in the past";
  return { start, end, length, isLater, problem };
}

// Shows a period in the summary, and in the fields that the user is not typing in.
function showPeriod(form, { start, end, length, isLater, problem }) {
  const { until, starts, ends, duration } = form.elements;
  const put = (field, value) => {
    if (field !== document.activeElement) field.value = value;
  };
  put(starts, toField(start));
  put(ends, toField(end));
  if (until.value) put(duration, writeSpan(Math.round(length / 60000) * 60000));
  duration.setAttribute("aria-invalid", String(!until.value && Number.isNaN(length)));
  one("p.ends").hidden = Boolean(problem);
  if (problem) return;
  const days = (Date.parse(fieldsOf(end).day) - Date.parse(fieldsOf(serverNow()).day)) / 86400e3;
  const word = days === 0 ? "today at " : days === 1 ? "tomorrow at " : "";
  one("#end").textContent = word ? word + fieldsOf(end).clock : sayTime(end);
  one("#lasts").textContent = `${isLater ? "after" : "in"} ${saySpan(length)}`;
}

// Links the fields of the period, and calls `changed` after each change.
function dressPeriod(form, changed) {
  const { from, until, starts, ends, duration, for: preset } = form.elements;
  const fixEnd = (end) => {
    until.value = end.toJSON() ?? "incomplete";
    preset.value = "own";
  };
  one("#times").addEventListener("input", ({ target }) => {
    if (target === starts) from.value = fromField(starts.value).toJSON() ?? "";
    else if (target === ends) fixEnd(fromField(ends.value));
    else until.value = "";
    if (target.name === "for" && preset.value === "own") {
      const shownMs =
        fromField(ends.value).getTime() - Math.max(fromField(starts.value).getTime(), serverNow().getTime());
      duration.value ||= writeSpan(Math.ceil(shownMs / 60000) * 60000);
      duration.focus();
    }
    changed();
  });
  one("#times").addEventListener("focusout", () => setTimeout(changed));
  one("[data-calendar]").addEventListener("click", () => {
    const { start, end, problem } = readPeriod(form);
    calendar(start, problem ? start : end, (first, last) => {
      if (!starts.readOnly) from.value = first.toJSON();
      fixEnd(last);
      changed();
    });
  });
  const minutes = Math.round(Math.abs(skew) / 60000);
  if (minutes >= 2) {
    const clock = one("#clock");
    clock.textContent = `This computer's clock is ${writeSpan(minutes * 60000)} ${skew > 0 ? "behind" : "ahead of"} the server's; the server's time is used.`;
    clock.hidden = false;
  }
}
