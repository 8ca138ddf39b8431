// Steps through the replay. The server draws every step, so a picture cannot depend on the way to it. This script only
// fetches a step's address and patches its drawing in.
import { beforePatch, isPaused, parse, toast } from "./live.js";
import { patch } from "./patch.js";

const calm = matchMedia("(prefers-reduced-motion: reduce)");

let playing = false; // it stays set at the last step, since a change may go on
let held = false; // the reader has taken over
let wanted = 0; // the index of the step that is shown or on its way
let timer = 0;
let offered = ""; // the replay as the page last had it, which may be at another step
let offeredChange = "";
/** @type {HTMLElement | undefined} a later change that waits for the reader */
let newer;
/** @type {AbortController | undefined} */
let fetching;

const panel = () => document.getElementById("replay");
const marks = () => /** @type {HTMLAnchorElement[]} */ ([...document.querySelectorAll("#replay .marks a")]);
const atEnd = () => wanted >= marks().length - 1;
/** A paused page stands still, unless the reader has pressed Play. */
const moves = () => playing && !atEnd() && (held || !isPaused());

/** Sets the controls for the step that is shown, and plays on. */
function settle() {
  clearTimeout(timer);
  const [play, says, offer] = ["replay-play", "says", "replay-newer"].map((id) => document.getElementById(id));
  if (!play || !says || !offer) return;
  wanted = marks().findIndex((mark) => mark.matches(".lit"));
  const moving = moves();
  play.hidden = false;
  play.textContent = moving ? "Stop" : "Play";
  offer.hidden = !newer;
  says.setAttribute("aria-live", moving ? "off" : "polite");
  if (playing && !atEnd()) timer = setTimeout(advance, 1500 + 25 * says.textContent.length); // time to read the sentence
}

/** Plays only what somebody can see. It never waits while its button is in sight and says "Stop". */
function advance() {
  const box = document.querySelector("#replay .stepper")?.getBoundingClientRect();
  const inSight = box && box.top < innerHeight && box.bottom > 0 && !document.hidden;
  if (inSight && moves()) go(wanted + 1);
  else settle();
}

/** @param {string} address of a step */
async function show(address) {
  clearTimeout(timer);
  fetching?.abort();
  const mine = (fetching = new AbortController());
  try {
    const page = parse(await (await fetch(address, { signal: mine.signal })).text());
    const [shown, fresh] = [panel(), page.getElementById("replay")];
    if (shown && fresh) patch(shown, fresh, false);
    else fail(page.getElementById("failure")?.textContent ?? "The timeline no longer has this step.");
    if (fresh && location.pathname.startsWith("/timeline/")) history.replaceState(null, "", fresh.dataset.here);
  } catch {
    if (!mine.signal.aborted) fail("zkcontroller does not answer. Check that it is still running.");
  }
  if (fetching !== mine) return;
  fetching = undefined;
  settle();
}

/** @param {string} why */
function fail(why) {
  playing = false;
  toast(why);
}

/** @param {number} index */
function go(index) {
  const all = marks();
  wanted = Math.min(Math.max(index, 0), all.length - 1);
  if (all.length) show(all[wanted].href);
}

function takeOver() {
  [held, playing] = [true, false];
}

/** @param {number} by */
export function stepReplay(by) {
  takeOver();
  go(wanted + by);
}

/** Begins with the replay that the page has. */
function begin() {
  fetching?.abort();
  [fetching, newer, held] = [undefined, undefined, false];
  offeredChange = panel()?.dataset.change ?? "";
  playing = Boolean(panel()?.hasAttribute("data-plays")) && !calm.matches;
  settle();
}

/**
 * Keeps the reader's step in a page that has been fetched again. A later change takes its place, unless the reader
 * is in the middle of this one.
 * @param {Document} page
 */
function keep(page) {
  const [shown, fresh] = [panel(), page.getElementById("replay")];
  const grown = offered !== fresh?.outerHTML;
  offered = fresh?.outerHTML ?? "";
  const same = fresh?.dataset.change === offeredChange;
  if (!shown || !fresh || (!same && (!held || atEnd()))) return queueMicrotask(begin);
  fresh.replaceWith(shown.cloneNode(true));
  newer = same ? undefined : fresh;
  if (fetching || !grown) return;
  if (same) queueMicrotask(() => go(wanted));
  else queueMicrotask(settle);
}

/** @param {MouseEvent} event */
function onClick(event) {
  const { target } = event;
  if (!(target instanceof Element) || event.ctrlKey || event.metaKey || event.shiftKey) return;
  const [shown, link] = [panel(), target.closest("#replay :is(.controls, .marks, #replay-steps) a[href]")];
  if (link instanceof HTMLAnchorElement) {
    event.preventDefault();
    if (link.matches(".controls a")) return stepReplay(link.id === "replay-back" ? -1 : 1);
    takeOver();
    show(link.href);
  } else if (target.id === "replay-play") {
    [held, playing] = [true, !moves()];
    if (playing) go(atEnd() ? 0 : wanted + 1);
    else settle();
  } else if (target.id === "replay-newer" && shown && newer) {
    patch(shown, newer, false);
    begin();
  } else if (target.id === "confirm") {
    held = false; // the reader wants to see what the action does
  }
}

/** @param {Event} event */
function onFollow(event) {
  const form = event.target instanceof Element && event.target.closest("#replay-follow");
  if (!(form instanceof HTMLFormElement)) return;
  event.preventDefault();
  takeOver();
  show(`${form.action}?${new URLSearchParams([...new FormData(form)].map(([name, value]) => [name, String(value)]))}`);
}

export function startReplay() {
  beforePatch(keep);
  document.addEventListener("click", onClick);
  document.addEventListener("change", onFollow);
  document.addEventListener("submit", onFollow);
  calm.addEventListener("change", () => {
    playing &&= !calm.matches;
    settle();
  });
  begin();
}
