// Initializes the page once the DOM is loaded.

const dressed = new WeakSet();

// Sets up the elements that are new on the page.
function dress(within) {
  showTimes(within);
  for (const input of every("[data-complete]:not([role])", within)) combo(input);
  for (const [selector, work] of /** @type {[string, any][]} */ ([
    ["#silence", dressSilenceForm],
    ["#acknowledge, #escalate, #page-team", dressAuthor],
    ["#page-to", dressReceiverChoice],
    ["#take", dressTake],
    ["#settings", dressSettings],
    ["#what-if", dressWhatIf],
    ["#back", dressBack],
    ["[data-mine]", dressMine],
    ["[data-host]", (host) => host.replaceChildren(location.host)],
  ])) {
    const place = one(selector, within);
    if (!place || dressed.has(place)) continue;
    dressed.add(place);
    work(place);
  }
  labelForAuthor();
}

// Makes the link to a list keep the search that the user came from.
function dressBack(link) {
  if (document.referrer.split("?")[0] === link.href) link.href = document.referrer;
}

function dressMine(button) {
  if (new URL(location.href).searchParams.has("filter", personFilter(recall("defaultCreator", ""))))
    button.ariaCurrent = "true";
}

// Opens a closed section that a link leads to.
function reveal(hash) {
  const section = document.getElementById(hash.slice(1));
  if (section instanceof HTMLDetailsElement) section.open = true;
}

function dressSettings(form) {
  // Each change is saved at once, so there is nothing to submit.
  form.addEventListener("submit", (event) => event.preventDefault());
  for (const input of form.elements) {
    input.value = recall(input.name, input.options?.[0].value ?? "");
    input.addEventListener("change", () => {
      remember(input.name, input.value);
      paint();
      nameZone();
      notice("Saved.");
    });
  }
}

function dressAuthor(form) {
  const { author } = form.elements;
  if (author.readOnly) return;
  author.value ||= recall("defaultCreator", "");
  form.addEventListener("submit", () => author.value.trim() && remember("defaultCreator", author.value.trim()));
}

// Applies the choice of a receiver at once and in place, so that the button agrees with it and typed text stays.
function dressReceiverChoice(select) {
  const choose = (event) => {
    event.preventDefault();
    const query = new URLSearchParams(/** @type {any} */ (new FormData(one("form:has(#page-to)"))));
    query.set(select.name, select.value);
    history.replaceState(null, "", `?${query}`);
    refresh(true);
  };
  select.addEventListener("change", choose);
  one("#main").addEventListener("submit", (event) => {
    if (!select.isConnected) return;
    if (event.submitter?.id === "choose") return choose(event);
    const form = event.target;
    if (!form.matches("#escalate") || (form.elements.receiver?.value ?? "") === select.value) return;
    choose(event);
    notice("Nothing was escalated: the button did not have your choice yet. Check it, and try again.");
  });
}

// Gives the buttons that escalate the label for the user's name, since no step pages only its author.
function labelForAuthor() {
  const name = (one("#escalate [name=author]")?.value ?? recall("defaultCreator", "")).trim();
  for (const label of every("[data-by-author]")) {
    const texts = new Map(JSON.parse(label.dataset.byAuthor));
    const text = texts.get(name.replace(/[A-Z]/g, (letter) => letter.toLowerCase())) ?? texts.get("");
    if (label.firstChild.data !== text) label.firstChild.data = text;
  }
}

// Makes the time fields of the form that takes a shift use the user's time zone, and the list of holders follow them.
function dressTake(form) {
  const zone = isLocal() ? Intl.DateTimeFormat().resolvedOptions().timeZone : "UTC";
  const { start, end, shiftStart, shiftEnd } = form.elements;
  // A refused or reloaded form comes back in the zone in which it was filled in.
  if (!one("#refused") && !new URL(location.href).searchParams.has("zone")) {
    start.value = toField(new Date(shiftStart.value));
    end.value = toField(new Date(shiftEnd.value));
    form.elements.zone.value = zone;
    for (const label of every("[data-zone]", form)) label.textContent = zone;
  }
  const showHolders = () => {
    const names = ["schedule", "shiftStart", "shiftEnd", "zone", "start", "end"];
    history.replaceState(null, "", `?${new URLSearchParams(names.map((name) => [name, form.elements[name].value]))}`);
    refresh(true);
  };
  for (const field of [start, end]) field.addEventListener("change", showHolders);
  dressAuthor(form);
}

function nameZone() {
  const place = Intl.DateTimeFormat().resolvedOptions().timeZone?.split("/").pop().replace(/_/g, " ");
  one("#place").textContent = isLocal() ? `Times in ${place}` : "Times in UTC";
  showTimes(document);
}

// Sets up the what-if form: loads a chosen file, and shows errors without leaving the page.
function dressWhatIf(form) {
  const { config, extensions, since, file } = form.elements;
  const problem = one("#problem");
  const say = (text) => {
    problem.textContent = text;
    problem.hidden = !text;
  };
  const markResult = (isOutdated) => one("#outdated")?.toggleAttribute("hidden", !isOutdated);
  form.addEventListener("input", () => markResult(true));
  file.addEventListener("change", () => {
    // Unlike Blob.text(), this honours the byte-order mark of a file in UTF-16.
    const reader = new FileReader();
    reader.addEventListener("load", () => {
      config.value = String(reader.result);
      markResult(true);
    });
    if (file.files[0]) reader.readAsText(file.files[0]);
  });
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    say("");
    try {
      const files = { config: config.value, extensions: extensions?.value.trim() ? extensions.value : undefined };
      const { id } = await json("POST", `/api/v2/what-if?since=${since.value}`, files);
      await visit(`${prefix}/what-if?id=${id}`);
      markResult(false);
    } catch (error) {
      // The result below is that of another file.
      if (one("#outdated")) await visit(`${prefix}/what-if`);
      say(`${error.message}.`);
    }
  });
  // The form keeps its text while the user looks at results.
  one("#main").addEventListener("click", (event) => {
    const tab = event.target.closest("#tabs a");
    if (!tab || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    visit(tab.href);
  });
  addEventListener("popstate", () => refresh(true));
}

function begin() {
  const main = one("#main");
  if (root.dataset.unknown) notice(`Page not found: ${root.dataset.unknown}`);
  if (recall("notice", "")) {
    notice(recall("notice", ""));
    remember("notice", "");
  }
  dress(main);
  nameZone();
  reveal(location.hash);
  const agrees = one("#agrees");
  if (agrees)
    agrees.textContent =
      Math.abs(skew) < 5000
        ? "in sync with this browser"
        : `${writeSpan(Math.abs(skew))} ${skew > 0 ? "ahead of" : "behind"} this browser`;
  // A slow network explains a smaller difference.
  if (agrees && Math.abs(skew) >= 120000)
    one(".lead").append(make("p", { className: "error" }, `The server's clock is ${agrees.textContent}.`));
  document.addEventListener("click", (event) => {
    const target = /** @type {any} */ (event.target);
    const button = target.closest?.("button");
    const isRepeated = isSecondTap(event) && CHANGES.some((name) => button && name in button.dataset);
    if (button && !isRepeated) act(button);
    reveal(target.closest?.("a[href^='#']")?.hash ?? "");
    if (target.closest?.("[data-keys]")) {
      event.preventDefault();
      showKeys().catch((error) => notice(`${error.message}.`));
    }
    // The clicked element may already have been removed.
    for (const menu of every("details.menu[open]")) if (!event.composedPath().includes(menu)) menu.open = false;
  });
  // Omit empty and default fields from the search URL.
  document.addEventListener("formdata", (event) => {
    if (/** @type {any} */ (event.target).id !== "search") return;
    for (const [name, value] of [...event.formData])
      if (value === "" || (name === "rows" && value === "problem")) event.formData.delete(name);
    if (!event.formData.has("group")) event.formData.delete("customGrouping");
  });
  document.addEventListener("submit", (event) => {
    if (/** @type {any} */ (event.target).method === "post" && !event.defaultPrevented && !event.submitter?.hidden)
      showWaitingForPage();
  });
  document.addEventListener("input", labelForAuthor);
  document.addEventListener("keydown", onKey);
}
addEventListener("DOMContentLoaded", begin);
