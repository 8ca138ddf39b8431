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
  return {
    Health: text("#health"),
    Load: text(".load"),
    Brokers: all("#brokers .card").length,
    Controller: number(all("#brokers .card").find((e) => all(".tag", e).some((tag) => tag.textContent === "controller"))?.querySelector("h3")),
    Dead: heads.filter((e) => e.matches(".down")).map(number),
    Rows: all("#map tbody tr").map((row) => ({
      Name: row.querySelector("a").textContent,
      Condition: row.className,
      Cells: Object.fromEntries(all("td", row).flatMap((td, i) => all(".cell", td).map((e) => [e.dataset.broker ?? number(heads[i]), cell(e)]))),
    })),
    Lines: all("#lines > li").map((line) => ({ Key: line.dataset.key, Says: line.querySelector("summary .says").innerText })),
  };
})()
