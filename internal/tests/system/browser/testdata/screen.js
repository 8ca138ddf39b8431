// Returns what a reader sees of the cluster, as the type screen of screen_test.go.
(() => {
  const all = (selector, root = document) => [...root.querySelectorAll(selector)].filter((e) => e.checkVisibility({ visibilityProperty: true }));
  const text = (selector) => all(selector).map((e) => e.innerText).join("\n");
  const number = (e) => Number(e?.textContent.match(/\d+/)[0] ?? 0);
  const heads = all("#map thead th").slice(1);
  const cell = (e) => {
    const [, end, behind] = all(".bar", e)[0]?.getAttribute("aria-label").match(/(\d+)\D+(\d+)/) ?? [];
    const [fill, track] = [".fill", ".track"].map((part) => e.querySelector(part)?.getBoundingClientRect().width);
    return { Role: [...e.classList].slice(1).join("+"), End: Number(end ?? 0), Behind: Number(behind ?? 0), Fill: track ? fill / track : 0 };
  };
  const brokers = all("li[id^=broker-]");
  // A story has no map, so its one row comes from the drawing of the present.
  const drawn = () => {
    const end = (box) => number(box?.querySelector(".end b"));
    const boxes = all(".now .drawn-brokers .box").filter((box) => box.querySelector(".cell:is(.leader, .isr, .out, .down)"));
    const Cells = Object.fromEntries(boxes.map((box) => [number(box.querySelector("h3")), {
      Role: [...box.querySelector(".cell").classList].slice(1).join("+"),
      End: end(box),
      Behind: end(boxes.find((e) => e.querySelector(".leader"))) - end(box),
      Fill: parseFloat(box.querySelector(".end rect + rect")?.getAttribute("width") ?? 0) / 100,
    }]));
    return boxes.length ? [{ Name: document.getElementById("replay").dataset.follows, Cells }] : [];
  };
  return {
    Now: text(".now #says"),
    Health: text("#health"),
    Load: text(".load"),
    Brokers: brokers.length,
    Controller: number(brokers.find((e) => all(".tag", e).some((tag) => tag.textContent === "controller"))?.querySelector("h3")),
    Dead: heads.filter((e) => e.matches(".down")).map(number),
    Rows: document.getElementById("story") ? drawn() : all("#map tbody tr").map((row) => ({
      Name: row.querySelector("a").textContent,
      Condition: row.className,
      Cells: Object.fromEntries(all("td", row).flatMap((td, i) => all(".cell", td).map((e) => [e.dataset.broker ?? number(heads[i]), cell(e)]))),
    })),
    Lines: all("#lines > li").map((line) => ({ Key: line.dataset.key, Says: line.querySelector("summary .says").innerText })),
  };
})()
