/** Formats the `kubectl get` table cells that are computed from several fields. @module */
import { humanDuration } from "../generic/mod.ts";
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject, JsonValue } from "../../shared/base/json/mod.ts";
import { asObject, listIn, numberIn, objectAt } from "./fields.ts";

export function formatAge(time: JsonValue | undefined, now: number): string {
  const timestamp = typeof time === "string" ? Date.parse(time) : NaN;
  return Number.isNaN(timestamp) ? "<unknown>" : humanDuration(now - timestamp);
}

export function formatSelector(selector: JsonObject | undefined): string {
  if (!selector) return "<none>";
  const labels = asObject(selector.matchLabels) ??
    (Array.isArray(selector.matchExpressions) ? {} : selector);
  const parts = Object.entries(labels).sort(([a], [b]) => a < b ? -1 : 1).map(([k, v]) => `${k}=${v}`);
  for (const e of getItems(selector, "matchExpressions")) {
    const values = Array.isArray(e.values) ? e.values.map(String).sort().join(",") : "";
    const key = getString(e, "key");
    switch (e.operator) {
      case "In":
        parts.push(`${key} in (${values})`);
        break;
      case "NotIn":
        parts.push(`${key} notin (${values})`);
        break;
      case "Exists":
        parts.push(key);
        break;
      default:
        parts.push(`!${key}`);
    }
  }
  return parts.join(",") || "<none>";
}

/** Formats the ready and total container counts of a Pod, for example `1/2`. */
export function formatPodReady(object: JsonObject): string {
  const all = getItems(objectAt(object, "spec"), "containers").length;
  const ready = getItems(objectAt(object, "status"), "containerStatuses").filter((c) => c.ready === true).length;
  return `${ready}/${all}`;
}

export function formatPodStatus(object: JsonObject): string {
  const status = objectAt(object, "status");
  let reason = getString(status, "reason") || getString(status, "phase");
  for (const c of getItems(status, "containerStatuses")) {
    const waiting = getString(objectAt(c, "state", "waiting"), "reason");
    const terminated = getString(objectAt(c, "state", "terminated"), "reason");
    if (waiting || terminated) reason = waiting || terminated;
  }
  return objectAt(object, "metadata")?.deletionTimestamp ? "Terminating" : reason;
}

export function formatPodRestarts(object: JsonObject): string {
  const n = getItems(objectAt(object, "status"), "containerStatuses").reduce(
    (s, c) => s + numberIn(c, "restartCount"),
    0,
  );
  return String(n);
}

export function formatExternalIps(object: JsonObject): string {
  const spec = objectAt(object, "spec");
  const type = getString(spec, "type");
  if (type === "ExternalName") return getString(spec, "externalName");
  const external = listIn(spec, "externalIPs").map(String);
  if (type !== "LoadBalancer") return external.join(",") || "<none>";
  const addresses = getItems(objectAt(object, "status", "loadBalancer"), "ingress").map((i) =>
    getString(i, "ip") || getString(i, "hostname")
  );
  return [...addresses, ...external].filter((a) => a).join(",") || "<pending>";
}

/** Formats the ports of a Service, for example `80/TCP,443:30443/TCP`. */
export function formatPorts(object: JsonObject): string {
  return getItems(objectAt(object, "spec"), "ports").map((p) =>
    `${p.port}${p.nodePort ? `:${p.nodePort}` : ""}/${getString(p, "protocol")}`
  ).join(",") || "<none>";
}

/** Formats the first three addresses of an Endpoints object, followed by the number of remaining ones. */
export function formatEndpoints(object: JsonObject): string {
  const all = getItems(object, "subsets").flatMap((s) =>
    getItems(s, "addresses").flatMap((a) => {
      const numbers = getItems(s, "ports");
      return numbers.length === 0 ? [getString(a, "ip")] : numbers.map((p) => `${getString(a, "ip")}:${p.port}`);
    })
  );
  if (all.length === 0) return "<none>";
  return all.slice(0, 3).join(",") + (all.length > 3 ? ` + ${all.length - 3} more...` : "");
}

export function formatNodeStatus(object: JsonObject): string {
  const ready = getItems(objectAt(object, "status"), "conditions").find((c) => c.type === "Ready");
  const text = ready ? (ready.status === "True" ? "Ready" : "NotReady") : "Unknown";
  return objectAt(object, "spec")?.unschedulable === true ? `${text},SchedulingDisabled` : text;
}

export function formatNodeRoles(object: JsonObject): string {
  const prefix = "node-role.kubernetes.io/";
  const labels = Object.keys(objectAt(object, "metadata", "labels") ?? {});
  return labels.filter((l) => l.startsWith(prefix)).map((l) => l.slice(prefix.length)).sort().join(",") || "<none>";
}

/** Formats the object that an Event refers to as `kind/name`. Supports both Event API groups. */
export function formatEventObject(object: JsonObject): string {
  const reference = asObject(object.involvedObject) ?? asObject(object.regarding);
  return `${getString(reference, "kind").toLowerCase()}/${getString(reference, "name")}`;
}

export function formatEventSource(object: JsonObject): string {
  const source = asObject(object.source);
  const component = getString(source, "component") || getString(object, "reportingComponent");
  const instance = getString(source, "host") || getString(object, "reportingInstance");
  return instance ? `${component}, ${instance}` : component;
}

export function formatSubjects(object: JsonObject, kind: string): string {
  return getItems(object, "subjects").filter((s) => s.kind === kind).map((s) =>
    kind === "ServiceAccount" ? `${getString(s, "namespace")}/${getString(s, "name")}` : getString(s, "name")
  ).join(", ");
}

export function formatJobStatus(object: JsonObject): string {
  const hasCondition = (type: string) =>
    getItems(objectAt(object, "status"), "conditions").some((c) => c.type === type && c.status === "True");
  for (const type of ["Complete", "Failed"]) if (hasCondition(type)) return type;
  if (objectAt(object, "metadata")?.deletionTimestamp) return "Terminating";
  for (const type of ["Suspended", "FailureTarget", "SuccessCriteriaMet"]) if (hasCondition(type)) return type;
  return "Running";
}

/** Formats the run time of a Job, measured up to `now` if it has not completed. */
export function formatJobDuration(object: JsonObject, now: number): string {
  const status = objectAt(object, "status");
  const start = Date.parse(getString(status, "startTime"));
  if (Number.isNaN(start)) return "";
  const end = Date.parse(getString(status, "completionTime"));
  return humanDuration((Number.isNaN(end) ? now : end) - start);
}

/** Formats the targets of a HorizontalPodAutoscaler. Current values are always `<unknown>`, as there are no metrics. */
export function formatHpaTargets(object: JsonObject): string {
  return getItems(objectAt(object, "spec"), "metrics").map((m) => {
    const resource = asObject(m.resource) ?? asObject(m.containerResource);
    const target = objectAt(resource, "target");
    if (!resource) return "<unknown>";
    const percent = numberIn(target, "averageUtilization");
    return `${getString(resource, "name")}: <unknown>/${percent ? `${percent}%` : target?.averageValue ?? "<auto>"}`;
  }).join(", ") || "<none>";
}
