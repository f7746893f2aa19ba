/** Serves `pods/log`. No container runs, so a log describes the container's simulated state. @module */
import { getItems, getObject, getString } from "../../shared/base/json_fields/mod.ts";
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import { type Clock, sleep } from "../../shared/base/runtime/mod.ts";
import { type ApiHandler, badRequest, type ServerRequest, type ServerResponse } from "../generic/mod.ts";
import { getName, getNamespace, getNumber } from "./controllers/fields.ts";

/** A Pod's annotation with the number of lines per second that its running containers write to a followed log. */
const LOG_RATE = "convoy.kumodo.io/simulated-log-rate";
const MIN_INTERVAL_MS = 20;
const MAX_RATE = 100_000;

/** Returns the text of a container's log, or undefined for the default. `signal` aborts when the client disconnects. */
export type LogSource = (
  request: {
    namespace: string;
    pod: string;
    container: string;
    query: URLSearchParams;
    signal: AbortSignal | undefined;
  },
) => AsyncIterable<string> | undefined;

/** A followed log ends after its existing lines, unless the Pod has a log rate. @throws StatusError */
export async function servePodLog(
  handler: ApiHandler,
  request: ServerRequest,
  clock: Clock,
  source: LogSource | undefined,
): Promise<ServerResponse> {
  const { pathname, searchParams: query } = new URL(request.path, "https://sim");
  const headers = { accept: "application/json" };
  const found = await handler.handle({ ...request, headers, path: pathname.replace(/\/log$/, "") });
  if (found.status !== 200) return found;
  const text = typeof found.body === "string" ? found.body : new TextDecoder().decode(found.body as Uint8Array);
  const pod = parseJson(text) as JsonObject;
  const status = getObject(pod, "status");
  const name = query.get("container") ?? getString(getItems(pod, "spec", "containers")[0] ?? {}, "name");
  const container = getItems(status, "containerStatuses").find((c) => c["name"] === name);
  if (!container) throw badRequest(`container ${name} is not valid for pod ${getName(pod)}`);
  const state = getObject(container, "state");
  const waiting = getString(state, "waiting", "reason");
  const hasCrashed = getNumber(container, "restartCount", 0) > 0 || "terminated" in getObject(container, "lastState");
  const previous = query.get("previous") === "true";
  const subject = `container "${name}" in pod "${getName(pod)}"`;
  if (previous && !hasCrashed) throw badRequest(`previous terminated ${subject} not found`);
  if (waiting && !hasCrashed) throw badRequest(`${subject} is waiting to start: ${waiting}`);
  const { signal } = request;
  const response = { status: 200, headers: { "content-type": "text/plain" } };
  const custom = source?.({ namespace: getNamespace(pod), pod: getName(pod), container: name, query, signal });
  if (custom) return { ...response, body: custom };
  const lines = [
    `Starting ${getString(container, "image")} in a simulated cluster`,
    previous || waiting ? "Error: simulated crash" : "terminated" in state ? "Finished" : "Ready",
  ];
  const time = getString(status, "startTime");
  const tail = Number(query.get("tailLines") ?? lines.length);
  const body = lines.slice(Math.max(0, lines.length - tail))
    .map((line) => `${query.get("timestamps") === "true" ? `${time} ` : ""}${line}\n`).join("");
  const rate = Math.min(MAX_RATE, Number(getString(pod, "metadata", "annotations", LOG_RATE)));
  if (query.get("follow") !== "true" || previous || !("running" in state) || !(rate > 0)) return { ...response, body };
  async function* follow(): AsyncIterable<string> {
    if (body) yield body;
    const intervalMs = Math.max(MIN_INTERVAL_MS, 1000 / rate);
    const started = clock.monotonic();
    for (let count = 0;;) {
      await sleep(clock, intervalMs, signal).catch(() => {});
      if (signal?.aborted) return;
      const prefix = query.get("timestamps") === "true" ? `${new Date(clock.now()).toISOString()} ` : "";
      // Timers fire late, so the elapsed time determines the number of lines.
      const length = Math.min(MAX_RATE, Math.round(rate * (clock.monotonic() - started) / 1000) - count);
      if (length > 0) yield Array.from({ length }, () => `${prefix}Handled request ${++count}\n`).join("");
    }
  }
  return { ...response, body: follow() };
}
