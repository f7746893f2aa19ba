/** The means with which deliberate bugs change requests and responses. @module */
import type { Transport, TransportRequest } from "../../../shared/kube/client/mod.ts";
import { parseApiPath } from "../../../shared/kube/client/paths.ts";
import type { Tamper } from "../../harness/full_installation.ts";

export interface InjectedBug {
  description: string;
  tamper: Tamper;
  /** A script that passes without the bug. */
  script: string;
  /** The rule that the script violates with the bug. */
  rule: RegExp;
}

export function withRequest(inner: Transport, request: Transport["request"]): Transport {
  return { request, close: () => inner.close() };
}

/** The manager's matching writes to a cluster succeed without an effect. */
export function dropWrites(matches: (request: TransportRequest) => boolean): Tamper {
  return (inner, process, side) =>
    withRequest(inner, (request) => {
      const isDropped = process === "manager" && side !== "hub" && request.method === "PATCH" && matches(request);
      return inner.request(isDropped ? { ...request, path: `${request.path}&dryRun=All` } : request);
    });
}

/** The manager reads Releases with this text replaced. */
export function misread(text: string, replacement: string): Tamper {
  return editReads((json) => json.replaceAll(text, replacement));
}

export function editReads(edit: (json: string) => string): Tamper {
  return (inner, process, side) =>
    withRequest(inner, async (request) => {
      const response = await inner.request(request);
      if (process !== "manager" || side !== "hub") return response;
      return {
        ...response,
        text: async () => edit(await response.text()),
        async *lines() {
          for await (const line of response.lines()) yield edit(line);
        },
      };
    });
}

/** Users read a subresource with this text replaced. */
export function misreport(subresource: string, text: string, replacement: string): Tamper {
  return (inner, process) =>
    withRequest(inner, async (request) => {
      const response = await inner.request(request);
      if (process !== "user" || parseApiPath(request.path)?.subresource !== subresource) return response;
      return { ...response, text: async () => (await response.text()).replaceAll(text, replacement) };
    });
}
