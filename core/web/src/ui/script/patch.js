// Applies the server's newest markup to the page. Only what the server has changed is touched, so typed text, the
// focus, open sections, the selection and the additions of scripts stay.

// For each node from the server: its `source` as it was served, and its `children` from the server.
const served = new WeakMap();

// Records a node from the server, before a script changes it.
function track(node, source = node.cloneNode(true)) {
  const children = [...node.childNodes];
  served.set(node, { source, children });
  for (const [i, child] of children.entries()) track(child, source.childNodes[i]);
  return node;
}

// Nodes of one kind can be patched into each other. A button never gets another meaning.
function kindOf(node) {
  if (!(node instanceof Element)) return "text";
  if (node.matches("button")) return /** @type {Element} */ (node.cloneNode()).outerHTML;
  const key = node.getAttribute("data-key") ?? (node.matches("li, tr") && node.querySelector("a, th")?.textContent);
  return [node.tagName, key, ...["id", "name", "class"].map((name) => node.getAttribute(name))].join();
}

// Returns the child that stands for each wanted node: an unchanged one, or else the next of its kind.
function pair(children, wanted) {
  const [left, pairs] = [new Set(children), []];
  for (const identify of [(node) => node.outerHTML ?? node.data, kindOf]) {
    const pools = new Map();
    for (const child of left) {
      const identity = identify(served.get(child).source);
      (pools.get(identity) ?? pools.set(identity, []).get(identity)).push(child);
    }
    for (const [i, node] of wanted.entries()) {
      pairs[i] ??= pools.get(identify(node))?.shift();
      left.delete(pairs[i]);
    }
  }
  return { pairs, left: [...left] };
}

// A field with suggestions has got a wrapper.
const wrapped = (node) => (node.parentElement?.matches(".combo") ? node.parentElement : node);

// A comparison of positions takes linear time, so neighbours are checked first.
const isBefore = (node, other) =>
  other && other.nextSibling !== node && other.compareDocumentPosition(node) & Node.DOCUMENT_POSITION_PRECEDING;

// Makes `node` show `next`. The elements in `held` are neither changed nor removed.
function patch(node, next, held = []) {
  if (held.includes(node)) return;
  const record = served.get(node);
  const { source, children } = record;
  record.source = next;
  if (!(next instanceof Element)) {
    // Replacing the unchanged start of a text would end a selection in it.
    let same = 0;
    while (same < next.length && node.data[same] === next.data[same]) same += 1;
    if (source.data !== next.data) node.replaceData(same, node.length, next.data.slice(same));
    return;
  }
  for (const name of [...source.getAttributeNames(), ...next.getAttributeNames()]) {
    const value = next.getAttribute(name);
    if (name === "open" || value === source.getAttribute(name)) continue;
    if (value === null) node.removeAttribute(name);
    else node.setAttribute(name, value);
  }
  const wanted = [...next.childNodes];
  const { pairs, left } = pair(children, wanted);
  record.children = left.filter((child) => held.some((element) => child.contains(element)));
  for (const child of left) if (!record.children.includes(child)) wrapped(child).remove();
  let previous;
  for (const [i, markup] of wanted.entries()) {
    const child = pairs[i] ?? track(document.importNode(markup, true), markup);
    record.children.push(child);
    if (pairs[i]) patch(child, markup, held);
    const outer = wrapped(child);
    // A script has replaced this child.
    if (pairs[i] && outer.parentNode !== node) continue;
    if (!pairs[i] && !previous) node.prepend(outer);
    else if (!pairs[i] || isBefore(outer, previous)) previous.after(outer);
    previous = outer;
  }
}
