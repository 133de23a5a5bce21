"use strict";
// Every text of a spec goes through textContent: nothing of it is ever read as HTML.
const make = (tag, name, ...inside) => {
  const node = document.createElement(tag);
  if (name) node.className = name;
  node.append(...inside);
  return node;
};

// A long name may break before its parts, as in the heads of the lanes.
const parted = name =>
  name.split(/(?<=[a-z])(?=[A-Z]|\d+\b)|(?<=[._])(?=\w)/).flatMap((part, i) => i ? [make("wbr"), part] : [part]);

// What a step made of a cell: the items that went, stayed and came, or the value before and after.
function cell(was, now, empty) {
  const td = make("td");
  if (!Array.isArray(now) || !Array.isArray(was)) {
    const write = value => Array.isArray(value) ? empty[0] + value.join(", ") + empty[1] : value || "–";
    if (write(was) === write(now)) td.append(write(now));
    else {
      td.className = "new";
      td.append(make("del", "", write(was)), " → ", make("ins", "", write(now)));
    }
    return td;
  }
  const left = [...was], rows = [];
  for (const item of now) {
    const at = left.indexOf(item);
    if (at >= 0) left.splice(at, 1);
    rows.push(at >= 0 ? make("div", "", item) : make("div", "new", "+ ", make("ins", "", item)));
  }
  td.append(...left.map(item => make("div", "new", "− ", make("del", "", item))), ...rows);
  if (td.querySelector(".new")) td.className = "some";
  if (!td.childNodes.length) td.append(make("span", "none", empty));
  return td;
}

// A table for each sort, with a row a field; what the claim reads comes first.
function tables(run, was, now) {
  const groups = new Map();
  run.places.forEach(([, row, column, sort, empty, isRead], number) => {
    if (!run.filled.has(row)) return;
    if (!groups.has(sort)) groups.set(sort, {columns: new Set(), rows: new Map(), isRead: false});
    const group = groups.get(sort);
    group.columns.add(column);
    group.isRead ||= isRead;
    if (!group.rows.has(row)) group.rows.set(row, {isRead, cells: new Map()});
    group.rows.get(row).cells.set(column, cell(was[number], now[number], empty));
  });
  return [...groups].sort((a, b) => b[1].isRead - a[1].isRead).map(([sort, {columns, rows}]) => {
    const table = make("table", "state"), body = make("tbody");
    if (sort) table.append(make("thead", "", make("tr", "", make("th"), ...[...columns].map(name => {
      const head = make("th", "", ...parted(name));
      head.scope = "col";
      return head;
    }))));
    for (const [name, {cells}] of [...rows].sort((a, b) => b[1].isRead - a[1].isRead)) {
      const head = make("th", "", ...parted(name));
      head.scope = "row";
      body.append(make("tr", "", head, ...[...columns].map(column => cells.get(column) || make("td"))));
    }
    table.append(body);
    return table;
  });
}

function source(run, step) {
  return step.ran.map(([number, lit]) => {
    const [place, lines] = run.extracts[number], pre = make("pre", "source", make("span", "place", place));
    for (const [n, text] of lines) {
      const line = make("span", lit.includes(n) ? "lit" : "", String(n).padStart(4) + " " + text);
      pre.append(line);
    }
    return pre;
  });
}

// Each claim along the run: a mark for each step, and in words for whoever does not see them.
function truths(run, i) {
  if (!run.truths.length) return [];
  const body = make("tbody");
  for (const [name, held, isCondition] of run.truths) {
    const marks = make("td", isCondition ? "along condition" : "along");
    held.forEach((is, step) => {
      const mark = make("i", is === null ? "none" : is ? "true" : "false");
      if (step === i) mark.classList.add("on");
      mark.dataset.step = step;
      marks.append(mark);
    });
    marks.ariaHidden = "true";
    const here = held[i] === null ? "–" : String(held[i]);
    const head = make("th", "", ...parted(name));
    head.scope = "row";
    body.append(make("tr", "", head, make("td", held[i] === false && !isCondition ? "false" : "", here), marks));
  }
  return [make("h3", "", "claims after this step and along the trace"), make("table", "truths", body)];
}

const shown = [];
for (const story of document.querySelectorAll(".body")) {
  const article = story.closest("article"), name = article.dataset.name;
  const run = JSON.parse(story.querySelector("script").textContent);
  const slider = story.querySelector("input"), side = story.querySelector(".side"), bar = story.querySelector(".bar");
  const last = run.steps.length - 1, states = [];
  for (const step of run.steps) states.push({...states.at(-1), ...step.set});
  const isFilled = value => Array.isArray(value) ? value.length : value;
  const rows = run.places.map(([, row]) => row);
  run.filled = new Set(run.steps.flatMap(step => Object.keys(step.set).filter(n => isFilled(step.set[n])).map(n => rows[n])));
  const never = [...new Set(rows.filter(row => !run.filled.has(row)))];
  const loops = run.loop !== null && run.loop < last;
  // The step that a button leads to: after the last step of a loop comes its first.
  const beside = (i, by) => loops && i + by > last ? run.loop + 1 : i + by;
  const show = (i, link = true) => {
    i = Math.max(0, Math.min(last, i));
    const step = run.steps[i], isBroken = run.broken.includes(i) && !loops;
    slider.value = i;
    slider.setAttribute("aria-valuetext", `${i} of ${last}: ${step.who} ${step.action} ${step.given}${isBroken ? "; the claim is violated" : ""}`);
    const heading = bar.querySelector("h2");
    heading.ariaLive = document.activeElement === slider ? "off" : "polite";  // the slider speaks for itself
    heading.replaceChildren(`Step ${i}: ${step.who ? step.who + " " : ""}${step.action} `, make("code", "", step.given));
    for (const button of bar.querySelectorAll("button")) {
      const to = beside(i, +button.dataset.by);
      button.disabled = to < 0 || to > last;
    }
    for (const each of story.querySelectorAll("li[data-step], .event")) {
      each.classList.toggle("on", +each.dataset.step === i);
      each.classList.toggle("later", +each.dataset.step > i);
    }
    for (const each of story.querySelectorAll(".message")) {
      each.classList.toggle("on", +each.dataset.from === i || +each.dataset.to === i);
      each.classList.toggle("later", +each.dataset.from > i);
    }
    side.replaceChildren(
      make("p", "says", step.says),
      ...(step.error ? [make("p", "false", step.error)] : []),
      make("h3", "", i ? "state and changes" : "initial state"),
      ...tables(run, states[Math.max(0, i - 1)], states[i]),
      ...(never.length ? [make("p", "never", "always empty: " + never.join(", "))] : []),
      ...truths(run, i),
      ...(step.ran.length ? [make("h3", "", "executed lines"), ...source(run, step)] : []));
    if (link) story.querySelector("li.on").scrollIntoView({block: "nearest"});
    if (link) history.replaceState(null, "", `#${encodeURIComponent(name)}/${i}`);
  };
  slider.addEventListener("input", () => show(+slider.value));
  bar.addEventListener("click", e => e.target.dataset.by && show(beside(+slider.value, +e.target.dataset.by)));
  story.addEventListener("click", e => {
    const row = e.target.closest("li[data-step], .along i");
    if (row) show(+row.dataset.step);
  });
  bar.hidden = slider.hidden = false;
  shown.push({story, step: by => show(beside(+slider.value, by))});
  const [id, at] = decodeURIComponent(location.hash.slice(1)).split("/");
  const isLinked = id === name && at;
  show(isLinked ? +at : last, false);
  if (isLinked) {
    const closed = article.closest("details");
    if (closed) closed.open = true;
    article.scrollIntoView();
  }
}

addEventListener("keydown", e => {
  const by = {ArrowLeft: -1, ArrowRight: 1}[e.key] || (e.target.type === "range" && {ArrowUp: -1, ArrowDown: 1}[e.key]);
  if (!by || e.altKey || e.ctrlKey || e.metaKey || e.shiftKey || e.target.closest?.("summary, pre")) return;
  const middle = innerHeight / 2, isOpen = ({story}) => story.checkVisibility();
  const one = shown.find(({story}) => story.contains(e.target))
    || shown.filter(isOpen).find(({story}) => story.getBoundingClientRect().bottom > middle);
  if (!one) return;
  one.step(by);
  e.preventDefault();
});
addEventListener("beforeprint", () => { for (const each of document.querySelectorAll("details")) each.open = true; });
