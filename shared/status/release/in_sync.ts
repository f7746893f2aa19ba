/**
 * The only writer of these parts of a Release's status: the `InSync` condition, `checkedRenderRef`, `rejection` and
 * `versions.observed`. The drift loop calls it.
 * @module
 */
import { type ObservedVersions, type Release, RELEASES, type ReleaseStatus } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import type { Condition } from "../../kube/client/mod.ts";
import { findCondition, setCondition } from "../../kube/controller/mod.ts";
import { type Ownership, patchHeader, sendOwned, skipWrite, type WriterDeps, type WriteResult } from "./writer.ts";

const MANAGER = "convoy-drift";

export const OWNERSHIP: Ownership = {
  manager: MANAGER,
  fields: {
    "status.conditions": ["InSync"],
    status: ["checkedRenderRef", "rejection"],
    "status.versions": ["observed"],
  },
};

/** The fields of a condition that the drift or health loop computes. The writer adds the remaining fields. */
export type ConditionResult = Pick<Condition, "status" | "reason" | "message"> & {
  /** The Render that a True or False result describes. */
  renderRef?: string | undefined;
  /** The result is Unknown only because the controller is applying a new Render. */
  awaitsApply?: boolean;
};

/** Status fields that the drift loop writes together with `InSync` for an observe-only Release. */
interface Observations {
  rejection?: ReleaseStatus["rejection"];
  observed?: ObservedVersions | undefined;
}

/**
 * Writes `InSync` if its status, reason, message, observed generation or Render has changed.
 * @param cached The Release from the informer cache. Its generation becomes the observed generation.
 * @param now The current time in milliseconds.
 */
export async function writeInSync(
  deps: WriterDeps,
  cached: Release,
  { renderRef, awaitsApply: _, ...condition }: ConditionResult,
  now: number,
  { rejection, observed }: Observations = {},
): Promise<WriteResult> {
  const release = deps.writeCache.newest(cached);
  const previous = release.status?.conditions as Condition[] | undefined;
  const next = { type: "InSync", ...condition, observedGeneration: cached.metadata.generation! };
  const conditions = setCondition(previous, next, now);
  const isSame = release.status?.checkedRenderRef === renderRef &&
    equalJson(release.status?.rejection ?? null, rejection ?? null) &&
    equalJson(release.status?.versions?.observed ?? null, observed ?? null);
  if (conditions === previous && isSame) return skipWrite(deps, MANAGER);
  const status = {
    conditions: [findCondition(conditions, "InSync")],
    ...renderRef && { checkedRenderRef: renderRef },
    ...rejection && { rejection },
    ...observed && { versions: { observed } },
  };
  const body = { ...patchHeader(RELEASES, release.metadata), status };
  return await sendOwned(deps, { manager: MANAGER, resource: RELEASES, subresource: "status", body });
}
