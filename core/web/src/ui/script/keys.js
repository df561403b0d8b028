// Keyboard shortcuts. They are disabled while the user types in a field.

let began = "";
let lastChosen = null;
let lastPress = { key: "", timeStamp: 0 };

// After an action, the next row can have the focus. A second press within this time is not meant for that row.
const DOUBLE_PRESS_MS = 700;

const PLACES = { a: "/", s: "/silences", o: "/on-call", h: "/history", w: "/what-if", t: "/status" };

async function showKeys() {
  if (one("dialog")) return;
  const list = one("#keys", await page(`${prefix}/settings`, "#keys"));
  const shut = make("button", { className: "main", textContent: "Close" });
  const dialog = make("dialog", {}, ...list.childNodes, make("form", { method: "dialog" }, shut));
  dialog.setAttribute("aria-label", "Keyboard shortcuts");
  dialog.addEventListener("close", () => dialog.remove());
  document.body.append(dialog);
  dialog.showModal();
}

function choose(row, isRange) {
  const boxes = every(".row > input");
  const box = one("input", row);
  if (!box) return;
  box.checked = !box.checked;
  if (isRange && lastChosen?.isConnected) {
    const [from, to] = [boxes.indexOf(lastChosen), boxes.indexOf(box)].sort((a, b) => a - b);
    for (const it of boxes.slice(from, to + 1)) it.checked = true;
  }
  lastChosen = box;
}

// Closes the menu or the row, or else returns from a detail page to the list, with its search.
function back(row) {
  const open = one("details.menu[open]") ?? (row && one("details[open]", row));
  if (open) {
    open.open = false;
    one("summary", open).focus();
  } else if (one("#back")) {
    const lists = ["/", "/silences", "/history"].map((it) => location.origin + prefix + it);
    location.assign(lists.includes(document.referrer.split("?")[0]) ? document.referrer : one("#back").href);
  }
}

function onKey(event) {
  const target = event.target;
  // A held Enter must not confirm the dialog that it has opened, or press the next button that gets the focus.
  if (event.key === "Enter" && event.repeat && one("dialog[open], button:focus")) event.preventDefault();
  if (event.ctrlKey || event.metaKey || event.altKey || one("dialog[open]")) return;
  if (/^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName) && target.type !== "checkbox") {
    // In an empty field, Backspace reopens the last filter for editing, unless the key is held down.
    if (event.key === "Backspace" && target.id === "filter" && !target.value && !event.repeat)
      every("#search .chip .edit").pop()?.click();
    return;
  }
  const rows = rowHeads();
  const row = target.closest("li.row");
  const at = rows.indexOf(row && one("summary, .name", row));
  const line = target.closest("[data-alert]");
  // In a list, an action needs a focused row.
  const press = (selector, within = row ?? one(".acts")) => within && one(selector, within)?.click();
  const keys = {
    "/": () => one("#filter")?.focus(),
    "?": () => showKeys().catch((error) => notice(`${error.message}.`)),
    j: () => rows[Math.min(at + 1, rows.length - 1)]?.focus(),
    k: () => rows[Math.max(at - 1, 0)]?.focus(),
    o: () => press("[data-alert] a, .silrow .name", line ?? row ?? one("#main")),
    x: () => row && choose(row, false),
    X: () => row && choose(row, true),
    i: () => press("[data-take]"),
    s: () => (row?.matches(":not(.sil)") && !line ? actOnRow(row, "hush") : press("[data-hush]", line ?? one(".acts"))),
    S: () => press("a[href*='/silences/new?']"),
    c: () => (row ? actOnRow(row, "copy") : press("[data-copy]", one("#main"))),
    g: () => {
      began = "g";
    },
    Escape: () => back(row),
  };
  // A mistyped destination must not become an action, such as `i`.
  const isGoing = began === "g" && /^[a-z]$/i.test(event.key);
  began = "";
  if (isGoing) {
    event.preventDefault();
    if (event.key in PLACES) location.href = prefix + PLACES[event.key];
    return;
  }
  const key = keys[event.key];
  const isDouble = event.key === lastPress.key && event.timeStamp - lastPress.timeStamp < DOUBLE_PRESS_MS;
  if (isDouble && ["i", "s"].includes(event.key)) return;
  lastPress = event;
  if (key && !(event.repeat && ["i", "s", "Escape"].includes(event.key))) {
    if (event.key !== "Escape") event.preventDefault();
    key();
  }
}

// Runs an action for which a row has no button.
function actOnRow(row, action) {
  const button = make("button");
  button.dataset[action] = "";
  button.hidden = true;
  row.append(button);
  act(button);
  button.remove();
}
