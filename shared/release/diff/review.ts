/** Describes a pending Render for its approver, in the terms of a plan. @module */
import type { ObjectChange } from "../../cluster/diff/mod.ts";
import { activeRender, type Release, type ReleaseVersion } from "../../api/mod.ts";
import type { Consequence } from "../../api/plan/mod.ts";
import type { ReleaseReview } from "../../api/preview/mod.ts";
import { applyOverrides, findSkipMarker, MutationError, resolveObjectNamespace } from "../../cluster/apply/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { isHook } from "../../render/pipeline/mod.ts";
import { entryId, type EntryKey, entryKey, toEntryKey } from "../../status/inventory/mod.ts";
import type { ComparedRenders } from "./compare_renders.ts";
import { describeDeletion, listChartChanges, listImageConsequences, predictRestart } from "./consequences.ts";
import { toReportDiff } from "./report_diff.ts";

/** An added object that another Release has now. */
export interface Takeover {
  object: EntryKey;
  /** The name of that Release. */
  giver: string;
  /** The manifest that it has applied, if that is stored and the user may diff it. It is not masked. */
  manifest: Unstructured | undefined;
  /** Replaces the addition in the diff. It is empty if the manifest stays the same. */
  changes: ObjectChange[];
}

export interface ReviewOptions {
  /** With `Cluster`, the sides are the live objects and the results of their dry runs. */
  comparedWith: ReleaseReview["comparedWith"];
  /** The name of the pending Render. */
  renderRef: string | undefined;
  /** The chart of that Render, if the Release does not exist yet. */
  chart?: ReleaseVersion["chart"];
  /** By the ID of the object. */
  takeovers?: ReadonlyMap<string, Takeover>;
  /** @default true */
  withDiff?: boolean;
  now: number;
}

export function reviewRollout(release: Release, content: ComparedRenders, options: ReviewOptions): ReleaseReview {
  const { comparedWith, renderRef, takeovers = new Map<string, Takeover>(), withDiff = true } = options;
  const { next, setPreview, renders = [] } = release.status ?? {};
  const { chart } = [next, setPreview, ...renders].find((row) => row?.renderRef === renderRef) ?? options;
  const { withheld = [], remarks: { incomplete, warning } } = content;
  const changes = content.changes.flatMap((change) => takeovers.get(entryId(change))?.changes ?? change);
  const diff = toReportDiff({ ...content, changes });
  const review: ReleaseReview = {
    comparedWith,
    charts: listChartChanges(activeRender(release.status)?.chart, chart, changes),
    consequences: [...listImageConsequences(changes), ...listEffects(release, content, options)],
    takeovers: [...takeovers.values()].map(({ object, giver }) => ({ object, giver })),
    unknown: withheld.map((entry) => ({ object: entryKey(entry), message: entry.message ?? "it was not compared" })),
    ...incomplete && { incomplete },
    ...warning && { warning },
  };
  if (content.changes.length === 0) return review;
  review.diffKey = [diff.key, ...takeovers.keys()].join();
  if (!withDiff) return review;
  const formatted = diff.format(0);
  const objects = [
    ...formatted.objects.filter((object) => !takeovers.has(entryId(object))),
    ...review.takeovers.map(({ object }) => ({ ...object, change: "TakenOver" as const })),
  ];
  return { ...review, diff: { ...formatted, objects } };
}

function* listEffects(release: Release, content: ComparedRenders, options: ReviewOptions): Generator<Consequence> {
  const { notes = [], hooks = [] } = content.remarks;
  // A manifest that starts to name its default namespace is still the same object.
  const locate = (object: Unstructured): string =>
    entryId({ ...toEntryKey(object), namespace: resolveObjectNamespace(object, release, { namespaced: true }) });
  const index = ({ objects }: ComparedRenders["to"]): Map<string, Unstructured> =>
    new Map(objects.filter((object) => !isHook(object)).map((object) => [locate(object), object]));
  const before = index(content.from);
  const after = index(content.to);
  const decided = new Set(notes.filter(({ effect }) => effect).map(entryId));
  for (const change of content.changes) {
    const key = entryKey(change);
    const id = locate((change.to ?? change.from)!);
    const from = options.takeovers?.get(entryId(key))?.manifest ?? before.get(id);
    const to = after.get(id);
    if (!from || decided.has(entryId(key))) continue;
    if (!to) yield describeDeletion(key);
    else if (options.comparedWith === "Cluster") yield* predictRestart({ key, live: from, desired: to });
    else if (change.to && !findSkipMarker(to, to)) {
      const [live, desired] = [from, to].map((object) => tryOverrides(object, release, options.now));
      yield* predictRestart({ key, live, desired });
    }
  }
  for (const { effect = "Note", message, ...object } of notes) yield { type: effect, object, message };
  for (const { kind, name, phase } of hooks.filter(({ phase }) => phase !== "OnFailure")) {
    yield { type: "Hook", object: { group: "", kind, namespace: "", name }, message: phase };
  }
}

/** A note reports a mutation that fails. */
function tryOverrides(object: Unstructured, release: Release, now: number): Unstructured {
  try {
    return applyOverrides(object, release, now);
  } catch (error) {
    if (error instanceof MutationError) return object;
    throw error;
  }
}
