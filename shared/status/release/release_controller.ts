/**
 * The only writer of the Release status fields that the Release controller owns. See docs/development/status-ownership.md.
 * @module
 */
import { type Release, RELEASES, type ReleaseSpec, type ReleaseStatus } from "../../api/mod.ts";
import { equalJson } from "../../base/json/mod.ts";
import type { KubeObject } from "../../kube/client/mod.ts";
import { rfc3339 } from "../../base/runtime/mod.ts";
import {
  type Ownership,
  patchHeader,
  pickDefined,
  sendOwned,
  skipWrite,
  type WriterDeps,
  type WriteResult,
} from "./writer.ts";

const MANAGER = "convoy-release-controller";
export const CONTROLLER_CONDITIONS: readonly string[] = [
  "Applied",
  "RolloutSucceeded",
  "LifecycleSucceeded",
  "Delayed",
];
const DEFAULT_RETENTION = { count: 10 };

export function resolveRetention(spec: Pick<ReleaseSpec, "retentionPolicy">): { count: number; maxAge?: string } {
  const { count = DEFAULT_RETENTION.count, maxAge } = spec.retentionPolicy ?? {};
  return { count, ...(maxAge === undefined ? {} : { maxAge }) };
}

const OWNED_FIELDS = [
  "observedGeneration",
  "reconciledAt",
  "source",
  "renderRef",
  "sourceRender",
  "overlayIgnoredGeneration",
  "attemptedRevision",
  "attemptedValuesRevision",
  "attemptedImages",
  "attemptedGenerators",
  "references",
  "failedRevisions",
  "failures",
  "commitLog",
  "changeLog",
  "handledSyncRequest",
  "handledChanges",
  "approval",
  "overwrites",
  "observedSince",
  "clusterIdentity",
  "appliedOverrides",
  "appliedGeneration",
  "admittedGeneration",
  "appliedSettings",
  "applyingGeneration",
  "interruptedBy",
  "remediation",
  "lastSuccessfulRenderRef",
  "next",
  "takeoverBase",
  "setPreview",
  "unpruned",
  "isPruning",
  "deferredPrune",
  "heldBy",
  "unconfirmedSets",
  "unapplied",
  "otherPaths",
  "childReads",
  "freeze",
  "pin",
  "expired",
  "lifecycle",
  "mutations",
  "resolvedRetentionPolicy",
] as const;
/** Owned lists that are omitted when they are empty. */
const OWNED_LISTS = [
  "corrections",
  "degradedBeforeRollout",
  "keptFields",
  "warnings",
  "waves",
  "renders",
  "history",
] as const;

const OWNED_VERSIONS = ["running", "rollout"] as const;

export const OWNERSHIP: Ownership = {
  manager: MANAGER,
  fields: {
    "status.conditions": CONTROLLER_CONDITIONS,
    status: [...OWNED_FIELDS, ...OWNED_LISTS],
    "status.versions": OWNED_VERSIONS,
  },
};

/** Returns the owned fields that have a value. Server-side apply clears the others, such as `pin` after an unpin. */
function ownedFields(status: ReleaseStatus): ReleaseStatus {
  const conditions = status.conditions?.filter((c) => CONTROLLER_CONDITIONS.includes(c.type));
  const versions = pickDefined(status.versions ?? {}, OWNED_VERSIONS);
  return {
    ...(conditions?.length ? { conditions } : {}),
    ...Object.keys(versions).length > 0 && { versions },
    ...pickDefined(status, [...OWNED_FIELDS, ...OWNED_LISTS.filter((field) => status[field]?.length)]),
  };
}

/**
 * Builds the apply patch for `releases/<name>/status` from a modified copy of the cached status. The patch never
 * contains `InSync`, `Healthy` or `healthSummary`, and always contains `resolvedRetentionPolicy`.
 */
export function ownedStatusApplyConfig(
  release: Release,
  status: ReleaseStatus,
): KubeObject & { status: ReleaseStatus } {
  return {
    ...patchHeader(RELEASES, release.metadata),
    status: {
      ...ownedFields(status),
      resolvedRetentionPolicy: status.resolvedRetentionPolicy ?? resolveRetention(release.spec),
    },
  };
}

/** Reports whether any field that the controller owns has changed, ignoring `reconciledAt`. */
export function statusChanged(cached: ReleaseStatus | undefined, next: ReleaseStatus): boolean {
  const { reconciledAt: _old, ...before } = ownedFields(cached ?? {});
  const { reconciledAt: _new, ...after } = ownedFields(next);
  return !equalJson(before, after);
}

/**
 * Writes the controller's status fields and updates `reconciledAt` if they have changed. A deleted Release is skipped.
 * @param cached The Release from which `next` was copied, including the controller's own latest write.
 * @param next The modified copy of the complete status.
 * @param now The current time in milliseconds.
 */
export async function writeReleaseStatus(
  deps: WriterDeps,
  cached: Release,
  next: ReleaseStatus,
  now: number,
): Promise<WriteResult> {
  const status = { ...next, resolvedRetentionPolicy: next.resolvedRetentionPolicy ?? resolveRetention(cached.spec) };
  if (!statusChanged(cached.status, status)) return skipWrite(deps, MANAGER);
  return await sendOwned(deps, {
    manager: MANAGER,
    resource: RELEASES,
    subresource: "status",
    body: ownedStatusApplyConfig(cached, { ...status, reconciledAt: rfc3339(now) }),
  });
}
