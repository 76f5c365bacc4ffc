// Runs a Node.js handler against Lambda's Runtime API. It must work on Node.js 18 and later.
"use strict";

const fs = require("node:fs");
const net = require("node:net");
const path = require("node:path");
const { pathToFileURL } = require("node:url");
const { format } = require("node:util");

/** @typedef {{headers: Record<string, string>, body: string}} Answer */
/** @typedef {(error?: unknown, result?: unknown) => void} Callback */
/** @typedef {(event: unknown, context: object, callback?: Callback) => any} Handler */

const innerNewline = "\x1e"; // keeps the lines of a message in one log event
const hasCallbacks = parseInt(process.versions.node) < 24;
const env = process.env;

/** @type {string | undefined} */
let requestId;

/** @type {(() => void) | undefined} What to do when the handler has left nothing to wait for. */
let onIdle;

/** A client of the Runtime API. node:http would cost more than all the rest of a call. */
class Connection {
  /** @type {Buffer[]} */
  #chunks = [];
  #size = 0;
  #needed = 0;
  /** @type {((answer: Answer) => void) | undefined} */
  #resolve;
  #socket;

  constructor() {
    const [host, port] = String(env.AWS_LAMBDA_RUNTIME_API).split(":");
    this.#socket = net.connect({ host, port: Number(port), noDelay: true });
    this.#socket.on("data", (chunk) => this.#receive(/** @type {Buffer} */ (chunk)));
    this.#socket.on("error", () => process.exit(1)).on("close", () => process.exit(1));
  }

  get busy() {
    return this.#resolve !== undefined;
  }

  /**
   * @param {string} method
   * @param {string} target
   * @returns {Promise<Answer>}
   */
  request(method, target, body = "") {
    this.#socket.ref().write(`${method} /2018-06-01/runtime/${target} HTTP/1.1\r\nHost: lambda\r\n` +
      `Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
    return new Promise((resolve) => (this.#resolve = resolve));
  }

  /** @param {Buffer} chunk */
  #receive(chunk) {
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    if (this.#size < this.#needed) return;
    const data = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks);
    const end = data.indexOf("\r\n\r\n");
    if (end < 0) return;
    const [status, ...lines] = data.toString("utf8", 0, end).split("\r\n");
    if (!status?.startsWith("HTTP/1.1 2")) process.exit(1);
    /** @type {Record<string, string>} */
    const headers = {};
    for (const line of lines) {
      const colon = line.indexOf(":");
      headers[line.slice(0, colon)] = line.slice(colon + 2);
    }
    this.#needed = end + 4 + Number(headers["Content-Length"]);
    if (this.#size < this.#needed) return;
    const resolve = this.#resolve;
    this.#chunks = [];
    this.#size = this.#needed = 0;
    this.#resolve = undefined;
    this.#socket.unref(); // so that the event loop can become empty
    resolve?.({ headers, body: data.toString("utf8", end + 4) });
  }
}

/**
 * @param {string} level
 * @param {unknown[]} args
 */
function log(level, ...args) {
  const timestamp = new Date().toISOString();
  const line = env.AWS_LAMBDA_LOG_FORMAT === "JSON"
    ? jsonRecord({ timestamp, level, requestId }, args)
    : `${timestamp}\t${requestId}\t${level}\t${format(...args).replaceAll("\n", innerNewline)}`;
  let data = Buffer.from(line + "\n");
  while (data.length > 0) {
    try {
      data = data.subarray(fs.writeSync(1, data));
    } catch (error) { // using process.stdout can make the pipe non-blocking
      if (/** @type {NodeJS.ErrnoException} */ (error).code !== "EAGAIN") return;
    }
  }
}

/**
 * Keeps the structure of a single argument, as AWS does.
 * @param {object} fields
 * @param {unknown[]} args
 */
function jsonRecord(fields, args) {
  if (args.length === 1 && !(args[0] instanceof Error)) {
    try {
      return JSON.stringify({ ...fields, message: args[0] });
    } catch { /* it has a cycle or a BigInt, which format can show */ }
  }
  return JSON.stringify({ ...fields, message: format(...args) });
}

/**
 * @param {string} kind
 * @param {unknown} message
 */
function fault(kind, message) {
  return Object.assign(new Error(String(message)), { name: `Runtime.${kind}` });
}

/**
 * Logs an error, and returns its payload.
 * @param {string} title
 * @param {unknown} error
 */
function report(title, error) {
  const { trace, ...summary } = error instanceof Error
    ? { errorType: error.name, errorMessage: error.message, trace: String(error.stack).split("\n") }
    : { errorType: typeof error, errorMessage: format("%s", error), trace: [] };
  log("ERROR", "%s \t%j", title, { ...summary, stack: trace });
  return JSON.stringify({ ...summary, trace });
}

/** @param {string} base is a module's path without its extension. */
async function loadModule(base) {
  const file = ["", ".js", ".mjs", ".cjs"].map((extension) => base + extension)
    .find((name) => fs.statSync(name, { throwIfNoEntry: false })?.isFile());
  if (!file) { // perhaps a directory, or in a layer
    return require(fs.existsSync(base) ? base : path.relative(String(env.LAMBDA_TASK_ROOT), base));
  }
  try {
    if (!file.endsWith(".mjs")) return require(file);
  } catch (error) {
    const { code } = /** @type {NodeJS.ErrnoException} */ (error);
    if (code !== "ERR_REQUIRE_ESM" && code !== "ERR_REQUIRE_ASYNC_MODULE") throw error;
  }
  return import(pathToFileURL(file).href);
}

/**
 * @param {string} name
 * @returns {Promise<Handler>}
 */
async function loadHandler(name) {
  const [file, ...properties] = path.basename(name).split(".");
  if (!file || properties.length === 0) throw fault("MalformedHandlerName", "Bad handler");
  let value;
  try {
    value = await loadModule(path.resolve(String(env.LAMBDA_TASK_ROOT), path.dirname(name), file));
  } catch (error) {
    if (error instanceof SyntaxError) throw fault("UserCodeSyntaxError", error);
    const missing = /** @type {NodeJS.ErrnoException | undefined} */ (error)?.code?.endsWith?.("MODULE_NOT_FOUND");
    throw missing ? fault("ImportModuleError", error) : error;
  }
  for (const property of properties) value = value?.[property];
  if (!value) throw fault("HandlerNotFound", `${name} is undefined or not exported`);
  if (typeof value !== "function") throw fault("HandlerNotFound", `${name} is not a function`);
  if (!hasCallbacks && value.length > 2) {
    throw fault("CallbackHandlerDeprecated", "ERROR: AWS Lambda has removed support for callback-based function " +
      "handlers starting with Node.js 24. You need to modify this function to use a supported handler signature.");
  }
  return value;
}

/** @param {Record<string, string>} headers */
function newContext(headers) {
  const client = headers["Lambda-Runtime-Client-Context"];
  return {
    functionName: env.AWS_LAMBDA_FUNCTION_NAME,
    functionVersion: env.AWS_LAMBDA_FUNCTION_VERSION,
    memoryLimitInMB: env.AWS_LAMBDA_FUNCTION_MEMORY_SIZE,
    logGroupName: env.AWS_LAMBDA_LOG_GROUP_NAME,
    logStreamName: env.AWS_LAMBDA_LOG_STREAM_NAME,
    invokedFunctionArn: headers["Lambda-Runtime-Invoked-Function-Arn"],
    awsRequestId: requestId,
    clientContext: client && JSON.parse(client),
    getRemainingTimeInMillis: () => Math.max(Number(headers["Lambda-Runtime-Deadline-Ms"]) - Date.now(), 0),
  };
}

/**
 * Calls a handler of Node.js 22 or earlier, which may answer through a promise, its callback or its context.
 * @param {Handler} handler
 * @param {unknown} event
 * @param {object} fields
 * @returns {Promise<unknown>}
 */
function callWithCallback(handler, event, fields) {
  return new Promise((succeed, fail) => {
    /** @type {Callback} */
    const done = (error, result) => (error === undefined || error === null ? succeed(result) : fail(error));
    const context = { ...fields, callbackWaitsForEmptyEventLoop: true, succeed, fail, done };
    const id = requestId;
    onIdle = () => succeed(null);
    const returned = handler(event, context, (error, result) => {
      const waits = context.callbackWaitsForEmptyEventLoop && (error === undefined || error === null);
      if (waits && id === requestId) onIdle = () => succeed(result);
      else done(error, result);
    });
    if (typeof returned?.then === "function") returned.then(succeed, fail);
  });
}

/**
 * @param {Handler} handler
 * @param {Answer} call
 */
async function invoke(handler, { headers, body }) {
  const event = JSON.parse(body || "{}");
  const context = newContext(headers);
  const result = await (hasCallbacks ? callWithCallback(handler, event, context) : new Promise((resolve, reject) => {
    onIdle = () => reject(fault("NodeJsExit", "The handler returned a promise that was never settled."));
    Promise.resolve(handler(event, context)).then(resolve, reject);
  }));
  try {
    return JSON.stringify(result) ?? "null";
  } catch (error) {
    throw fault("MarshalError", `Unable to stringify response body: ${error}`);
  }
}

async function main() {
  const api = new Connection();
  let crashed = false;
  /**
   * @param {string} title
   * @param {unknown} error
   */
  const crash = async (title, error) => {
    const payload = report(title, error);
    if (crashed) return;
    crashed = true;
    if (!api.busy) await api.request("POST", requestId ? `invocation/${requestId}/error` : "init/error", payload);
    process.exit(128);
  };
  process.on("uncaughtException", (error) => crash("Uncaught Exception", error));
  process.on("unhandledRejection", (reason) =>
    crash("Unhandled Promise Rejection", fault("UnhandledPromiseRejection", reason)));
  process.on("beforeExit", () => onIdle && setImmediate(onIdle));
  for (const name of /** @type {const} */ (["trace", "debug", "info", "warn", "error"])) {
    console[name] = log.bind(null, name.toUpperCase());
  }
  console.log = console.info;

  if (env._HANDLER === undefined) Object.assign(env, JSON.parse((await api.request("GET", "environment")).body));
  let handler;
  try {
    handler = await loadHandler(String(env._HANDLER));
  } catch (error) {
    return crash("Uncaught Exception", error);
  }
  if (crashed) return;
  for (let call = await api.request("GET", "invocation/next"); ;) {
    requestId = call.headers["Lambda-Runtime-Aws-Request-Id"];
    const trace = call.headers["Lambda-Runtime-Trace-Id"];
    if (trace) env._X_AMZN_TRACE_ID = trace;
    else delete env._X_AMZN_TRACE_ID;
    const [verb, payload] = await invoke(handler, call).then(
      (result) => ["response", result], (error) => ["error", report("Invoke Error", error)]);
    onIdle = undefined;
    if (crashed) return;
    call = await api.request("POST", `invocation/${requestId}/${verb}?next`, payload);
  }
}

main();
