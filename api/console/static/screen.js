// The instance's screen. noVNC only reports a guest's clipboard in an event, which nothing here listens to.

import { element, keepConnected } from "./stream.js";
import RFB from "./vendor/novnc/core/rfb.js";

const controlKeys = { ControlLeft: 0xffe3, ControlRight: 0xffe4 }; // their X11 keysyms

const display = element("display");
const ctrlAltDel = element("ctrl-alt-del");

/** @type {InstanceType<typeof RFB> | undefined} */
let rfb;

ctrlAltDel.addEventListener("click", () => {
  rfb?.sendCtrlAltDel();
  rfb?.focus();
});

void keepConnected({
  attach(socket) {
    rfb = new RFB(display, socket, { shared: true });
    rfb.scaleViewport = true;
    rfb.background = "none";
    rfb.addEventListener("connect", () => ctrlAltDel.removeAttribute("disabled"));
    rfb.addEventListener("disconnect", () => ctrlAltDel.setAttribute("disabled", ""));
    const attributes = { "tabindex": "0", "role": "application", "aria-label": "The instance's screen",
      "aria-describedby": "stream-help" };
    for (const [name, value] of Object.entries(attributes)) display.querySelector("canvas")?.setAttribute(name, value);
  },
  focus: () => rfb?.focus({ preventScroll: true }),
  leave() { // the key is released outside the canvas, where noVNC does not see it
    for (const [code, keysym] of Object.entries(controlKeys)) rfb?.sendKey(keysym, code, false);
  },
});
