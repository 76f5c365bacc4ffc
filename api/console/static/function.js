// Shows that a function's test call is running, and keeps its event while the user edits the code.

const form = /** @type {HTMLFormElement} */ (document.getElementById("form"));
const button = /** @type {HTMLButtonElement} */ (document.getElementById("submit-form"));
const field = /** @type {HTMLTextAreaElement} */ (document.getElementById("field-test-event"));
const notice = /** @type {HTMLElement} */ (document.getElementById("calling"));
const key = `event of ${notice.dataset.function}`;
const allowed = !button.disabled;

/** @param {boolean} running */
function show(running) {
  button.disabled = running || !allowed;
  notice.className = running ? "notice busy" : "";
  notice.textContent = running ? "Calling… A first call starts a virtual machine, which can take up to a minute." : "";
  for (const earlier of document.querySelectorAll("main > :is(.notice, .code), #form > [role=alert]")) {
    earlier.toggleAttribute("hidden", running);
  }
}

form.addEventListener("submit", () => {
  show(true);
  sessionStorage.setItem(key, field.value);
});
addEventListener("pageshow", () => show(false)); // Back can restore the page as it was left

field.value = sessionStorage.getItem(key) ?? field.value;
