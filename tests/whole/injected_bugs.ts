/** Deliberate bugs that the whole-system test must detect, at least one for each check. @module */
import { type Transport, TransportError, type TransportRequest } from "../../shared/kube/client/mod.ts";
import type { Tamper } from "./platform/installation.ts";

interface InjectedBug {
  description: string;
  tamper: Tamper;
  /** A script that passes without the bug. */
  script: string;
  /** The rule that the script violates with the bug. */
  rule: RegExp;
}

function withRequest(inner: Transport, request: Transport["request"]): Transport {
  return { request, close: () => inner.close() };
}

/** The manager's matching writes to a cluster succeed without an effect. */
function dropWrites(matches: (request: TransportRequest) => boolean): Tamper {
  return (inner, process, side) =>
    withRequest(inner, (request) => {
      const isDropped = process === "manager" && side !== "hub" && request.method === "PATCH" && matches(request);
      return inner.request(isDropped ? { ...request, path: `${request.path}&dryRun=All` } : request);
    });
}

/** The manager reads Releases with this text replaced. */
function misread(text: string, replacement: string): Tamper {
  return (inner, process, side) =>
    withRequest(inner, async (request) => {
      const response = await inner.request(request);
      if (process !== "manager" || side !== "hub") return response;
      return {
        ...response,
        text: async () => (await response.text()).replaceAll(text, replacement),
        async *lines() {
          for await (const line of response.lines()) yield line.replaceAll(text, replacement);
        },
      };
    });
}

export const INJECTED_BUGS: Record<string, InjectedBug> = {
  "lost-update": {
    description: "an update of a ConfigMap is reported as applied, but never stored",
    tamper: dropWrites(({ path, body }) => path.includes("-config?") && !String(body).includes('"own":"v0"')),
    script: "app a; sleep 18; commit a:own; sleep 18",
    rule: /^claim\/\w+\/applied$/,
  },
  "ignored-pause": {
    description: "the controller ignores a pause",
    tamper: misread('"suspend":true', '"suspend":false'),
    script: "app a; sleep 18; pause a; commit a:own; sleep 3",
    rule: /^hold\/paused$/,
  },
  "ignored-orphan": {
    description: "an uninstall ignores the deletion policy",
    tamper: misread('"deletionPolicy":"Orphan"', '"deletionPolicy":"Delete"'),
    script: "app a orphan; sleep 18; delete a; sleep 3",
    rule: /^hold\/deletion$/,
  },
  "empty-restart": {
    description: "a restart replaces no pods",
    tamper: dropWrites(({ body }) => String(body).includes("convoy.kumodo.io/restart")),
    script: "app a; sleep 18; restart a; sleep 40",
    rule: /^command\/restart$/,
  },
  "secret-in-event": {
    description: "events quote the last Secret input that was read, in base64",
    tamper(inner, _process, side) {
      let password = "";
      return side !== "hub" ? inner : withRequest(inner, async (request) => {
        const isEvent = request.method === "POST" && request.path.includes("/events");
        const body = isEvent && String(request.body).replace(/"(message|note)":"/, `$&${password} `);
        const response = await inner.request(body ? { ...request, body } : request);
        if (!/\/secrets\/\w+-input/.test(request.path)) return response;
        const text = await response.text();
        password = JSON.parse(text).data.password;
        return { ...response, text: async () => text };
      });
    },
    script: "app a secret; sleep 18",
    rule: /^secret\/events$/,
  },
  "stuck-connection": {
    description: "the manager's connection to a cluster does not recover from an outage",
    tamper(inner, process, side) {
      let isBroken = false;
      return process !== "manager" || side === "hub" ? inner : withRequest(inner, async (request) => {
        if (isBroken && request.method !== "GET") throw new TransportError("Cannot reach the server");
        return await inner.request(request).catch((error) => {
          isBroken ||= error instanceof TransportError;
          throw error;
        });
      });
    },
    script: "app a; sleep 18; network c1 down 5; commit a:own; sleep 8",
    rule: /^convergence$/,
  },
};
