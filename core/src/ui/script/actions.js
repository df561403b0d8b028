// Button actions: silence, acknowledge, extend, expire and copy. Changes can be undone.

const HOUR = 3600e3;
// The duration of an acknowledgement, unless it is removed earlier.
const SHIFT = 8 * HOUR;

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

const remove = (id) => json("DELETE", `/api/v2/silence/${encodeURIComponent(id)}`);

// Applies `act` to each item. Returns the results and a summary of the failures.
async function each(items, act) {
  const done = [];
  const failed = new Map();
  for (const item of items) {
    try {
      done.push(await act(item));
    } catch (error) {
      const why = error.status === 404 ? "The silence no longer exists" : error.message;
      failed.set(why, (failed.get(why) ?? 0) + 1);
    }
  }
  const many = items.length > 1;
  const text = [...failed]
    .map(([why, count]) => `${many ? `${count} of ${items.length} failed. ` : "Action failed. "}${why}.`)
    .join(" ");
  return { done, text };
}

// Applies `act` to each item, refreshes the page and offers to undo the change.
async function carryOut(items, act, said, undo) {
  const { done, text } = await each(items, act);
  for (const box of every(".row > input:checked")) box.checked = false;
  await refresh(true);
  if (text) return notice(text);
  notice(said, "Undo", async () => {
    const back = await each(done, undo);
    await refresh(true);
    notice(back.text);
  });
}

// Returns the matcher sets that a button applies to: those of a problem, of all selected problems, or of one alert.
async function meant(button, word) {
  if (word === "chosen") return every(".row > input:checked").map((box) => JSON.parse(box.dataset.labels));
  if (/^[0-9a-f]{16}$/.test(word)) {
    const piece = await page(`${prefix}/silences/preview?alert=${word}&exact=1`, "#hits");
    const sets = JSON.parse(one("[data-count]", piece).dataset.sets ?? "[]");
    if (!sets.length) throw new Error("The alert no longer exists");
    return sets;
  }
  const place = button.closest("[data-labels]") ?? one("[data-labels]", button.closest(".row"));
  return [JSON.parse(place.dataset.labels)];
}

async function hush(button, word) {
  const name = await myName("Silence for one hour", "Silence");
  if (!name) return;
  const sets = await meant(button, word);
  const post = async (matchers) =>
    (await json("POST", "/api/v2/silences", silence(matchers, name, "Silenced for an hour", HOUR))).silenceID;
  await carryOut(sets, post, "Silenced for one hour.", remove);
}

async function take(button, word) {
  const name = await myName("Acknowledge", "Acknowledge");
  if (!name) return;
  const sets = await meant(button, word);
  // An acknowledgement is a silence that matches no alert: it mutes nothing, but is replicated to all members.
  const mark = { name: "campana_on_it", value: name, isRegex: false, isEqual: true };
  const post = async (matchers) =>
    (await json("POST", "/api/v2/silences", silence([...matchers, mark], name, `Acknowledged by ${name}`, SHIFT)))
      .silenceID;
  await carryOut(sets, post, "Acknowledged. Other users can see this; notifications continue.", remove);
}

const silencesOf = (button, word) =>
  (word === "chosen" ? every(".row:has(> input:checked)") : [button.closest("[data-silence]")]).map((place) =>
    JSON.parse(place.dataset.silence),
  );

async function longer(button, word) {
  const all = silencesOf(button, word);
  const later = async (old) => {
    const endsAt = new Date(Date.parse(old.endsAt) + HOUR).toISOString();
    return { ...old, endsAt: old.endsAt, id: (await json("POST", "/api/v2/silences", { ...old, endsAt })).silenceID };
  };
  await carryOut(all, later, "Extended by one hour.", (old) => json("POST", "/api/v2/silences", old));
}

async function end(button, word) {
  const all = silencesOf(button, word);
  if (all.length > 1 && !(await ask(`Expire ${all.length} silences?`, "Expire"))) return;
  const stop = async (old) => {
    await remove(old.id);
    return old;
  };
  const again = ({ id: _, ...old }) => json("POST", "/api/v2/silences", old);
  await carryOut(all, stop, all.length > 1 ? "Silences expired." : "Silence expired.", again);
}

async function copy(button, word) {
  const rows = word === "chosen" ? every(".row:has(> input:checked)") : [];
  const line = (row) => `${one(".name", row).textContent}: ${one(".sum", row)?.textContent ?? ""}`.replace(/: $/, "");
  const text = rows.length ? rows.map(line).join("\n") : `${one("h1").textContent}\n${location.href}`;
  await navigator.clipboard.writeText(text);
  notice("Copied.");
  button.focus();
}

const ACTIONS = {
  hush,
  take,
  longer,
  end,
  copy,
  leave: async (_button, id) => {
    await remove(id);
    await refresh(true);
    notice("Acknowledgement removed.");
  },
};

function act(button) {
  for (const [name, action] of Object.entries(ACTIONS)) {
    if (name in button.dataset) {
      button.disabled = true;
      action(button, button.dataset[name])
        .catch((error) => notice(`Action failed. ${error.message}.`))
        .finally(() => {
          button.disabled = false;
        });
      return true;
    }
  }
  return false;
}
