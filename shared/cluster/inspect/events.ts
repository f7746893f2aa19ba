import type { LiveEvent, Unreadable } from "../../api/live/mod.ts";
import { getNumber, getString } from "../../base/json_fields/mod.ts";
import type { JsonObject } from "../../base/json/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import { listByNamespace } from "./list.ts";
import { EVENTS } from "../../kube/controller/mod.ts";

const MAX_EVENTS = 100;

/** Returns the latest Events with the object's UID, newest first. They are not masked. */
export async function readEvents(
  client: KubeClient,
  { metadata: { namespace, uid } }: Unstructured,
  signal: AbortSignal,
): Promise<{ events: LiveEvent[]; unreadable: Unreadable[] }> {
  const events: LiveEvent[] = [];
  // The Events of cluster-scoped objects are in the default namespace.
  const namespaces = new Set([namespace || "default"]);
  const options = { fieldSelector: `involvedObject.uid=${uid}`, signal };
  const unreadable = await listByNamespace(client, EVENTS, namespaces, options, (object) => {
    const event = object as unknown as JsonObject;
    if (getString(event, "involvedObject", "uid") !== uid) return;
    const time = getString(event, "series", "lastObservedTime") || getString(event, "lastTimestamp") ||
      getString(event, "eventTime") || object.metadata.creationTimestamp;
    const source = getString(event, "source", "component") || getString(event, "reportingComponent");
    events.push({
      type: getString(event, "type"),
      reason: getString(event, "reason"),
      message: getString(event, "message"),
      count: getNumber(event, "series", "count") ?? (getNumber(event, "count") || 1),
      ...(time && { time }),
      ...(source && { source }),
    });
  });
  // Names end with a precise timestamp, so the order of the list breaks ties.
  events.reverse().sort((a, b) => Date.parse(b.time ?? "") - Date.parse(a.time ?? ""));
  return { events: events.slice(0, MAX_EVENTS), unreadable };
}
