/** Checks whether a hook that Convoy has rendered is the same as a hook that another tool has run. @module */
import { parseJson } from "../../base/json/mod.ts";
import { asStrings, getField } from "../../base/json_fields/mod.ts";
import { desiredObject, estimateTakeover, impersonation } from "../../cluster/apply/mod.ts";
import { diffPaths, formatPath, parsePattern, withLiveTracking } from "../../cluster/drift/mod.ts";
import { unlessThrown } from "../../base/errors/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import type { LiveObject } from "../changes/live.ts";
import type { TakeoverContext } from "./last_deployment.ts";

const IGNORED = [
  "/metadata/namespace",
  "/metadata/generateName",
  ...["hook", "hook-test", "hook-run", "hook-render"].map((name) => `/metadata/annotations/convoy.kumodo.io~1${name}`),
].map(parsePattern);

/** Whether two manifests are equal. It ignores their namespace and the tools' tracking labels and annotations. */
export function isSameHook(
  recorded: Unstructured,
  rendered: Unstructured,
  isSameName: (recorded: string, rendered: string) => boolean,
): boolean {
  return diffPaths(withLiveTracking(recorded, recorded), withLiveTracking(rendered, recorded), {
    ignore: IGNORED,
    same: (path, a, b) => formatPath(path).endsWith("/metadata/name") && isSameName(`${a}`, `${b}`),
  }).length === 0;
}

/** Whether a live object was created from this manifest, under any name. */
export async function isCreatedFrom(
  { release, target, signal }: TakeoverContext,
  { live, resource }: LiveObject,
  manifest: Unstructured,
): Promise<boolean> {
  const text = live.metadata.annotations?.["kubectl.kubernetes.io/last-applied-configuration"];
  const applied = text && unlessThrown(SyntaxError, () => parseJson(text));
  const named = { ...manifest, metadata: { ...manifest.metadata, name: live.metadata.name } };
  if (getField(applied, "metadata")) {
    // Copy the live object's tracking labels and annotations into both manifests, so that the comparison ignores them.
    // Only the live object shows which ones the deploying tool has set.
    return isSameHook(
      withLiveTracking(withoutHookFinalizer(applied as unknown as Unstructured), live, release),
      withLiveTracking(withoutHookFinalizer(named), live, release),
      () => false,
    );
  }
  const desired = desiredObject(named, release, resource);
  const estimate = await estimateTakeover(target, resource, desired, release, { ...impersonation(release), signal });
  return estimate !== undefined && diffPaths(estimate.live, estimate.result, { ignore: IGNORED }).length === 0;
}

/** Returns the object without the finalizer that Argo CD adds to each hook that it applies. */
function withoutHookFinalizer(object: Unstructured): Unstructured {
  const finalizers = asStrings(object.metadata.finalizers).filter((one) => one !== "argocd.argoproj.io/hook-finalizer");
  return { ...object, metadata: { ...object.metadata, finalizers } };
}
