// Button actions: silence, acknowledge, extend, expire and copy. Changes can be undone.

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

// Returns the matcher sets that a button applies to: those of all selected problems, or of one alert.
async function meant(word) {
  if (word === "chosen") return every(".row > input:checked").map((box) => JSON.parse(box.dataset.labels));
  const piece = await page(`${prefix}/silences/preview?alert=${word}&exact=1`, "#hits");
  const sets = JSON.parse(one("[data-count]", piece).dataset.sets ?? "[]");
  if (!sets.length) throw new Error("The alert no longer exists");
  return sets;
}

async function hush(_button, word) {
  const name = await myName("Silence for one hour", "Silence");
  if (!name) return;
  const sets = await meant(word);
  const post = async (matchers) =>
    (await json("POST", "/api/v2/silences", silence(matchers, name, "Silenced for an hour", HOUR))).silenceID;
  await carryOut(sets, post, "Silenced for one hour.", remove);
}

// Acknowledges the alerts of a problem, of all selected problems, or of an alert's page. The acknowledge page has the
// matcher sets that select exactly those.
async function take(button, word) {
  const places = word === "chosen" ? every(".row:has(> input:checked)") : [button.parentElement];
  const links = places.flatMap((place) => every("[data-acknowledge]", place));
  if (!links.length) return notice("The selected problems are already acknowledged.");
  const createdBy = await myName("Acknowledge", "Acknowledge");
  if (!createdBy) return;
  const post = async (link) => {
    const read = await page(link.href, "#main");
    const covers = one("[data-covers]", read)?.dataset.covers;
    const why = one("#verdict, #limits.error", read)?.textContent.replace(/\.$/, "");
    if (!covers) throw new Error(why ?? "Somebody else has just acknowledged this");
    const body = { matcherSets: JSON.parse(covers), createdBy };
    return (await json("POST", "/api/v2/acknowledgements", body)).acknowledgementID;
  };
  const undo = (id) => json("DELETE", `/api/v2/acknowledgements/${id}`);
  await carryOut(links, post, "Acknowledged. Repeats and escalation are stopped.", undo);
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
  leave: async (_button, paths) => {
    for (const path of paths.split(" ")) await json("DELETE", `/api/v2/${path}`);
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
