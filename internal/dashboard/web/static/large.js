// The first page of a large cluster is painted before its scripts are fetched and its lower parts are laid out.
new Promise((painted) => {
  new PerformanceObserver(painted).observe({ type: "paint", buffered: true });
  setTimeout(painted, 200); // a tab in the background does not paint
}).then(() => {
  document.documentElement.classList.remove("unpainted");
  return import("./main.js");
});
