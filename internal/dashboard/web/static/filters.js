// Applies filters and the slider of an event log as they change, and leads from the dense map to a partition.
import { load, toast } from "./live.js";

/** @param {HTMLFormElement} form */
function apply(form) {
  const address = new URL(form.action);
  for (const [name, value] of new FormData(form)) {
    if (value !== "") address.searchParams.set(name, String(value));
  }
  const until = address.searchParams.get("until");
  if (until) address.searchParams.set("zone", String(-new Date(until).getTimezoneOffset()));
  toast("");
  load(address.href);
}

/** @param {Event} event */
function onInput({ target }) {
  if (!(target instanceof HTMLInputElement || target instanceof HTMLSelectElement) || !target.form?.matches("[data-instant]")) return;
  apply(target.form);
}

/** @param {MouseEvent} event */
function onClick(event) {
  const { target } = event;
  if (target instanceof HTMLAnchorElement && target.matches("[data-stay][href]")) {
    event.preventDefault();
    load(target.href);
  } else if (target instanceof HTMLImageElement && target.dataset.columns) {
    const [columns, rows] = [Number(target.dataset.columns), Number(target.dataset.rows)];
    const index = Math.floor((event.offsetY / target.height) * rows) * columns + Math.floor((event.offsetX / target.width) * columns);
    if (index < Number(target.dataset.count)) location.assign(`/dense/${index}${new URL(target.src).search}`);
  }
}

export function startFilters() {
  const filter = document.getElementById("filter");
  if (filter instanceof HTMLInputElement && filter.form && filter.value !== filter.defaultValue) apply(filter.form); // typed before this script came
  document.addEventListener("input", onInput);
  document.addEventListener("click", onClick);
  document.addEventListener("submit", (event) => {
    if (event.target instanceof HTMLFormElement && event.target.matches("[data-instant]")) {
      event.preventDefault();
      apply(event.target);
    }
  });
}
