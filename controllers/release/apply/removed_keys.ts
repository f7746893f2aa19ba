/**
 * Saves the generated keys, such as passwords, that a rollout removes from a Secret. A database or volume may still
 * need them. The keys are copied to a second Secret, which no workload refers to.
 *
 * The owners of that copy are the PersistentVolumeClaims that hold the data, so Kubernetes deletes the copy with them.
 * If the data is outside the cluster, the owner is the original Secret.
 * @module
 */
import { type Release, SECRETS } from "../../../shared/api/mod.ts";
import { getField } from "../../../shared/base/json_fields/mod.ts";
import { checkOwnership, impersonation, wasApplied } from "../../../shared/cluster/apply/mod.ts";
import {
  ClusterReader,
  DeletionGuard,
  findNeedingClaims,
  isNeededExternally,
  unlessForbidden,
  VOLUMES,
} from "../../../shared/cluster/deletion/mod.ts";
import {
  ignoreNotFound,
  type OwnerReference,
  type Unstructured,
  type WriteOptions,
} from "../../../shared/kube/client/mod.ts";
import { isSecret } from "../../../shared/masking/mod.ts";
import { findSecretUses } from "../../../shared/release/changes/secret_uses.ts";
import {
  getRemovedKeysName,
  secretData,
  selectGeneratedData,
  selectVersions,
  tryGetRender,
} from "../../../shared/render/pipeline/mod.ts";
import type { Uses } from "../context.ts";

const FIELD_MANAGER = "convoy-removed-keys";

/** The name of the Render that is being applied, and a client for reading it from the hub. */
export interface AppliedRender extends Uses<"client"> {
  renderRef: string;
}

type Context = AppliedRender & Uses<"release" | "target" | "signal">;

/**
 * Copies the generated keys that `manifest` removes from the live Secret to a second Secret. Call it before the
 * manifest is applied. If the cluster forbids the copy, the values remain only in a stored Render.
 * @throws StatusError if a request fails for another reason
 */
export async function saveRemovedKeys(ctx: Context, live: Unstructured, manifest: Unstructured): Promise<void> {
  const { release, target, signal } = ctx;
  if (!isSecret(live) || release.spec.render.helm?.keepGenerated === false) return;
  const remaining = secretData(manifest);
  const removed = [...secretData(live)].filter(([key]) => !remaining.has(key));
  const generated = removed.length > 0 ? await findGeneratedKeys(ctx, live) : new Map<string, string>();
  const data = removed.filter(([key]) => generated.has(key));
  const reader = new ClusterReader(target, signal);
  const owners: OwnerReference[] = [];
  for (const renderRef of new Set(data.map(([key]) => generated.get(key)!))) {
    const uses = await findSecretUses(ctx, live.metadata, renderRef);
    if (await isNeededExternally(live, uses, reader)) {
      owners.push({ apiVersion: "v1", kind: live.kind, name: live.metadata.name, uid: live.metadata.uid! });
    }
    for (const claim of await unlessForbidden(findNeedingClaims(live, uses, reader)) ?? []) {
      // An owner reference cannot cross namespaces, so a claim in another namespace is replaced by its volume.
      const owner = claim.metadata.namespace === live.metadata.namespace
        ? claim
        : await unlessForbidden(reader.get(VOLUMES, `${getField(claim, "spec", "volumeName")}`));
      if (owner) {
        owners.push({ apiVersion: "v1", kind: owner.kind, name: owner.metadata.name, uid: owner.metadata.uid! });
      }
    }
  }
  if (owners.length === 0) return;
  const saved = await readSaved(ctx, live);
  const ownerReferences = new Map([...saved?.metadata.ownerReferences ?? [], ...owners].map((one) => [one.uid, one]));
  const secret = {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { ...saved?.metadata ?? getSavedKey(live), ownerReferences: [...ownerReferences.values()] },
    data: Object.fromEntries([...secretData(saved), ...data]),
  };
  await unlessForbidden(target.client[saved ? "update" : "create"](SECRETS, secret, getOptions(ctx)));
}

/**
 * Removes a key from the copy that {@link saveRemovedKeys} has made, once the original Secret has that key again with
 * the same value. Call it after an apply.
 */
export async function dropRestoredKeys(
  ctx: Context,
  manifest: Unstructured,
  { live, object: applied }: { live?: Unstructured | undefined; object: Unstructured },
): Promise<void> {
  const { release, target, client, signal, renderRef } = ctx;
  const listKeys = (secret: Unstructured | undefined): string => [...secretData(secret).keys()].sort().join();
  if (!isSecret(manifest) || listKeys(live) === listKeys(manifest)) return;
  const render = await tryGetRender(client, release.metadata, renderRef);
  if (!render?.clusterValues?.length) return;
  const saved = await readSaved(ctx, applied);
  const restored = secretData(applied);
  const data = [...secretData(saved)].filter(([key, value]) => restored.get(key) !== value);
  if (!saved || data.length === secretData(saved).size) return;
  const guard = new DeletionGuard({ target, release, signal, cause: "prune", ...impersonation(release) });
  await unlessForbidden<unknown>(
    data.length > 0
      ? target.client.update(SECRETS, { ...saved, data: Object.fromEntries(data) }, getOptions(ctx))
      : guard.delete(SECRETS, saved),
  );
}

/**
 * Returns the keys of the live Secret whose values may have been generated. Each key maps to the name of the last
 * Render that has it.
 */
async function findGeneratedKeys(
  { release, client, renderRef }: Context,
  live: Unstructured,
): Promise<Map<string, string>> {
  const { renders = [], renderRef: appliedRef } = release.status ?? {};
  const keys = new Map<string, string>();
  // If another Release applied the Secret, treat every key as generated. Only that Release's Renders would show which
  // keys were generated, and they were deleted with it.
  if (isInherited(live, release) && (await tryGetRender(client, release.metadata, renderRef))?.clusterValues) {
    return new Map(secretData(live).keys().map((key) => [key, renderRef]));
  }
  let isApplied = false;
  for (const row of renders.toReversed()) {
    const render = await tryGetRender(client, release.metadata, row.renderRef);
    const versions = selectVersions(release, live, render);
    for (const key of versions.flatMap((version) => [...selectGeneratedData(version, render!, row).keys()])) {
      keys.getOrInsert(key, row.renderRef);
    }
    isApplied ||= row.renderRef === appliedRef;
    if (isApplied && versions.length > 0) break;
  }
  return keys;
}

function isInherited(live: Unstructured, release: Release): boolean {
  return wasApplied(live) && checkOwnership(live, release) !== "own";
}

function readSaved(ctx: Context, secret: Unstructured): Promise<Unstructured | undefined> {
  const options = { ...impersonation(ctx.release), signal: ctx.signal };
  return unlessForbidden(ignoreNotFound(ctx.target.client.get<Unstructured>(SECRETS, getSavedKey(secret), options)));
}

function getSavedKey({ metadata: { namespace = "", name } }: Unstructured): { namespace: string; name: string } {
  return { namespace, name: getRemovedKeysName(name) };
}

function getOptions({ release, signal }: Context): WriteOptions {
  return { ...impersonation(release), signal, fieldManager: FIELD_MANAGER };
}
