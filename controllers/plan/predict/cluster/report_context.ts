/** Relates the rejection of an object to the rest of the change, to the base and to the placeholders. @module */
import { equalJson, stringifyJson } from "../../../../shared/base/json/mod.ts";
import type { Unstructured } from "../../../../shared/kube/client/mod.ts";
import { isHook } from "../../../../shared/render/pipeline/mod.ts";
import { entryId, type EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { BlockedRolloutError, type ObjectsInput } from "../../../../shared/release/preview/object_preview.ts";
import { previewObjects } from "../../../../shared/release/preview/preview_rollout.ts";
import { type ClusterContext, listObserved, type Rollout } from "./cluster_context.ts";
import { previewCreation } from "./creations.ts";
import { dryRunPod } from "./pods.ts";
import type { Edit } from "../diff.ts";
import { SUBSTITUTE } from "../guesses.ts";
import { findCondition } from "../../../../shared/kube/controller/mod.ts";
import { listEffectiveEdits } from "./new_rules.ts";
import type { CheckedPreview, ReportContext } from "./report_previews.ts";
import { listHiddenRenders } from "./withhold_guesses.ts";

type Objects = readonly Unstructured[];

export function createReportContext(
  ctx: ClusterContext,
  rollout: Rollout,
  input: Required<ObjectsInput>,
  ownEdits: readonly Edit[],
): ReportContext {
  const { base, baseline, merged, probe } = rollout;
  const find = (objects: Objects) => createManifestFinder(objects, ctx.release, { hooks: true });
  const findBaseline = baseline && find(baseline.shown);
  const findMerged = find(merged.shown);
  let edits: Objects | undefined;
  let finders: Promise<ReturnType<typeof find>[]> | undefined;
  const reviewed = listObserved(ctx, rollout) ?? base?.shown ?? [];
  const findReviewed = find(reviewed);
  const report: ReportContext = {
    ...ctx,
    mask: input.rendered.mask,
    shown: merged.shown,
    reviewed,
    hasHiddenValues: listHiddenRenders(ctx, rollout).length > 0,
    // The objects of hooks may have been deleted after their last run.
    listEdits: () =>
      edits ??= [...listEffectiveEdits([...ownEdits, ...ctx.peers.listChanges()]), ...merged.applied.filter(isHook)],
    // A creation, because the server omits most warnings for an update that changes nothing.
    async listBaseWarnings({ key, templatePath }: CheckedPreview) {
      const manifest = findReviewed(key);
      if (!manifest) return [];
      const located = { ...manifest, metadata: { ...manifest.metadata, namespace: key.namespace } };
      return (await (templatePath ? dryRunPod(report, key, located) : previewCreation(ctx, manifest))).warnings ?? [];
    },
    async findBaseError({ key, templatePath }: CheckedPreview) {
      const manifest = baseline && createManifestFinder(baseline.real, ctx.release)(key);
      if (!manifest || templatePath || !ctx.release.spec.observeOnly) return undefined;
      const rendered = { ...input.rendered, objects: [manifest] };
      const { results } = await previewObjects(
        { ...input, rendered, plan: { ...input.plan, isChanged: () => true } },
        true,
      )
        .catch((error) => error instanceof BlockedRolloutError ? { results: [] } : Promise.reject(error));
      const result = results.find((one) => entryId(one.key) === entryId(key));
      return result?.cause && (result.error ?? result.note);
    },
    isUnedited(key: EntryKey) {
      const manifest = findMerged(key);
      const namespace = { group: "", kind: "Namespace", namespace: "", name: key.namespace };
      if (!findBaseline || (findBaseline(namespace) && !findMerged(namespace))) return false;
      // It is the change that makes a working Release run its hooks again.
      const isFailing = findCondition(ctx.release.status?.conditions, "RolloutSucceeded")?.status === "False";
      if (manifest && isHook(manifest) && !isFailing) return false;
      return equalJson(findBaseline(key), manifest);
    },
    async isApproximate(key: EntryKey, field = "") {
      if (merged.isExact) return false;
      const [first, second] = await (finders ??= probe().then((objects) => [find(merged.applied), find(objects)]));
      const value = selectField(first!(key), field);
      return !equalJson(value, selectField(second!(key), field)) || stringifyJson(value ?? null).includes(SUBSTITUTE);
    },
  };
  return report;
}

/** Follows the path of a server's error as far as the manifest has it. */
function selectField(manifest: Unstructured | undefined, field: string): unknown {
  const path = field.split(/[.[\]]/).filter(Boolean);
  // The server names the whole spec for any immutable field of a StatefulSet.
  if (manifest?.kind === "StatefulSet" && path.join() === "spec") return { ...Object(manifest.spec), template: null };
  let value: unknown = manifest;
  for (const name of path) {
    if (typeof value !== "object" || value === null || !Object.hasOwn(value, name)) break;
    value = Reflect.get(value, name);
  }
  return value;
}
