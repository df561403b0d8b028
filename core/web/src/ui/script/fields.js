// Input fields with suggestions and validation while typing. The server provides both.

let combos = 0;

function combo(input) {
  const of = input.dataset.complete;
  combos += 1;
  const id = `options-${combos}`;
  const list = make("ul", { id, className: "options", role: "listbox", hidden: true });
  list.setAttribute("aria-label", "Suggestions");
  const hint = make("span", { className: "complaint", id: `${id}-hint` });
  hint.setAttribute("aria-live", "polite");
  const box = make("span", { className: "combo" });
  input.replaceWith(box);
  box.append(input, list, hint);
  for (const [name, value] of [
    ["role", "combobox"],
    ["aria-expanded", "false"],
    ["aria-controls", id],
    ["aria-autocomplete", "list"],
    ["aria-describedby", hint.id],
  ])
    input.setAttribute(name, value);

  let active = -1;
  let asked = 0;
  let timer;
  /** @returns {any[]} */
  const options = () => [...list.children];

  function mark(at) {
    active = at;
    options().forEach((option, i) => {
      option.setAttribute("aria-selected", String(i === at));
    });
    if (at < 0) return input.removeAttribute("aria-activedescendant");
    input.setAttribute("aria-activedescendant", options()[at].id);
    options()[at].scrollIntoView({ block: "nearest" });
  }
  function show(words) {
    // New suggestions may arrive while one is highlighted.
    const marked = options()[active]?.dataset.word;
    list.replaceChildren(
      ...words.map((word, at) => {
        const option = make("li", { id: `${id}-${at}`, role: "option", textContent: word });
        option.dataset.word = word;
        option.setAttribute("aria-selected", "false");
        return option;
      }),
    );
    mark(words.indexOf(marked));
    list.hidden = words.length === 0;
    input.setAttribute("aria-expanded", String(!list.hidden));
  }
  function complain(text) {
    hint.textContent = text ?? "";
    input.setAttribute("aria-invalid", String(Boolean(text)));
  }
  function choose(option) {
    input.value = option.dataset.word;
    input.dispatchEvent(new Event("input", { bubbles: true }));
    if (!/[=~]$/.test(input.value)) show([]);
  }
  async function look() {
    asked += 1;
    const turn = asked;
    const text = input.value;
    try {
      const { error, words } = await json("GET", `/complete?of=${of}&text=${encodeURIComponent(text)}`);
      if (turn !== asked) return;
      // Do not report an error for a word that is still being typed.
      complain(text.trim() && !words.some((word) => word !== text) ? error : null);
      if (document.activeElement === input) show(words.filter((word) => word !== text));
    } catch (error) {
      if (turn !== asked) return;
      show([]);
      complain(`No suggestions: ${error.message}`);
    }
  }
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(look, 120);
  });
  input.addEventListener("focus", () => {
    if (of !== "search" || input.value) look();
  });
  input.addEventListener("blur", () => {
    asked += 1;
    clearTimeout(timer);
    show([]);
  });
  input.addEventListener("keydown", (event) => {
    const length = options().length;
    if (event.key === "Escape" && length) {
      event.preventDefault();
      event.stopPropagation();
      show([]);
    }
    if (!length || list.hidden) return;
    if (event.key === "ArrowDown" || event.key === "ArrowUp") {
      event.preventDefault();
      const step = event.key === "ArrowDown" ? 1 : -1;
      mark(active < 0 && step < 0 ? length - 1 : (active + step + length) % length);
    } else if (event.key === "Enter" && active >= 0) {
      event.preventDefault();
      choose(options()[active]);
    }
  });
  list.addEventListener("mousedown", (event) => event.preventDefault());
  list.addEventListener("click", (event) => {
    const option = event.target.closest("li");
    if (option) choose(option);
  });
  list.addEventListener("mousemove", (event) => {
    const at = options().indexOf(event.target.closest("li"));
    if (at >= 0 && at !== active) mark(at);
  });
}
