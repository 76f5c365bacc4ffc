// Explains why an upload has failed.

/** @param {XMLHttpRequest} request one that has failed */
export function reason(request) {
  if (request.status === 0) return "the upload was cancelled, or the connection broke.";
  if (request.getResponseHeader("Content-Type")?.startsWith("text/plain")) return request.responseText;
  if (new URL(request.responseURL).pathname === "/login") return "your session has ended. Log in again in another tab.";
  return `the server answered with status ${request.status}.`;
}
