// Copies a template's file into the form's text area, because the console takes no multipart forms.

const maxBytes = 51200; // the API's limit on TemplateBody

const input = /** @type {HTMLInputElement} */ (document.getElementById("field-TemplateFile"));
const text = /** @type {HTMLTextAreaElement} */ (document.getElementById("field-TemplateBody"));
const url = /** @type {HTMLInputElement} */ (document.getElementById("field-TemplateURL"));
const problem = Object.assign(document.createElement("p"), { className: "error", role: "alert" });

/** @param {string} reason */
function refuse(reason) {
  input.value = "";
  problem.textContent = reason;
  document.getElementById("about-TemplateFile")?.prepend(problem);
}

input.removeAttribute("name"); // the server takes a posted name for a file that was not read
input.addEventListener("change", async () => {
  const file = input.files?.[0];
  problem.remove();
  if (!file) return;
  if (file.size > maxBytes) {
    refuse(`${file.name} is larger than 51,200 bytes. Upload it to a bucket, and enter its address as Template URL.`);
    return;
  }
  try {
    text.value = new TextDecoder("utf-8", { fatal: true }).decode(await file.arrayBuffer());
    url.value = "";
  } catch {
    refuse(`${file.name} cannot be read as text in UTF-8.`);
  }
});
