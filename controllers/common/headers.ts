/** Validates the request headers that a user adds to a check or a webhook. Errors quote nothing from a Secret. @module */

/** Creates the error of the caller. */
type Fail = (message: string) => Error;

/** They control the connection or the encoding. */
const TRANSPORT = /^(host|connection|keep-alive|upgrade|te|expect|content-length|(transfer|accept)-encoding|proxy-.*)$/;
/** A cluster's API server reads these, so they could replace the Release's identity or falsify the audit log. */
const IDENTITY = /^(authorization|audit-id|x-real-ip|(impersonate|x-remote|x-forwarded|sec-websocket)-.*)$/;

/** Parses lines of the form `Name: value`. */
export function parseSecretHeaders(text: string, title: string, fail: Fail): Record<string, string> {
  const headers = new Headers();
  for (const [index, line] of text.split(/\r\n?|\n/).entries()) {
    if (/^\s*(#|$)/.test(line)) continue;
    const [name = "", ...rest] = line.split(":");
    const value = rest.join(":").trim();
    checkHeader(name.trim(), value, `Line ${index + 1} of the key "headers" of ${title}`, [TRANSPORT], fail);
    headers.append(name.trim(), value);
  }
  return Object.fromEntries(headers);
}

export function readServiceHeaders(headers: Record<string, string>, fail: Fail): Record<string, string> {
  for (const [name, value] of Object.entries(headers)) {
    checkHeader(name, value, `${JSON.stringify(name)} in prometheus.service.headers`, [TRANSPORT, IDENTITY], fail);
  }
  return Object.fromEntries(new Headers(headers));
}

function checkHeader(name: string, value: string, subject: string, reserved: RegExp[], fail: Fail): void {
  if (!/^[-\w]+$/.test(name) || !/^[ -~]+$/.test(value)) {
    throw fail(`${subject} must be a header with an ASCII value, such as "X-Scope-OrgID: shop"`);
  }
  if (reserved.some((pattern) => pattern.test(name.toLowerCase()))) {
    throw fail(`${subject} is reserved for the connection: remove that header`);
  }
}
