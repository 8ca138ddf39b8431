// Makes the page live. Everything also works without this, one reload at a time.
import { startDialogs } from "./dialog.js";
import { startFilters } from "./filters.js";
import { startKeys } from "./keys.js";
import { startStream } from "./live.js";
import { startReplay } from "./replay.js";
import { localize } from "./times.js";

localize(document);
startDialogs();
startFilters();
startKeys();
startReplay();
if (document.body.hasAttribute("data-live")) startStream();
