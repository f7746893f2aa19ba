/** Serves `pods/log`. No container runs, so a log describes the container's simulated state. @module */
import { type JsonObject, parseJson } from "../../shared/base/json/mod.ts";
import { type ApiHandler, badRequest, type ServerRequest, type ServerResponse } from "../generic/mod.ts";
import { getItems, getName, getNumber, getObject, getString } from "./controllers/fields.ts";

/** A followed log ends after its existing lines. @throws StatusError */
export async function servePodLog(handler: ApiHandler, request: ServerRequest): Promise<ServerResponse> {
  const { pathname, searchParams: query } = new URL(request.path, "https://sim");
  const headers = { accept: "application/json" };
  const found = await handler.handle({ ...request, headers, path: pathname.replace(/\/log$/, "") });
  if (found.status !== 200) return found;
  const text = typeof found.body === "string" ? found.body : new TextDecoder().decode(found.body as Uint8Array);
  const pod = parseJson(text) as JsonObject;
  const status = getObject(pod, "status");
  const name = query.get("container") ?? getString(getItems(getObject(pod, "spec"), "containers")[0] ?? {}, "name");
  const container = getItems(status, "containerStatuses").find((c) => c["name"] === name);
  if (!container) throw badRequest(`container ${name} is not valid for pod ${getName(pod)}`);
  const state = getObject(container, "state");
  const waiting = getString(getObject(state, "waiting"), "reason");
  const hasCrashed = getNumber(container, "restartCount", 0) > 0;
  const previous = query.get("previous") === "true";
  const subject = `container "${name}" in pod "${getName(pod)}"`;
  if (previous && !hasCrashed) throw badRequest(`previous terminated ${subject} not found`);
  if (waiting && !hasCrashed) throw badRequest(`${subject} is waiting to start: ${waiting}`);
  const lines = [
    `Starting ${getString(container, "image")} in a simulated cluster`,
    previous || waiting ? "Error: simulated crash" : "terminated" in state ? "Finished" : "Ready",
  ];
  const time = getString(status, "startTime");
  const tail = Number(query.get("tailLines") ?? lines.length);
  const body = lines.slice(Math.max(0, lines.length - tail))
    .map((line) => `${query.get("timestamps") === "true" ? `${time} ` : ""}${line}\n`).join("");
  return { status: 200, headers: { "content-type": "text/plain" }, body };
}
