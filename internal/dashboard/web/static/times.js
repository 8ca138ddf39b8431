// Shows times in the reader's zone. The server writes UTC, which stays in the title.
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });
const day = new Intl.DateTimeFormat(undefined, { month: "short", day: "numeric" });
const date = new Intl.DateTimeFormat(undefined, { dateStyle: "medium" });
const full = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "long", hourCycle: "h23" });

/** @param {Date} at */
export function local(at) {
  const now = new Date();
  if (at.toDateString() === now.toDateString()) return clock.format(at);
  return `${(at.getFullYear() === now.getFullYear() ? day : date).format(at)} ${clock.format(at)}`;
}

/** @param {ParentNode} root as the server has sent it */
export function localize(root) {
  for (const time of root.querySelectorAll("time")) {
    const at = new Date(time.dateTime);
    time.textContent = time.closest("[data-dated]") ? full.format(at) : local(at);
  }
  for (const field of root.querySelectorAll("input")) {
    const at = field.type === "datetime-local" ? Date.parse(`${field.defaultValue}Z`) : NaN;
    if (Number.isNaN(at)) continue;
    const wallClock = new Date(at - new Date(at).getTimezoneOffset() * 60000);
    field.defaultValue = wallClock.toISOString().slice(0, field.defaultValue.length);
  }
}
