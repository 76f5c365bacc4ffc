// Behaviour that all pages share. They work without it, but do not update themselves.

/**
 * The part of htmx's request context that is used here.
 * @typedef {object} Context
 * @property {HTMLElement} sourceElement
 * @property {{action: string, headers: Record<string, string>}} request
 * @property {{status: number}} response
 */

/**
 * @param {string} name an event of htmx
 * @param {(context: Context, event: Event) => void} handle
 */
function onHtmx(name, handle) {
  document.addEventListener(`htmx:${name}`, (event) => {
    handle(/** @type {CustomEvent<{ctx: Context}>} */ (event).detail.ctx, event);
  });
}

/** @param {string} text what a screen reader should say */
function announce(text) {
  document.getElementById("announcement")?.replaceChildren(text);
}

let failures = 0;

/**
 * Warns from the second failed request on, because leaving a page may cancel one.
 * @param {boolean} failed
 */
function showOffline(failed) {
  failures = failed ? failures + 1 : 0;
  document.getElementById("offline")?.toggleAttribute("hidden", failures < 2);
}

/** @returns {NodeListOf<HTMLInputElement>} */
function rowBoxes() {
  return document.querySelectorAll("input[form=bulk]");
}

/** Enables the bulk actions while rows are selected. */
function showSelection() {
  const boxes = [...rowBoxes()];
  const selected = boxes.filter((box) => box.checked).length;
  for (const button of document.querySelectorAll("#bulk button[formaction]")) {
    button.toggleAttribute("disabled", selected === 0);
  }
  const all = document.querySelector("[data-select-all]");
  if (all instanceof HTMLInputElement) {
    all.checked = selected > 0 && selected === boxes.length;
    all.indeterminate = selected > 0 && selected < boxes.length;
  }
}

/** Completes a page that has been loaded or updated. */
async function enhance() {
  showSelection();
  if (document.querySelector("[data-chart]")) {
    (await import("./chart.js")).drawCharts();
  }
}

/**
 * @param {HTMLElement} button
 * @param {Element} code
 */
async function copy(button, code) {
  getSelection()?.selectAllChildren(code);
  if (!navigator.clipboard) { // it exists only on HTTPS and on loopback
    announce("Selected. Press Ctrl+C to copy.");
    return;
  }
  await navigator.clipboard.writeText(code.textContent ?? "");
  announce("Copied.");
  button.textContent = "Copied";
  setTimeout(() => { button.textContent = "Copy"; }, 2000);
}

/**
 * @param {string} filename
 * @param {Element} code
 */
function save(filename, code) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([code.textContent ?? ""], { type: "application/octet-stream" }));
  link.download = filename;
  link.click();
  URL.revokeObjectURL(link.href);
}

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof HTMLElement)) return;
  const code = target.closest("figure")?.querySelector("code");
  if (code && target.dataset.save) save(target.dataset.save, code);
  if (code && "copy" in target.dataset) void copy(target, code);
});

document.addEventListener("change", ({ target }) => {
  if (target instanceof HTMLInputElement && "selectAll" in target.dataset) {
    for (const box of rowBoxes()) box.checked = target.checked;
  }
  showSelection();
});

// A second submission would repeat the action, and its answer would replace a secret that is shown only once.
const resubmitAfterMS = 30000; // the user may have stopped the first one
let submitted = -Infinity;
addEventListener("pageshow", () => { submitted = -Infinity; });
document.addEventListener("submit", (event) => {
  const form = /** @type {Element} */ (event.target);
  const method = event.submitter?.getAttribute("formmethod") ?? form.getAttribute("method");
  if (event.defaultPrevented || method !== "post") return;
  if (performance.now() - submitted < resubmitAfterMS) event.preventDefault();
  else submitted = performance.now();
});

// The answer for a dynamic form's earlier values would overwrite the newer ones.
document.addEventListener("input", ({ target }) => {
  if (target instanceof Element) target.closest("#form")?.dispatchEvent(new Event("htmx:abort"));
}, { capture: true });

/** Shows the choices that the server has made. An update reuses options by position, also the chosen one. */
function syncChoices() {
  for (const select of document.querySelectorAll("select")) {
    select.selectedIndex = Math.max([...select.options].findIndex((option) => option.defaultSelected), 0);
  }
}

onHtmx("before:response", ({ sourceElement, response }, event) => {
  if (sourceElement.id === "form" && response.status >= 400) event.preventDefault(); // keep what was entered
});
onHtmx("before:request", ({ sourceElement, request }, event) => {
  const rendered = sourceElement.dataset.rendered;
  if (rendered && document.hidden) event.preventDefault();
  if (rendered) request.headers["Console-Rendered"] = rendered;
  if (sourceElement.id === "search") history.replaceState(null, "", request.action);
});
onHtmx("after:request", ({ response }) => showOffline(response.status >= 500));
onHtmx("error", () => showOffline(true));
onHtmx("after:swap", ({ sourceElement }) => {
  if (sourceElement.id === "search") announce(document.querySelector(".pager span, .empty")?.textContent ?? "");
  if (sourceElement.id === "form") syncChoices();
  void enhance();
});

void enhance();
