// Uploads a disk image. It uses XMLHttpRequest, because fetch reports no progress.

import { reason } from "./refusal.js";

const form = /** @type {HTMLFormElement} */ (document.getElementById("form"));
const button = /** @type {HTMLButtonElement} */ (document.getElementById("submit-form"));
const bar = /** @type {HTMLProgressElement} */ (document.getElementById("sent"));
const summary = /** @type {HTMLElement} */ (document.getElementById("upload-status"));

/**
 * @param {"busy" | "good" | "bad"} tone
 * @param {string} text
 */
function show(tone, text) {
  button.disabled = tone === "busy";
  bar.hidden = tone !== "busy";
  summary.className = `notice ${tone}`;
  summary.textContent = text;
}

form.addEventListener("submit", (event) => {
  event.preventDefault();
  const fields = new FormData(form);
  const query = new URLSearchParams();
  for (const [name, value] of fields) {
    if (typeof value === "string") query.set(name, value);
  }
  const request = new XMLHttpRequest();
  request.open("PUT", `/images/upload?${query}`);
  request.upload.onprogress = ({ loaded, total }) => { bar.value = total > 0 ? loaded / total : 0; };
  request.onloadend = () => {
    if (request.status !== 202) {
      show("bad", `Failed: ${reason(request)}${request.status === 0 ? " The page Images may show the cause." : ""}`);
      return;
    }
    show("good", "Uploaded.");
    location.assign("/images");
  };
  bar.value = 0;
  show("busy", "Uploading. Keep this page open until the file has been sent.");
  request.send(fields.get("file"));
});

addEventListener("beforeunload", (event) => {
  if (button.disabled) event.preventDefault();
});
