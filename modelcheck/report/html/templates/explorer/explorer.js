// The explorer.  Follows `trace.js`.  A trace is a list of step keys, the first of which is the
// initial state.  The URL has the trace; the server renders the fragments and escapes their text.
const byId = id => document.getElementById(id);
const token = new URLSearchParams(location.search).get("token");
const RANDOM_WALK_STEPS = 10, BUSY_DELAY_MS = 400, MARKS_DELAY_MS = 120, RECONNECT_DELAY_MS = 2000;

// What is on the screen: the trace, the selected step, and the mounted diagram.  `violation` is the
// server's text for the temporal claim that the trace violates, and for its loop.
let shown = {trace: [], violation: "", at: -1}, diagram = null, version = null, isSearching = false;
// The actions that the user has left out, until the spec is saved.
let skip = [];
const selectedPrefix = () => shown.trace.slice(0, shown.at + 1);
const stepCount = n => `${n} step${n === 1 ? "" : "s"}`;
const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));
const keyOf = button => JSON.parse(button.dataset.key);
const stepButtons = () => [...document.querySelectorAll(".step")];

// --- The URL

const encodeKey = key => encodeURIComponent(key).replaceAll("%2C", ",").replaceAll("%20", "+");
const fragmentOf = ({trace, violation}) => `#${trace.map(encodeKey).join("/")}${violation ? `?${encodeKey(violation)}` : ""}`;

function traceInUrl() {
  const decode = part => {
    try { return decodeURIComponent(part.replaceAll("+", " ")); } catch { return part; }
  };
  const [steps, violation = ""] = location.hash.slice(1).split("?");
  return {trace: steps.split("/").filter(Boolean).map(decode), violation: decode(violation)};
}

// --- Messages

function button(label, onClick) {
  const node = element("button", "", label);
  node.type = "button";
  node.addEventListener("click", onClick);
  return node;
}

const notify = (...parts) => byId("notice").replaceChildren(...parts);

const ERROR_TITLES = {
  spec: "The spec has an error. Fix it and save, and this page continues.",
  step: "The spec's code failed, so the trace is unchanged.",
  request: "That did not work.",
  server: "The server has ended. Run mc explore again; the trace is in this URL, after the #.",
};

class RequestError extends Error {
  constructor(kind, text = "", actions = []) {
    super(text);
    this.kind = kind;
    this.actions = actions.filter(each => !skip.includes(each));
  }
}

// If an action did not end, offer to `retry` without it.
function showError(error, retry) {
  if (error && !(error instanceof RequestError)) throw error;
  const text = error?.message ? [element("pre", "", error.message)] : [];
  if (retry && error.actions.length) text.push(button(`Go on without ${error.actions.join(", ")}`, () => {
    skip = [...skip, ...error.actions];
    enqueue(retry);
  }));
  byId("error").replaceChildren(...(error ? [element("strong", "", ERROR_TITLES[error.kind]), ...text] : []));
  document.body.classList.toggle("is-stale", ["spec", "server"].includes(error?.kind));
}

// --- Requests

async function post(path, body = {}) {
  let response, text;
  try {
    const headers = {"Content-Type": "application/json", "X-Token": token};
    response = await fetch(path, {method: "POST", headers, body: JSON.stringify(body)});
    text = await response.text();
  } catch {
    throw new RequestError("server");
  }
  if (!response.ok) throw new RequestError(response.status === 403 ? "server" : "request", text);
  const answer = JSON.parse(text);
  version ??= answer.version;
  if (answer.error) throw new RequestError(answer.kind, answer.error, answer.actions);
  return answer;
}

// Tasks run one at a time, so that each starts from the result of the one before.
let queue = Promise.resolve(), pending = 0;
function enqueue(task) {
  const main = document.querySelector("main");
  main.ariaBusy = String(++pending > 0);
  queue = queue.then(async () => {
    const timer = setTimeout(() => document.body.classList.add("is-busy"), BUSY_DELAY_MS);
    try { await task(); } catch (error) { showError(error, task); } finally {
      clearTimeout(timer);
      document.body.classList.remove("is-busy");
      main.ariaBusy = String(--pending > 0);
    }
  }).catch(reportError);
}

// --- The view

const isOpen = new Map();

// Replace the fragments, keeping the focus, the scroll positions and the user's choices.
function swap(fragments) {
  const active = document.activeElement, index = stepButtons().indexOf(active);
  const selector = active.id ? `#${active.id}` : [".chart input", ".side", "[data-by='1']", "[data-by='-1']", ".disabled summary"].find(each => active.matches(each));
  const scrolled = [".history", ".details"].map(each => [each, document.querySelector(each)?.scrollTop]);
  const target = byId("target").value;
  const foldable = () => document.querySelectorAll("details[data-name]");
  for (const each of foldable()) isOpen.set(each.dataset.name, each.open);
  for (const [id, html] of Object.entries(fragments)) byId(id).innerHTML = html;
  for (const each of foldable()) each.open = isOpen.get(each.dataset.name) ?? each.open;
  byId("target").value = target;
  if (byId("target").selectedIndex < 0) byId("target").value = "";
  if ("trace" in fragments) {
    const frame = document.querySelector(".body");
    diagram = frame && mountTrace(frame, {selected: shown.at, canGrow: true, onSelect: () => enqueue(showSelected)});
    for (const [each, top] of scrolled) document.querySelector(each)?.scrollTo(0, top ?? 0);
    revealSelectedStep();
  }
  if (active.isConnected) return;
  const buttons = stepButtons();
  const successor = index < 0 ? selector && document.querySelector(`${selector}:not(:disabled)`)
    : document.querySelector(".is-next") ?? buttons[Math.min(index, buttons.length - 1)];
  (successor || buttons[0] || byId("next-heading")).focus({preventScroll: !isKeyboardInUse});
}

// Scroll only the trace's column: on a narrow screen the list of steps must stay in view.
function revealSelectedStep() {
  const column = document.querySelector(".history"), row = column?.querySelector("li.on");
  if (!row) return;
  const outer = column.getBoundingClientRect(), inner = row.getBoundingClientRect(), margin = 60;
  column.scrollTop += Math.max(0, inner.bottom + margin - outer.bottom) + Math.min(0, inner.top - margin - outer.top);
}

// Show the longest possible prefix of `trace`, with step `at` selected (by default the last).
async function show({trace, violation = ""}, {at = null, page = 0, withTrace = true} = {}) {
  const answer = await post("view", {trace, violation, skip, at, page, query: byId("filter").value, with_trace: withTrace});
  const last = answer.trace.length - 1;
  shown = {trace: answer.trace, violation: answer.violation ?? "", at: Math.min(at ?? last, last)};
  showError(null);
  swap(answer.fragments);
  if (skip.length) byId("status").append(element("p", "card", `Left out until you save the spec: ${skip.join(", ")}`));
  byId("undo").ariaDisabled = byId("restart").ariaDisabled = String(last < +isInitialStateUnique());
  byId("save").ariaDisabled = String(last < 0);
  const parts = [".bar h2", ".card.bad p", ".card.good p", "#count"].map(each => document.querySelector(each)?.textContent);
  byId("announcement").textContent = parts.filter(Boolean).join(". ");
  showMarks();
  return answer;
}

const isInitialStateUnique = () => shown.trace[0] === "init";

// Move to a trace, as a new entry in the browser's history.
async function visit(destination, ...notice) {
  await show(destination);
  notify(...notice);
  document.querySelector(".next").scrollTo(0, 0);
  if (fragmentOf(shown) !== location.hash) history.pushState(null, "", fragmentOf(shown));
  else history.replaceState(null, "");
}

// The URL keeps any steps that are impossible for now, so that a later save can bring them back.
async function showUrl(lead = "") {
  const {trace, violation} = traceInUrl(), answer = await show({trace, violation}, {at: history.state?.at});
  const kept = Math.max(0, answer.trace.length - 1);
  if (answer.dropped) notify(`${lead} Kept ${kept} of ${stepCount(trace.length - 1)}: ${answer.dropped}`.trim());
  else if (violation && !shown.violation) notify(`${lead} The steps are possible, but are no longer a counterexample.`.trim());
  else if (lead) notify(kept ? `${lead} The whole trace is still possible.` : lead);
  else notify();
}

async function showSelected() {
  if (!diagram || diagram.selected === shown.at) return;
  await show(shown, {at: diagram.selected, withTrace: false});
  history.replaceState({at: shown.at === shown.trace.length - 1 ? null : shown.at}, "");
}

const showPage = page => show(shown, {at: shown.at < 0 ? null : shown.at, page, withTrace: false});

// --- Marks

const MARK_SYMBOLS = {unavoidable: "⚠", violated: "✗"};

// Marks need a search, so they arrive after the view, and only the latest request counts.
let markRequests = 0;
async function showMarks() {
  const request = ++markRequests, buttons = stepButtons(), {trace, at} = shown;
  await sleep(MARKS_DELAY_MS);  // no search for the states that the user only passes through
  if (request !== markRequests) return;
  const answer = skip.length ? null : await post("marks", {trace, at: at < 0 ? null : at, steps: buttons.map(keyOf)}).catch(() => null);
  if (request !== markRequests) return;
  markSteps(buttons, answer?.steps ?? {}, answer?.trace?.[at]);
  markTrace(answer?.trace ?? []);
}

// Mark the steps that make the `current` outlook worse, and explain the marks below the list.
function markSteps(buttons, marks, current) {
  const legend = new Set(current?.outlook === "unavoidable" ? [`In this state, ${current.text}.`] : []);
  let undecided = 0;
  for (const each of buttons) {
    const {outlook = "unknown", text} = marks[keyOf(each)] ?? {}, symbol = MARK_SYMBOLS[outlook];
    if (outlook === "unknown") undecided++;
    if (!symbol || text === current?.text) continue;
    const badge = element("span", "outlook", symbol, element("span", "who", ` ${text}`));
    badge.title = text;
    each.append(" ", badge);
    legend.add(`${symbol} after a marked step, ${text}.`);
  }
  const which = undecided === buttons.length ? "these steps" : `${undecided} of these steps`;
  byId("marks").replaceChildren(
    ...[...legend].map(each => element("p", "false", each)),
    ...(undecided ? [element("p", "", `Not known: whether a violation is unavoidable after ${which}.`)] : []));
  byId("marks").dataset.done = "";
}

function markTrace(marks) {
  const first = marks.findIndex(each => each.outlook in MARK_SYMBOLS);
  if (first < 0) return;
  document.querySelectorAll(".chart li").forEach((row, i) => {
    if (i < first || !row.classList.replace("holds", i === first ? "turn" : "lost") || i > first) return;
    const label = element("strong", "", "point of no return");
    label.title = `After this step, ${marks[i].text}.`;
    row.querySelector(".call").after(label);
  });
}

// --- Commands

function take(key) {
  const {trace, at} = shown;  // as the user saw it, even if a request is pending
  enqueue(async () => {
    if (trace[at + 1] !== key || trace !== shown.trace) return visit({trace: [...trace.slice(0, at + 1), key]});
    diagram.show(at + 1);
    revealSelectedStep();
    await showSelected();
  });
}

const takeRandom = count => enqueue(async () => {
  const from = selectedPrefix(), seed = Math.floor(Math.random() * 2 ** 31);
  const {trace} = await post("random", {trace: from, count, seed, skip});
  if (trace.length > from.length) await visit({trace});
  else notify("No step is enabled.");
});

// A search does not hold up the queue: the user can go on stepping, or cancel it.
async function search() {
  if (isSearching) return post("cancel").catch(showError);
  const toggle = is => { isSearching = is; byId("search").textContent = is ? "Cancel" : "Go"; };
  toggle(true);
  await queue;
  const from = selectedPrefix(), before = fragmentOf(shown);
  notify(`Searching for ${byId("target").selectedOptions[0]?.text ?? "a violation"} from step ${Math.max(0, shown.at)}…`);
  try {
    const {trace, violation, message: result, cancelled} = await post("search", {trace: from, target: byId("target").value});
    const message = from.length > 1 ? `From step ${from.length - 1}: ${result}` : result;
    const go = () => enqueue(() => visit({trace, violation}, message));
    if (cancelled) notify("The search was cancelled.");
    else if (!trace) notify(message);
    else if (fragmentOf(shown) === before) go();
    else notify(message, button("Show the trace", go));
  } catch (error) {
    notify();
    showError(error);
  } finally {
    toggle(false);
  }
}

const load = file => enqueue(async () => {
  const {traces} = await post("load", {text: await file.text()});
  const open = ({name, trace, violation, dropped}) => visit(
    {trace, violation},
    `Loaded ${name} from ${file.name}: ${stepCount(Math.max(0, trace.length - 1))}. ${dropped || ""}`,
    ...(traces.length > 1 ? [" Also in this file:"] : []),
    ...traces.filter(each => each.trace !== trace).map(each => button(each.name, () => enqueue(() => open(each)))));
  await open(traces[0]);
});

const save = () => enqueue(async () => {
  const {name, text} = await post("save", {trace: shown.trace, violation: shown.violation, skip});
  const link = element("a");
  link.href = URL.createObjectURL(new Blob([text], {type: "application/json"}));
  link.download = name;
  link.click();
  URL.revokeObjectURL(link.href);
  notify(`Saved ${stepCount(shown.trace.length - 1)} as ${name}, which Load and mc replay can read.`);
});

const COMMANDS = {
  undo: () => enqueue(() => visit({trace: shown.trace.slice(0, -1)})),
  random: () => takeRandom(1),
  walk: () => takeRandom(RANDOM_WALK_STEPS),
  restart: () => enqueue(() => visit({trace: []})),
  load: () => byId("file").click(),
  search,
  save,
};

// --- Events

let isKeyboardInUse = false;
addEventListener("pointerdown", () => { isKeyboardInUse = false; });

addEventListener("click", e => {
  const clicked = e.target.closest("button");
  if (!clicked || (clicked.ariaDisabled === "true" && !pending)) return;
  if (clicked.dataset.key) take(keyOf(clicked));
  else if (clicked.dataset.page) enqueue(() => showPage(+clicked.dataset.page));
  else COMMANDS[clicked.id]?.();
});

byId("file").addEventListener("change", ({target}) => {
  if (target.files.length) load(target.files[0]);
  target.value = "";
});

let filtered = "";
byId("filter").addEventListener("input", ({target}) => enqueue(async () => {
  if (target.value === filtered) return;  // an earlier task has seen this text already
  filtered = target.value;
  await showPage(0);
}));

addEventListener("keydown", e => {
  isKeyboardInUse = true;
  if (e.altKey || e.ctrlKey || e.metaKey || e.target.matches("select")) return;
  const focusStep = by => () => {
    const buttons = stepButtons(), index = buttons.indexOf(e.target);
    (index + by < 0 ? byId("filter") : buttons[index + by])?.focus();
  };
  const select = by => () => enqueue(() => diagram?.step(by));
  const isOnSlider = e.target.type === "range", isInState = e.target.closest(".details, .history");
  const keys = e.target === byId("filter") ? {
    ArrowDown: () => enqueue(focusStep(1)),
    Enter: () => enqueue(focusStep(1)),
  } : {
    u: COMMANDS.undo,
    r: COMMANDS.random,
    "/": () => byId("filter").select(),
    ArrowLeft: select(-1),
    ArrowRight: select(1),
    ArrowUp: isOnSlider ? select(-1) : !isInState && focusStep(-1),
    ArrowDown: isOnSlider ? select(1) : !isInState && focusStep(1),
  };
  const handler = keys[e.key] || keys[e.key.toLowerCase()];
  if (!handler) return;
  e.preventDefault();
  handler();
});

addEventListener("popstate", () => enqueue(showUrl));

// Long polling: the server answers when the spec has been saved.
async function watch() {
  for (let wasConnected = true; ;) {
    try {
      const answer = await post("wait", {version});
      if (answer.version !== version || !wasConnected) {
        enqueue(() => { skip = []; notify(); });
        enqueue(() => showUrl("Reloaded the spec."));
      }
      [version, wasConnected] = [answer.version, true];
    } catch (error) {
      showError(error);
      wasConnected = false;
      await sleep(RECONNECT_DELAY_MS);
    }
  }
}

enqueue(async () => {
  if (!location.hash) {
    const start = await post("start");
    if (start.trace.length) history.replaceState(null, "", fragmentOf(start));
  }
  await showUrl();
});
queue.then(watch);
