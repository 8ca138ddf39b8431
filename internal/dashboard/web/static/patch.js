// Turns the page into a newer rendering of itself. It touches only what differs, so that focus,
// typed text, open details and scroll positions stay.

/** Attributes that belong to the reader or to this script, not to the server. */
const own = new Set(["open", "data-changed"]);
const markFor = 1600; // ms

/** @param {Node} node */
function keyOf(node) {
  const name = node instanceof Element ? node.id || node.getAttribute("data-key") : null;
  return `${node.nodeName} ${name ?? ""}`;
}

/** @param {Element} element */
function mark(element) {
  element.setAttribute("data-changed", "");
  setTimeout(() => element.removeAttribute("data-changed"), markFor);
}

/**
 * @param {Element} shown
 * @param {Element} fresh
 * @param {boolean} marking
 */
function patchAttributes(shown, fresh, marking) {
  if (marking && shown.matches(".cell") && shown.className !== fresh.className) mark(shown);
  for (const name of shown.getAttributeNames()) {
    if (!own.has(name) && !fresh.hasAttribute(name)) shown.removeAttribute(name);
  }
  for (const { name, value } of fresh.attributes) {
    if (shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  }
  if (shown instanceof HTMLInputElement && shown.type === "range" && shown !== document.activeElement) shown.value = shown.defaultValue;
  if (shown instanceof HTMLOptionElement && shown.closest("#replay")) shown.selected = shown.defaultSelected;
  if (shown instanceof HTMLInputElement && shown.closest("#replay") && shown !== document.activeElement) shown.value = shown.defaultValue;
}

/**
 * An edited form keeps the version that it was filled from, so that it cannot overwrite a later write.
 * @param {Element} element
 */
function beingEdited(element) {
  return element.matches("form.editor") && [...element.querySelectorAll("textarea")].some((t) => t.value !== t.defaultValue);
}

/**
 * @param {Node} shown
 * @param {Node} fresh
 * @param {boolean} marking whether changes are marked for a moment
 */
export function patch(shown, fresh, marking) {
  if (shown.isEqualNode(fresh)) return;
  if (!(shown instanceof Element && fresh instanceof Element)) {
    shown.nodeValue = fresh.nodeValue;
    return;
  }
  if (beingEdited(shown)) return;
  patchAttributes(shown, fresh, marking);
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (const child of [...shown.childNodes].reverse()) {
    const key = keyOf(child);
    if (!unused.get(key)?.push(child)) unused.set(key, [child]);
  }
  const wanted = [...fresh.childNodes].map((child) => {
    const old = unused.get(keyOf(child))?.pop();
    if (old) patch(old, child, marking);
    else if (marking && child instanceof Element && child.hasAttribute("data-key")) mark(child);
    return old ?? child;
  });
  for (const gone of [...unused.values()].flat()) gone.remove();
  let next = shown.firstChild;
  for (const child of wanted) {
    if (child === next) next = child.nextSibling;
    else shown.insertBefore(child, next);
  }
}
