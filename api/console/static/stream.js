// Keeps a page connected to an instance's serial port or screen. Package stream describes the protocol.

/**
 * @typedef {object} TicketResponse
 * @property {string} [ticket]
 * @property {string} [history] the serial port's recent output, in base64
 * @property {string} [message] why there is no ticket
 * @property {boolean} [retry]
 */

/**
 * What shows a stream.
 * @typedef {object} Viewer
 * @property {(history: string) => Promise<void>} [prepare] runs before each connection
 * @property {(socket: WebSocket) => void} attach takes over a socket whose stream starts now
 * @property {() => void} focus
 * @property {() => void} [leave] runs when the user moves the focus away with Ctrl+]
 */

/**
 * Why there is no connection.
 * @typedef {{message: string, retry: boolean, connectedMS?: number}} Ending
 */

const closeFinal = 4000;
const firstDelayMS = 250;
const maxDelayMS = 2000;
const attemptsWhileHidden = 30; // each attempt is an API call in the audit trail

/** @param {string} id */
export function element(id) {
  const found = document.getElementById(id);
  if (!found) throw new Error(`the page has no #${id}`);
  return found;
}

const root = element("stream");
const reconnect = element("reconnect");

/**
 * @param {"waiting" | "connected" | "ended"} state
 * @param {string} text
 */
function showStatus(state, text) {
  const status = element("stream-status");
  root.dataset.state = state;
  if (status.textContent !== text) status.textContent = text; // a screen reader would repeat it
  reconnect.hidden = state !== "ended";
}

/** @returns {Promise<TicketResponse>} */
async function requestTicket() {
  try {
    const response = await fetch(`${root.dataset.url}/ticket`, { method: "POST" });
    if (response.redirected) return { message: "Your session has ended. Reload the page to log in." };
    if (response.ok) return /** @type {TicketResponse} */ (await response.json());
    if (response.status < 500) return { message: "The request was refused. Reload the page." };
  } catch {
    // The front end may be restarting.
  }
  return { message: "Cannot reach the server. Trying again…", retry: true };
}

/**
 * Connects once, and resolves when that has failed or the stream has ended.
 * @param {Viewer} viewer
 * @returns {Promise<Ending>}
 */
async function connect(viewer) {
  const { ticket, history = "", message = "", retry = false } = await requestTicket();
  if (!ticket) return { message, retry };
  await viewer.prepare?.(history);

  const socket = new WebSocket(`${location.origin.replace(/^http/, "ws")}${root.dataset.url}/socket`);
  socket.binaryType = "arraybuffer";
  let since = Infinity;
  socket.addEventListener("open", () => socket.send(ticket));
  socket.addEventListener("message", () => { // "ready"
    since = performance.now();
    const unfocused = document.activeElement === document.body || root.contains(document.activeElement);
    viewer.attach(socket);
    showStatus("connected", "Connected");
    if (unfocused && document.activeElement?.id !== "stream-help") viewer.focus();
  }, { once: true });
  return new Promise((resolve) => {
    socket.addEventListener("close", ({ code, reason }) => {
      const text = reason || "The connection was lost.";
      const final = code === closeFinal;
      const connectedMS = performance.now() - since;
      resolve({ message: final ? text : `${text} Reconnecting…`, retry: !final, connectedMS });
    });
  });
}

/**
 * @param {EventTarget} target
 * @param {string} name
 */
function nextEvent(target, name) {
  return new Promise((resolve) => { target.addEventListener(name, resolve, { once: true }); });
}

/**
 * Connects, and reconnects for as long as the page is open.
 * @param {Viewer} viewer
 */
export async function keepConnected(viewer) {
  element("display").addEventListener("keydown", (event) => {
    if (!event.ctrlKey || event.altKey || event.key !== "]" && event.code !== "BracketRight") return;
    event.preventDefault();
    event.stopPropagation();
    viewer.leave?.();
    element("stream-help").focus();
  }, { capture: true });

  for (let attempts = 0; ; attempts++) {
    const { message, retry, connectedMS = 0 } = await connect(viewer);
    showStatus(retry ? "waiting" : "ended", message);
    if (!retry || connectedMS > maxDelayMS) attempts = 0;
    if (!retry) {
      await nextEvent(reconnect, "click");
      showStatus("waiting", "Connecting…");
    } else if (document.hidden && attempts > attemptsWhileHidden) {
      await nextEvent(document, "visibilitychange");
    } else {
      await new Promise((resolve) => { setTimeout(resolve, Math.min(firstDelayMS * 2 ** attempts, maxDelayMS)); });
    }
  }
}
