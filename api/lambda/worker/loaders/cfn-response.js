// Answers CloudFormation for a custom resource, with the interface of AWS's module of this name.
"use strict";

exports.SUCCESS = "SUCCESS";
exports.FAILED = "FAILED";

/**
 * Sends the answer, and then ends the call if the runtime has context.done.
 * @param {{ResponseURL: string, StackId: string, RequestId: string, LogicalResourceId: string}} event
 * @param {{logStreamName: string, done?: () => void}} context
 * @param {string} status
 * @param {unknown} [data]
 * @param {string} [physicalResourceId]
 * @param {boolean} [noEcho]
 * @returns {Promise<void>}
 */
exports.send = (event, context, status, data, physicalResourceId, noEcho) => new Promise((resolve) => {
  const body = JSON.stringify({
    Status: status,
    Reason: `See the details in CloudWatch Log Stream: ${context.logStreamName}`,
    PhysicalResourceId: physicalResourceId || context.logStreamName,
    StackId: event.StackId,
    RequestId: event.RequestId,
    LogicalResourceId: event.LogicalResourceId,
    NoEcho: noEcho ?? false,
    Data: data,
  });
  /** @param {string} message */
  const finish = (message) => {
    console.log(message);
    context.done?.();
    resolve();
  };
  const client = event.ResponseURL.startsWith("http:") ? require("node:http") : require("node:https");
  const headers = { "content-type": "", "content-length": Buffer.byteLength(body) };
  client.request(event.ResponseURL, { method: "PUT", headers }, (response) => {
    response.resume();
    finish(`Status code: ${response.statusCode}`);
  }).on("error", (error) => finish(`cfn-response.send failed: ${error}`)).end(body);
});
