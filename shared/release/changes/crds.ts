/** Decides what a rollout does with each object of a chart's `crds/`. @module */
import { isCrd } from "../desired/mod.ts";
import { unconfined } from "../../cluster/target/mod.ts";
import { Buffer } from "node:buffer";
import { cloneJson } from "../../base/json/mod.ts";
import {
  checkOwnership,
  desiredObject,
  dryRunApply,
  findSkipMarker,
  getLive,
  impersonation,
  objectKey,
  resolveObjectNamespace,
} from "../../cluster/apply/mod.ts";
import type { Resource, Unstructured } from "../../kube/client/mod.ts";
import { getGroupVersionKind } from "../../render/pipeline/mod.ts";
import type { Uses } from "../context.ts";

/** The field manager for objects in `crds/`. All Releases share it, because they share these objects. */
export const FIELD_MANAGER = "convoy-crds";

interface InstallPlan {
  live: Unstructured | undefined;
  body: Unstructured;
  /** `Apply` is for an object that the Release owns, and `Upgrade` for a shared one. */
  step: "Skip" | "Apply" | "Upgrade" | "Create";
}

export async function planInstall(
  { release, target, signal }: Uses<"release" | "target" | "signal">,
  resource: Resource,
  manifest: Unstructured,
  onlyMissing: boolean,
): Promise<InstallPlan> {
  const body = cloneJson(manifest);
  if (resource.namespaced) body.metadata.namespace = resolveObjectNamespace(manifest, release, resource);
  // This read is not impersonated, so that a ServiceAccount that is confined to a namespace can use an existing CRD.
  const live = await getLive(isCrd(body) ? unconfined(target) : target, resource, objectKey(body), signal);
  const owner = live ? checkOwnership(live, release) : "none";
  const isOwn = owner === "own" || owner === "former";
  // Version 0.1.0 applied crds/ like any other object. Its Releases keep updating the ones that they own.
  const upgrades = release.spec.render.helm?.upgradeCRDs ?? isOwn;
  if (live && (onlyMissing || !upgrades || owner === "other" || findSkipMarker(body, live))) {
    return { live, body, step: "Skip" };
  }
  if (isOwn) {
    body.metadata.annotations = { ...body.metadata.annotations, "convoy.kumodo.io/prune": "Disabled" };
    return { live, body: desiredObject(body, release, resource), step: "Apply" };
  }
  if (live) keepInjectedCa(body, live);
  return { live, body, step: upgrades ? "Upgrade" : "Create" };
}

/** Returns an object from `crds/` before and after {@link installCrds}, or nothing if it stays the same. */
export async function previewCrd(
  ctx: Uses<"release" | "target" | "signal">,
  manifest: Unstructured,
): Promise<{ live?: Unstructured; desired?: Unstructured; note?: string }> {
  const { release, target, signal } = ctx;
  const resource = await target.resourceFor(getGroupVersionKind(manifest));
  if (!resource) return { desired: manifest };
  const { live, body, step } = await planInstall(ctx, resource, manifest, false);
  if (!live) return { desired: body };
  if (step === "Skip") {
    return contains(live.spec, manifest.spec)
      ? {}
      : { note: "differs from the chart's crds/, but will not be updated" };
  }
  const options = { ...impersonation(release), signal };
  const desired = step === "Apply"
    ? (await dryRunApply(target, resource, body, release, { ...options, live }))!.result
    : await target.client.apply<Unstructured>(resource, body, {
      ...options,
      fieldManager: FIELD_MANAGER,
      force: true,
      dryRun: true,
    });
  return { live, desired };
}

/** Preserves the live CA bundle of a conversion webhook. Charts ship a placeholder, which a controller replaces. */
function keepInjectedCa(body: Unstructured, live: Unstructured): void {
  type Spec = { conversion?: { webhook?: { clientConfig?: { caBundle?: string } } } } | undefined;
  const [desired, current] = [body, live].map(({ spec }) => (spec as Spec)?.conversion?.webhook?.clientConfig);
  if (desired?.caBundle === undefined || !current?.caBundle) return;
  if (!Buffer.from(String(desired.caBundle), "base64").includes("BEGIN CERTIFICATE")) {
    desired.caBundle = current.caBundle;
  }
}

/** Whether the live value has everything that the manifest specifies. The server adds defaults and omits empty values. */
export function contains(live: unknown, manifest: unknown): boolean {
  if (typeof manifest !== "object" || manifest === null) return live === manifest || (!manifest && !live);
  return Object.entries(manifest).every(([key, value]) => contains(Object(live)[key], value));
}
