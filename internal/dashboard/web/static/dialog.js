// Shows previews of actions, and the terms, above the page, so that the cluster stays in sight.
import { load, parse, toast } from "./live.js";
import { acted } from "./replay.js";

const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("dialog"));

/**
 * @param {string} address
 * @param {RequestInit} [request]
 */
export async function openDialog(address, request) {
  let text;
  try {
    text = await (await fetch(address, request)).text();
  } catch {
    return toast("zkcontroller does not answer. Check that it is still running.");
  }
  const page = parse(text);
  const [sheet, done] = [page.getElementById("sheet"), page.getElementById("done")];
  if (done) {
    for (const form of document.querySelectorAll("form.editor")) /** @type {HTMLFormElement} */ (form).reset();
    acted(address);
    load(); // an edited form was left out of the updates
  }
  if (done || !sheet) return toast(done?.textContent ?? text); // a refusal of the request itself is plain text
  sheet.querySelector("h1")?.setAttribute("id", "dialog-title");
  for (const link of sheet.querySelectorAll("[data-close]")) if (link.textContent !== "Cancel") link.textContent = "Close";
  dialog.replaceChildren(sheet);
  if (!dialog.open) dialog.showModal();
}

/** @param {SubmitEvent} event */
function onSubmit(event) {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || !form.matches("[data-dialog]")) return;
  event.preventDefault();
  const values = new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]));
  if (dialog.contains(form)) {
    dialog.close(); // the effects are to be seen as they happen
    toast("Working…");
  }
  const address = event.submitter?.getAttribute("formaction") ?? form.action;
  if (form.method === "post") openDialog(address, { method: "POST", body: values });
  else openDialog(`${address}?${values}`);
}

/** @param {MouseEvent} event */
function onClick(event) {
  const { target } = event;
  if (target === dialog || (target instanceof Element && target.matches("dialog [data-close]"))) {
    event.preventDefault();
    dialog.close();
  } else if (target instanceof HTMLAnchorElement && target.matches("[data-dialog]") && !(event.ctrlKey || event.metaKey)) {
    event.preventDefault();
    openDialog(target.href);
  }
}

export function startDialogs() {
  document.addEventListener("submit", onSubmit);
  document.addEventListener("click", onClick);
  dialog.addEventListener("close", () => dialog.open || dialog.replaceChildren());
}
