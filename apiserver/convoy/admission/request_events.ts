/**
 * Emits events for actions on a Release. The API server does this because only it knows the requesting user.
 * @module
 */
import type { Change } from "../../../shared/api/history/mod.ts";
import type { Release } from "../../../shared/api/mod.ts";
import { equalJson, isObject, type JsonObject, type JsonValue } from "../../../shared/base/json/mod.ts";
import { getObject, objectItems } from "../../../shared/base/json_fields/mod.ts";
import { createEventRecorder, type StoppableRecorder } from "../../../shared/kube/controller/mod.ts";
import { createKubeClient } from "../../../shared/kube/client/mod.ts";
import { type AdmissionRequest, type ApiHandler, inProcessTransport } from "../../generic/mod.ts";
import type { Clock, Logger, Metrics } from "../../../shared/base/runtime/mod.ts";
import { LOOPBACK_USER } from "../../serving/mod.ts";

export type RecordEvent = (release: Release, reason: string, message: string) => void;

interface ActionRecorder {
  record: RecordEvent;
  stop(): Promise<void>;
}

/** Creates an event recorder that writes to this API server. `api` is not called until the first event. */
export function openRecorder(
  api: () => ApiHandler,
  options: { clock: Clock; logger: Logger; metrics: Metrics; instance: string },
): ActionRecorder {
  let recorder: StoppableRecorder | undefined;
  return {
    record(release, reason, message) {
      const client = () => createKubeClient(inProcessTransport(api(), LOOPBACK_USER));
      recorder ??= createEventRecorder({ ...options, client: client(), component: "convoy-apiserver" });
      recorder.event(release, "Normal", reason, message);
    },
    stop: async () => await recorder?.stop(),
  };
}

type Describe = (before: JsonObject, after: JsonObject) => { reason: string; summary: string } | undefined;

/** Describes each action by comparing the spec before and after it. An undefined result means no event. */
const DESCRIBE: Readonly<Record<string, Describe>> = {
  pin(before, { pin }) {
    if (!isObject(pin)) {
      return before["pin"] ? { reason: "Unpinned", summary: "unpinned the Release" } : undefined;
    }
    const until = pin["expiresAt"] === undefined ? "" : ` until ${pin["expiresAt"]}`;
    const target = pin["revision"] ?? pin["renderRef"];
    return { reason: "Pinned", summary: `pinned the Release to ${target}${until}${formatReason(pin)}` };
  },
  mutations(before, after) {
    const old = mutationsByName(before);
    const current = mutationsByName(after);
    const changed = [...current].filter(([name, m]) => !equalJson(m, old.get(name) ?? null));
    const removed = [...old.keys()].filter((name) => !current.has(name));
    const messages = [
      ...changed.map(([name, m]) => `set mutation ${name}${formatReason(m)}`),
      ...removed.map((name) => `removed mutation ${name}`),
    ];
    return messages.length === 0 ? undefined : { reason: "MutationsChanged", summary: messages.join("; ") };
  },
  lifecycle(before, { lifecycle }) {
    if (!isObject(lifecycle) || equalJson(lifecycle, before["lifecycle"] ?? null)) return undefined;
    const { action, workload } = lifecycle;
    return {
      reason: `${action}Requested`,
      summary: `requested ${action}${workload ? ` of ${workload}` : ""}${formatReason(lifecycle)}`,
    };
  },
};

/** Returns the events for a write to a Release. A subresource reports only its own request, not its side effects. */
export function describeRequests(
  release: JsonObject,
  old: JsonObject | undefined,
  { subresource, user }: Pick<AdmissionRequest, "subresource" | "user">,
): { reason: string; message: string }[] {
  const before = getObject(old ?? {}, "spec");
  const after = getObject(release, "spec");
  // Treat a rollback through the `pin` subresource like one through `lifecycle`, so that both produce the same Event.
  const requested = subresource === "pin" && getObject(after, "pin")["rollback"] ? "lifecycle" : subresource;
  return Object.entries(DESCRIBE).flatMap(([field, describe]) => {
    const isRequested = requested ? requested === field : !equalJson(before[field], after[field]);
    const event = isRequested && describe(before, after);
    return event ? { reason: event.reason, message: `${user.name} ${event.summary}` } : [];
  });
}

export function describePauses(changes: readonly Change[]): { reason: string; message: string }[] {
  return changes.filter(({ trigger, by }) => by && (trigger === "Pause" || trigger === "Unpause"))
    .map(({ trigger, by, reason }) => ({
      reason: `${trigger}d`,
      message: `${by} ${trigger.toLowerCase()}d the Release${reason ? `: ${reason}` : ""}`,
    }));
}

function mutationsByName({ mutations }: JsonObject): Map<JsonValue | undefined, JsonObject> {
  return new Map(objectItems(mutations).map((m) => [m["name"], m]));
}

function formatReason({ reason }: JsonObject): string {
  return typeof reason === "string" ? `: ${reason}` : "";
}
