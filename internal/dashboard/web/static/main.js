// Makes the page live. Everything also works without this, one reload at a time.
import { startDialogs } from "./dialog.js";
import { startFilters } from "./filters.js";
import { startKeys } from "./keys.js";
import { startStream } from "./live.js";
import { localize } from "./times.js";

localize(document);
startDialogs();
startFilters();
startKeys();
if (document.body.hasAttribute("data-live")) startStream();

// What is far down on the page of a large cluster is laid out after the first paint.
new Promise((painted) => {
  new PerformanceObserver(painted).observe({ type: "paint", buffered: true });
  setTimeout(painted, 200); // a tab in the background does not paint
}).then(() => document.documentElement.classList.add("painted"));
