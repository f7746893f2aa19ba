/** Reports the side effects of a wave's applies, with one event per topic regardless of the number of objects. @module */
import type { Release } from "../../../shared/api/mod.ts";
import { type ApplyOutcome, unsupportedAnnotations } from "../../../shared/cluster/apply/mod.ts";
import type { Redact } from "../../../shared/masking/mod.ts";
import type { EventRecorder } from "../../../shared/kube/controller/mod.ts";
import { formatObjectRef } from "../../../shared/status/inventory/mod.ts";
import { formatCount, formatList } from "../../../shared/base/format/mod.ts";
import type { EventReason } from "../common/reasons.ts";
import type { ApplyItem } from "../../../shared/release/desired/mod.ts";
import { getReplicas } from "./replicas.ts";

const MAX_DETAIL = 500;

export type AcceptedOutcome = Extract<ApplyOutcome, { object: unknown }>;

type EventType = "Normal" | "Warning";

export class ApplyEvents {
  /** The collected events, keyed by message prefix. */
  readonly #topics = new Map<string, { type: EventType; reason: EventReason; objects: string[] }>();

  constructor(private readonly mask: Redact) {}

  add(item: ApplyItem, outcome: AcceptedOutcome): void {
    const { adopted, recreated, skipped, takenOver = [], removedFields = [], warnings = [] } = outcome;
    const record = (type: EventType, reason: EventReason, prefix: string, details: readonly string[] = []): void => {
      const topic = this.#topics.getOrInsertComputed(prefix, () => ({ type, reason, objects: [] }));
      const detail = details.join(", ").slice(0, MAX_DETAIL);
      topic.objects.push(formatObjectRef(item) + (detail && `: ${detail}`));
    };
    if (adopted) record("Normal", "Adopted", "Took over");
    if (recreated) record("Normal", "Recreated", "Deleted and recreated");
    for (const manager of takenOver) record("Normal", "FieldsAdopted", `Took over the fields of ${manager} on`);
    if (skipped?.reason === "Excluded") record("Normal", "ApplySkipped", "Did not apply", [skipped.marker]);
    if (skipped?.reason === "Paused") {
      record("Warning", "ApplySkipped", "A live annotation or label prevents updating", [skipped.marker]);
    }
    if (removedFields.length > 0) {
      record("Normal", "FieldsRemoved", "Removed fields that conflict with the manifest from", removedFields);
    }
    if (warnings.length > 0) record("Warning", "TargetWarned", "The cluster returned warnings for", warnings);
    const unsupported = unsupportedAnnotations(outcome.object, this.mask);
    if (unsupported.length > 0) record("Warning", "UnsupportedAnnotation", "Ignored settings on", unsupported);
    if (outcome.autoscaled) record("Normal", "ReplicasPreserved", "Left the replica count to an autoscaler on");
    else if (overridesAutoscaler(outcome)) {
      const fix = "remove spec.replicas from the manifest, or add it to spec.drift.ignore";
      record("Warning", "ReplicasOverridden", "Overrode the autoscaler's replica count on", [fix]);
    }
  }

  emit(events: EventRecorder, release: Release): void {
    for (const [prefix, { type, reason, objects }] of this.#topics) {
      events.event(release, type, reason, `${prefix} ${formatCount(objects.length, "object")}: ${formatList(objects)}`);
    }
  }
}

function overridesAutoscaler({ live, object }: AcceptedOutcome): boolean {
  // Scaling to 0 is deliberate, as in a suspension.
  if (!live || getReplicas(object) === getReplicas(live) || getReplicas(object) === 0) return false;
  return (live.metadata.managedFields ?? []).some((e) =>
    e.subresource === "scale" && !e.manager?.startsWith("kubectl")
  );
}
