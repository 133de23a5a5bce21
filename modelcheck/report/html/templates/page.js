// Mount the traces of a report, and keep the selected step in the URL.  Follows `trace.js`.
const panels = [];
for (const panel of document.querySelectorAll(".body")) {
  const article = panel.closest("article"), name = article.dataset.name;
  const [id, at] = decodeURIComponent(location.hash.slice(1)).split("/");
  const isLinked = id === name && at;
  const onSelect = i => history.replaceState(null, "", `#${encodeURIComponent(name)}/${i}`);
  panels.push({panel, step: mountTrace(panel, {selected: isLinked ? +at : undefined, onSelect}).step});
  if (isLinked) {
    const closed = article.closest("details");
    if (closed) closed.open = true;
    article.scrollIntoView();
  }
}

addEventListener("keydown", e => {
  const by = {ArrowLeft: -1, ArrowRight: 1}[e.key] || (e.target.type === "range" && {ArrowUp: -1, ArrowDown: 1}[e.key]);
  if (!by || e.altKey || e.ctrlKey || e.metaKey || e.shiftKey || e.target.closest?.("summary, pre")) return;
  const middle = innerHeight / 2, isOpen = ({panel}) => panel.checkVisibility();
  const target = panels.find(({panel}) => panel.contains(e.target))
    || panels.filter(isOpen).find(({panel}) => panel.getBoundingClientRect().bottom > middle);
  if (!target) return;
  target.step(by);
  e.preventDefault();
});
addEventListener("beforeprint", () => { for (const each of document.querySelectorAll("details")) each.open = true; });
