/** Relates the merged objects to their earlier manifests, and withholds the dry runs that would confirm a guess. @module */
import { goesToHub, GROUP, type Release, rendersSecrets } from "../../../../shared/api/mod.ts";
import { getObject } from "../../../../shared/base/json_fields/mod.ts";
import { checkOwnership, formatOwner, wasApplied } from "../../../../shared/cluster/apply/mod.ts";
import { CLAIMS } from "../../../../shared/cluster/deletion/mod.ts";
import { StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import {
  createCounterpartFinder,
  createMask,
  isPrerequisite,
  secretData,
  type StoredRender,
  tryGetRender,
} from "../../../../shared/render/pipeline/mod.ts";
import { entryId, type EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { findLive } from "../../../../shared/release/changes/live.ts";
import { predictRestart } from "../../../../shared/release/diff/mod.ts";
import type { ObjectPreview, ObjectsInput } from "../../../../shared/release/preview/object_preview.ts";
import { previewObjects } from "../../../../shared/release/preview/preview_rollout.ts";
import { listGuesses, listUnknownPaths, SUBSTITUTE } from "../guesses.ts";
import type { ClusterContext, Rollout } from "./cluster_context.ts";
import { isKeptSecret, KEPT_SECRET, withKeptValues } from "../kept_secrets.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { hasSecretInputs } from "../../../../shared/masking/mod.ts";

type Objects = readonly Unstructured[];
type Finder = (object: Unstructured) => Unstructured | undefined;

/** One object in each Render. */
interface Versions {
  merged: Unstructured;
  /** The manifests that the author of the change may read. */
  shown: (Unstructured | undefined)[];
  /** The object's manifests from the Release's stored Renders that may hold secret values. Those values are masked. */
  masked?: (Unstructured | undefined)[];
  /** The base with its real values. */
  real: Unstructured | undefined;
}

const POD_ANNOTATIONS = "/spec/template/metadata/annotations/";
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";
const IDENTITY = /^\/(apiVersion|kind|metadata\/(name|namespace))$/;
/** The fields that Kubernetes defaults or that controllers commonly set. Their live values count as public. */
const PUBLIC_FIELD = new RegExp(`^/spec/(.*/)?(${
  [
    "image|replicas|type|protocol|scheme|targetPort|sessionAffinity|defaultMode|volumeMode|schedulerName|apiVersion",
    "maxSurge|maxUnavailable|partition|parallelism|completions|completionMode|terminationMessagePath|whenDeleted",
    "whenScaled|kind|\\w+(Policy|Seconds|Threshold|Limit)",
  ].join("|")
})$`);
/**
 * Matches the fields whose live values a plan may reveal in a leftover object. A leftover object is a
 * PersistentVolumeClaim or a Namespace that an uninstall has kept on the cluster.
 */
const LEFT_FIELD =
  /^\/(metadata\/(labels\/|annotations\/helm\.sh\/resource-policy$)|spec\/(accessModes|resources|storageClassName))/;
/** Matches the fields of Convoy's own kinds that have defaults. A plan need not keep their live values secret. */
const HUB_DEFAULT = new RegExp(`^/spec/(.*/)?(${
  [
    "clusterWave|desiredState|timeout|interval|pruneHandover|scope|serviceAccountName|count|path|version|key|mode|limit",
    "onFailure|unreachableTimeout|commits|when|as|upTo|approval|timeZone|onUnmatch|maxDelete|deletionDelay|groupWait",
    "events/\\d+",
  ].join("|")
})$`);

/** Returns the Renders whose values the report must not depend on. */
export function listHiddenRenders({ release }: ClusterContext, { base, merged, deployed }: Rollout): Objects[] {
  const real = base && base.real !== base.shown ? [base.real] : [];
  const isHidden = deployed && (real.length > 0 || merged.replacesUnknownChart || hasSecretInputs(release, [deployed]));
  return isHidden ? [...real, deployed.objects] : real;
}

/** Reports each object that may hold a guess as not checked, and returns the other previews. */
export async function withholdGuesses(
  ctx: ClusterContext,
  rollout: Rollout,
  input: Required<ObjectsInput>,
  previews: readonly ObjectPreview[],
): Promise<ObjectPreview[]> {
  const { release, peers, findings } = ctx;
  const { base, merged: { candidate }, deployed } = rollout;
  const findMerged = createManifestFinder(candidate, release);
  const findShown = createManifestFinder(base?.shown ?? [], release);
  const findReal = createManifestFinder(base?.real ?? [], release);
  const isPublic = deployed && listHiddenRenders(ctx, rollout).length === 0;
  const findDeployed = createManifestFinder(isPublic ? deployed.objects : [], release);
  let retained: Promise<Record<"plain" | "masked", Finder[]>> | undefined;
  let probe: Promise<Objects> | undefined;
  const results = await mapLimit(previews, async (preview): Promise<ObjectPreview | string> => {
    const { key, cause } = preview;
    const merged = findMerged(key);
    const live = merged && (cause instanceof StatusError ? await readLive(ctx, key) : preview.live);
    if (!merged || !live) return preview;
    const ownership = checkOwnership(live, release);
    // The rollout does not adopt such an object, so the conflict replaces the result of the dry run.
    if (ownership === "none" && goesToHub(release, key.group) && !isPrerequisite(merged)) {
      return { key, live, desired: merged };
    }
    const manifest = !findShown(key) && isKeptSecret(live, release) &&
      createManifestFinder(input.rendered.objects, release)(key);
    const kept = manifest && withKeptValues(release, key, { manifest, live, probe: await (probe ??= rollout.probe()) });
    // Do not repeat the dry run if the manifest has kubectl's last-applied annotation. The annotation is a copy of the
    // Secret's data, and `withKeptValues` has not replaced the values in it.
    if (kept && !kept.metadata.annotations?.[LAST_APPLIED]) {
      const result = await previewInstead(input, key, kept);
      // Report the repeated dry run only if it succeeded. A rejection may be caused by the dummy values that
      // `withKeptValues` inserts, and its message may quote a live value of the Secret.
      if (result && !result.cause && !result.error && !result.effect) return { ...result, note: KEPT_SECRET };
    }
    let versions: Versions = { merged, shown: [findShown(key), findDeployed(key)], real: findReal(key) };
    const isArriving = release.spec.observeOnly && !versions.shown.some(Boolean);
    if (ownership === "other" || isArriving) {
      const owner = ownership === "other" ? formatOwner(live) : peers.findObserver(key);
      const { shown, real = live } = peers.findBase(owner, key);
      // The new owner has none of the real values, so even an unchanged placeholder counts as an edit.
      versions = { merged, shown: [listGuesses(real, shown, real).length > 0 ? undefined : shown], real };
    }
    let paths = findGuesses(versions, live);
    if (ownership === "none" && ["Namespace", CLAIMS.kind].includes(key.kind) && wasApplied(live)) {
      paths = paths.filter((path) => !LEFT_FIELD.test(path));
    }
    if (paths.length > 0 && ownership === "own") {
      const { plain, masked } = await (retained ??= loadRetainedRenders(ctx, isPublic));
      const shown = [...versions.shown, ...plain.map((find) => find(merged))];
      // The plan has already replaced each value that overwrites a hidden one with the dummy `SUBSTITUTE`. In a Pod
      // annotation, such as a checksum, the dummy always differs from the live value, although the real value may equal
      // it. Count these annotations as guesses, so that the plan does not report a false restart.
      const substituted = Object.entries(getPodAnnotations(merged)).filter(([, value]) => value === SUBSTITUTE);
      paths = [
        ...findGuesses({ ...versions, shown, masked: masked.map((find) => find(merged)) }, live),
        ...substituted.map(([name]) => POD_ANNOTATIONS + name),
      ];
      if (paths.length > 0 && paths.every((path) => path.startsWith(POD_ANNOTATIONS))) {
        const names = paths.map((path) => path.slice(POD_ANNOTATIONS.length));
        const certain = await previewWithLiveAnnotations(input, key, live, names);
        if (certain) return certain;
      }
    }
    if (paths.length === 0) return preview;
    const field = paths[0]!.slice(1).replaceAll("/", ".");
    if (isArriving) {
      return "it exists but is new to this Release, and a plan compares a change only with the objects that the Release already has";
    }
    return ownership === "none" && !release.spec.observeOnly
      ? "it exists and would be adopted, and a plan does not compare a change with an object that Convoy does not manage"
      : `the change edits ${field}, whose live value may be secret, so it may be rejected, recreated or restarted`;
  });
  return results.filter((result, i): result is ObjectPreview => {
    if (typeof result === "string") findings.addGap("Limitation", previews[i]!.key, result);
    return typeof result !== "string";
  });
}

/**
 * Repeats the dry run of a workload, with the Pod annotations in `names` (typically checksums) reset to their live
 * values. Returns the result only if the workload is still rejected, recreated or restarted, because that outcome does
 * not depend on those annotations.
 */
async function previewWithLiveAnnotations(
  input: Required<ObjectsInput>,
  key: EntryKey,
  live: Unstructured,
  names: readonly string[],
): Promise<ObjectPreview | undefined> {
  const original = createManifestFinder(input.rendered.objects, input.release)(key);
  if (!original) return undefined;
  const manifest = structuredClone(original);
  const annotations = getPodAnnotations(manifest);
  for (const name of names) {
    if (Object.hasOwn(getPodAnnotations(live), name)) annotations[name] = getPodAnnotations(live)[name]!;
    else delete annotations[name];
  }
  const result = await previewInstead(input, key, manifest);
  return result && (result.cause || result.effect || predictRestart(result).length > 0) ? result : undefined;
}

/** Repeats the dry run of one object with another manifest. */
async function previewInstead(
  input: Required<ObjectsInput>,
  key: EntryKey,
  manifest: Unstructured,
): Promise<ObjectPreview | undefined> {
  const original = createManifestFinder(input.rendered.objects, input.release)(key);
  const find = createCounterpartFinder([manifest]);
  const { results } = await previewObjects({
    ...input,
    rendered: { ...input.rendered, objects: input.rendered.objects.map((one) => one === original ? manifest : one) },
    plan: { ...input.plan, isChanged: (object) => find(object) !== undefined },
  }, true);
  return results.find((one) => entryId(one.key) === entryId(key));
}

function getPodAnnotations(workload: Unstructured): ReturnType<typeof getObject> {
  return getObject(workload, "spec", "template", "metadata", "annotations");
}

/**
 * Loads the Release's stored Renders. For each Render, it returns a function that finds an object's manifest. A live
 * object can come from any Render, because the cluster can be behind the branch or have an unfinished rollout.
 * @param isPublic true if neither the deployed manifests nor those from before the change hold secret values. If it is
 * false, every Render is masked
 */
async function loadRetainedRenders(
  { release, client }: ClusterContext,
  isPublic = false,
): Promise<Record<"plain" | "masked", Finder[]>> {
  const finders: Record<"plain" | "masked", Finder[]> = { plain: [], masked: [] };
  await mapLimit(release.status?.renders ?? [], async ({ renderRef, inputs }) => {
    const render = await tryGetRender(client, release.metadata, renderRef);
    if (!render) return;
    const isPlain = isPublic && (!inputs || inputs.pure) && !hasSecretInputs(release, [render]);
    if (isPlain) finders.plain.push(createCounterpartFinder(render.objects));
    else finders.masked.push(createMaskedFinder(release, render));
  });
  return finders;
}

/**
 * Returns a function that finds an object's manifest in the Render. The manifest is masked as in a diff. Values that
 * Helm's `lookup` read from Secrets are masked too.
 *
 * The function finds nothing in two cases, because masking would be unreliable:
 * - The Render has secret inputs besides `lookup`, such as a Secret with Helm values.
 * - The Render does not record which parts to mask.
 */
export function createMaskedFinder(release: Release, render: StoredRender): Finder {
  const records = [render.hiddenSpans, ...render.lookedUpSecrets ? [render.lookupSpans] : []];
  if (records.includes(undefined) || render.secretInputs || rendersSecrets(release)) return () => undefined;
  const recorded = { ...render, hiddenSpans: records.join(" ") };
  const find = createCounterpartFinder(render.objects);
  let mask: ReturnType<typeof createMask> | undefined;
  return (object) => {
    const manifest = find(object);
    return manifest && (mask ??= createMask(release, [recorded])).forObjects([manifest])(manifest);
  };
}

/**
 * Returns the paths of the fields in which the change overwrites a hidden value. A live value is hidden unless it
 * appears in a manifest that the change's author may read. It does not matter who set the value. A dry run of such a
 * field would let the author test a guess, because it shows whether the new value equals the hidden one.
 */
function findGuesses({ merged, shown, masked = [], real }: Versions, live: Unstructured): string[] {
  const listPaths = (from: Unstructured | undefined, to: Unstructured | undefined) =>
    listGuesses(encodeSecret(merged), encodeSecret(from), encodeSecret(to))
      .filter(([path, value]) => !IDENTITY.test(path) && !isHarmless(value)).map(([path]) => path);
  const isPublic = (path: string) =>
    PUBLIC_FIELD.test(path) || (live.apiVersion.startsWith(`${GROUP}/`) && HUB_DEFAULT.test(path));
  const [paths = [], ...others] = shown.map((manifest) => listPaths(manifest, live));
  const known = masked.filter(Boolean).map(encodeSecret);
  if (known.length > 0) others.push(listUnknownPaths(encodeSecret(merged), encodeSecret(shown[0]), live, known));
  return [
    ...listPaths(shown[0], real),
    ...paths.filter((path) => !isPublic(path) && others.every((other) => other.includes(path))),
  ];
}

function isHarmless(value: unknown): boolean {
  return typeof value === "boolean" || value === SUBSTITUTE || value === btoa(SUBSTITUTE);
}

/** Moves `stringData` to `data`, as the API server does. */
function encodeSecret(object: Unstructured | undefined): unknown {
  if (object?.kind !== "Secret") return object;
  const { stringData: _, ...rest } = object;
  return { ...rest, data: Object.fromEntries(secretData(object)) };
}

async function readLive(ctx: ClusterContext, key: EntryKey): Promise<Unstructured | undefined> {
  try {
    return (await findLive(ctx, key))?.live;
  } catch (error) {
    // The dry run starts with the same read, so it has compared nothing.
    if (error instanceof StatusError && error.code === 403) return undefined;
    throw error;
  }
}
