// Returns the step that the replay shows, as the type picture of stepping_test.go.
(() => {
  const all = (selector) => [...document.querySelectorAll(`#drawing ${selector}`)];
  const words = (e) => e.textContent.trim().replace(/\s+/g, " ");
  const broker = (e) => words(e.closest("li").querySelector("h3")).toLowerCase();
  const lit = getComputedStyle(document.querySelector("#replay .marks .lit")).backgroundColor;
  return {
    Number: Number(document.getElementById("replay-number").textContent),
    Last: !document.getElementById("replay-next").hasAttribute("href"),
    Says: words(document.getElementById("says")),
    Event: all("#hand code").map(words).join(),
    Lit: [
      ...all(".zk li.lit").map((e) => `${e.dataset.path} ${words(e.querySelector("em"))}`),
      ...all("[data-from]").filter((e) => getComputedStyle(e).stroke === lit).map((e) => `${e.dataset.from} -> ${e.dataset.to}`),
      ...all(".box > .wire, .maximal").map((e) => `${broker(e)} ${words(e)}`),
      ...all("#controller h3").map(words),
    ],
    HTML: document.getElementById("drawing").outerHTML,
  };
})()
