// Follows the server: the stream says that something has changed, and the page fetches itself again.
import { patch } from "./patch.js";
import { local, localize } from "./times.js";

const button = document.getElementById("pause");
const banner = /** @type {HTMLElement} */ (document.getElementById("connection"));
const parser = new DOMParser();
const silenceLimit = 35000; // ms; more than two of the server's heartbeats

/** @type {EventSource | undefined} */
let stream;
/** @type {AbortController | undefined} */
let fetching;
let stale = false;
let paused = false;
let retry = 0;
let silence = 0;
/** @type {(page: Document) => void} */
let prepare = () => {};

/** @type {Record<string, string>} sent with each request for the page */
export const headers = {};

export const isPaused = () => paused;

/** @param {(page: Document) => void} hook may change each new rendering of the page before that is shown */
export function beforePatch(hook) {
  prepare = hook;
}

/** @param {string} html */
export function parse(html) {
  const page = parser.parseFromString(html, "text/html");
  localize(page);
  return page;
}

/**
 * @param {Document} page
 * @param {boolean} marking
 */
function show(page, marking) {
  const focused = document.activeElement;
  const followed = focused?.matches(":focus-visible") && inWindow(focused);
  prepare(page);
  for (const id of ["views", "content"]) {
    const [old, fresh] = [document.getElementById(id), page.getElementById(id)];
    if (old && fresh) patch(old, fresh, marking);
  }
  document.title = page.title;
  if (focused instanceof HTMLElement && focused.isConnected && focused !== document.activeElement) focused.focus({ preventScroll: true }); // its row has moved
  // New findings can push the keyboard's place out of the window.
  if (followed && focused?.isConnected && !inWindow(focused)) focused.scrollIntoView({ block: "center" });
}

/** @param {Element} element */
function inWindow(element) {
  const box = element.getBoundingClientRect();
  return box.bottom > 0 && box.top < innerHeight;
}

/**
 * Shows an address in place. An earlier request is given up.
 * @param {string} [address] by default the present one, whose changes are then marked
 * @param {boolean} [shared] whether it may be a page that was made for another reader after the latest change
 */
export async function load(address, shared) {
  fetching?.abort();
  const mine = (fetching = new AbortController());
  const began = performance.now();
  stale = false;
  try {
    const response = await fetch(address ?? location.href, { signal: mine.signal, headers: shared ? { ...headers, "X-Dashboard-Refresh": "1" } : headers });
    const page = parse(await response.text());
    const failed = !page.getElementById("content");
    if (address && (failed || response.status === 400)) return toast(failure(page)); // the page stays, with its form
    if (failed) return outOfDate(`the server answers with HTTP ${response.status}`);
    if (address) history.replaceState(null, "", address);
    show(page, !address);
    if (stream?.readyState === EventSource.OPEN) banner.hidden = true;
    label();
    // A page that is slow to make is made less often.
    await new Promise((done) => setTimeout(done, Math.min(performance.now() - began, 1000)));
  } catch {
    if (!mine.signal.aborted && stream) outOfDate();
  } finally {
    if (fetching === mine) {
      fetching = undefined;
      if (stale) load(undefined, true);
    }
  }
}

/** @param {Document} page may say why a request failed, within its frame or as plain text */
export const failure = (page) => (page.getElementById("content") ? page.getElementById("failure") : page.body)?.textContent ?? "";

let toastEnds = 0;

/** @param {string} text */
export function toast(text) {
  const place = /** @type {HTMLElement} */ (document.getElementById("toast"));
  place.textContent = text;
  clearTimeout(toastEnds);
  toastEnds = setTimeout(() => (place.textContent = ""), 5000);
}

function label() {
  if (!button) return;
  button.textContent = paused ? "Paused" : banner.hidden ? "Live" : "Out of date";
  button.classList.toggle("broken", !banner.hidden);
  button.setAttribute("aria-pressed", String(paused));
}

function outOfDate(why = "the connection to zkcontroller was lost", since = new Date()) {
  if (banner.hidden) {
    banner.textContent = `This page has been out of date since ${local(since)}: ${why}. What you see is the last known state; the page keeps trying.`;
    banner.hidden = false;
  }
  label();
  disconnect();
  retry = setTimeout(connect, 1000); // the browser itself gives up after some kinds of error
}

// A server that is suspended, or behind a dead network, closes no connection.
function expectBeat() {
  const since = new Date();
  clearTimeout(silence);
  silence = setTimeout(() => {
    stale = false;
    fetching?.abort(); // it may never end, and would hold up all later ones
    outOfDate("zkcontroller does not answer", since);
  }, silenceLimit);
}

function disconnect() {
  clearTimeout(retry);
  clearTimeout(silence);
  stream?.close();
  stream = undefined;
}

// A hidden tab has no stream: it would cost the server, and a browser has only six connections to a host.
function connect() {
  disconnect();
  if (paused || document.hidden) return;
  stream = new EventSource("/api/v1/stream?events=false");
  let beats = 0; // the first is only the greeting, and a shared page could then be older than the one that is shown
  expectBeat();
  stream.addEventListener("state", () => {
    expectBeat();
    if (fetching) stale = true;
    else load(undefined, beats > 0);
    beats++;
  });
  stream.addEventListener("error", () => outOfDate());
}

export function startStream() {
  if (button) button.hidden = false;
  button?.addEventListener("click", () => {
    paused = !paused;
    stale = false;
    fetching?.abort();
    label();
    connect();
  });
  document.addEventListener("visibilitychange", connect);
  addEventListener("beforeunload", disconnect); // leaving is not a broken connection
  addEventListener("pageshow", (event) => event.persisted && connect());
  connect();
}
