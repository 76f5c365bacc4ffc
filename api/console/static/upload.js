// Uploads files to a bucket, one request each. It uses XMLHttpRequest, because fetch reports no progress.

import { reason } from "./refusal.js";

const form = /** @type {HTMLFormElement} */ (document.getElementById("upload"));
const input = /** @type {HTMLInputElement} */ (document.getElementById("files"));
const list = /** @type {HTMLElement} */ (document.getElementById("uploads"));
const summary = /** @type {HTMLElement} */ (document.getElementById("upload-status"));

/**
 * Each file's state, as the class that colours it.
 * @typedef {"busy" | "good" | "warning" | "bad"} Tone
 */

/** @type {Promise<void>} files are sent one after the other */
let queue = Promise.resolve();

/**
 * @param {string} path below the bucket's
 * @param {File} file
 */
function address(path, file) {
  const key = `${form.dataset.prefix ?? ""}${file.name.replaceAll("%", "%25")}`; // the server decodes keys once more
  return `${form.dataset.bucket ?? ""}/${path}?key=${encodeURIComponent(key)}`;
}

/** @param {Tone} tone */
function count(tone) {
  return list.querySelectorAll(`li.${tone}`).length;
}

function showSummary() {
  const parts = [`Uploaded ${count("good")} of ${list.children.length}.`];
  if (count("warning") > 0) parts.push(`${count("warning")} would replace an existing object.`);
  if (count("bad") > 0) parts.push(`${count("bad")} failed.`);
  const text = parts.join(" ");
  if (summary.textContent !== text) summary.textContent = text;
}

class Upload {
  row = document.createElement("li");
  bar = document.createElement("progress");
  state = document.createElement("span");
  button = document.createElement("button");

  /** @param {File} file */
  constructor(file) {
    this.file = file;
    const name = document.createElement("strong");
    name.textContent = file.name;
    this.bar.setAttribute("aria-label", file.name);
    this.button.type = "button";
    this.row.append(name, this.bar, this.state, this.button);
    list.append(this.row);
  }

  /**
   * @param {Tone} tone
   * @param {string} text
   * @param {string} [label] of the button
   * @param {() => void} [press]
   */
  show(tone, text, label, press) {
    this.row.className = tone;
    this.state.textContent = text;
    this.button.hidden = !label;
    this.button.textContent = label ?? "";
    this.button.setAttribute("aria-label", `${label ?? ""} ${this.file.name}`);
    this.button.onclick = press ?? null;
    showSummary();
  }

  /** @param {boolean} replace */
  enqueue(replace) {
    this.bar.value = 0;
    if (this.file.size > Number(form.dataset.limit)) {
      this.show("bad", "Too large for the console. Use aws s3 cp.");
      return;
    }
    this.show("busy", "Waiting");
    queue = queue.then(async () => {
      if (!replace && await this.exists()) this.askToReplace();
      else await this.send(replace);
    });
  }

  /** It only saves sending the file in vain: the server refuses to replace an object unless it is told to. */
  async exists() {
    try {
      return await (await fetch(address("exists", this.file))).json() === true;
    } catch {
      return false;
    }
  }

  askToReplace() {
    this.bar.value = 0;
    this.show("warning", "Not uploaded: an object with this name exists.", "Replace", () => this.enqueue(true));
  }

  /**
   * @param {boolean} replace
   * @returns {Promise<void>}
   */
  send(replace) {
    const request = new XMLHttpRequest();
    request.open("PUT", address("content", this.file) + (replace ? "&replace" : ""));
    request.upload.onprogress = ({ loaded, total }) => { this.bar.value = total > 0 ? loaded / total : 0; };
    request.upload.onload = () => this.show("busy", "Storing"); // it is too late to cancel
    this.show("busy", "Uploading", "Cancel", () => request.abort());
    return new Promise((resolve) => {
      request.onloadend = () => {
        this.finish(request, replace);
        resolve();
      };
      request.send(this.file);
    });
  }

  /**
   * @param {XMLHttpRequest} request
   * @param {boolean} replace
   */
  finish(request, replace) {
    if (request.status === 201) {
      this.bar.value = 1;
      this.show("good", "Uploaded");
    } else if (request.status === 412) {
      this.askToReplace();
    } else {
      this.show("bad", `Failed: ${reason(request)}`, "Retry", () => this.enqueue(replace));
    }
  }
}

form.addEventListener("submit", (event) => {
  event.preventDefault();
  list.hidden = false;
  for (const file of input.files ?? []) new Upload(file).enqueue(false);
  form.reset();
});

addEventListener("beforeunload", (event) => {
  if (count("busy") > 0) event.preventDefault();
});

document.getElementById("start-upload")?.removeAttribute("disabled");
