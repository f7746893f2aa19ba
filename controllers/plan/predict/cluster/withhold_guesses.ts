/** Relates the merged objects to their earlier manifests, and withholds the dry runs that would confirm a guess. @module */
import { goesToHub, GROUP } from "../../../../shared/api/mod.ts";
import { checkOwnership, formatOwner } from "../../../../shared/cluster/apply/mod.ts";
import { StatusError, type Unstructured } from "../../../../shared/kube/client/mod.ts";
import { isPrerequisite, secretData, tryGetRender } from "../../../../shared/render/pipeline/mod.ts";
import type { EntryKey } from "../../../../shared/status/inventory/mod.ts";
import { createManifestFinder } from "../../../../shared/hub/mod.ts";
import { findLive } from "../../../../shared/release/changes/live.ts";
import type { ObjectPreview } from "../../../../shared/release/preview/object_preview.ts";
import { listGuesses, SUBSTITUTE } from "../guesses.ts";
import type { ClusterContext, Rollout } from "./cluster_context.ts";
import { mapLimit } from "../../../../shared/base/runtime/mod.ts";
import { hasSecretInputs } from "../../../../shared/masking/mod.ts";

type Objects = readonly Unstructured[];

/** One object in each Render. */
interface Versions {
  merged: Unstructured;
  /** The manifests that the author of the change may read. */
  shown: (Unstructured | undefined)[];
  /** The base with its real values. */
  real: Unstructured | undefined;
}

const IDENTITY = /^\/(apiVersion|kind|metadata\/(name|namespace))$/;
/** The fields that Kubernetes defaults or that controllers commonly set. Their live values count as public. */
const PUBLIC_FIELD = new RegExp(`^/spec/(.*/)?(${
  [
    "image|replicas|type|protocol|scheme|targetPort|sessionAffinity|defaultMode|volumeMode|schedulerName|apiVersion",
    "maxSurge|maxUnavailable|partition|parallelism|completions|completionMode|terminationMessagePath|whenDeleted",
    "whenScaled|kind|\\w+(Policy|Seconds|Threshold|Limit)",
  ].join("|")
})$`);
/** The same for Convoy's own kinds. */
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
  previews: readonly ObjectPreview[],
): Promise<ObjectPreview[]> {
  const { release, peers, findings } = ctx;
  const { base, merged: { candidate }, deployed } = rollout;
  const findMerged = createManifestFinder(candidate, release);
  const findShown = createManifestFinder(base?.shown ?? [], release);
  const findReal = createManifestFinder(base?.real ?? [], release);
  const isPublic = deployed && listHiddenRenders(ctx, rollout).length === 0;
  const findDeployed = createManifestFinder(isPublic ? deployed.objects : [], release);
  let earlier: Promise<Objects[]> | undefined;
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
    let versions: Versions = { merged, shown: [findShown(key), findDeployed(key)], real: findReal(key) };
    const isArriving = release.spec.observeOnly && !versions.shown.some(Boolean);
    if (ownership === "other" || isArriving) {
      const owner = ownership === "other" ? formatOwner(live) : peers.findObserver(key);
      const { shown, real = live } = peers.findBase(owner, key);
      // The new owner has none of the real values, so even an unchanged placeholder counts as an edit.
      versions = { merged, shown: [listGuesses(real, shown, real).length > 0 ? undefined : shown], real };
    }
    let field = findGuess(versions, live);
    if (field && isPublic && ownership === "own") {
      const renders = await (earlier ??= loadEarlierRenders(ctx));
      const shown = [...versions.shown, ...renders.map((objects) => createManifestFinder(objects, release)(key))];
      field = findGuess({ ...versions, shown }, live);
    }
    if (!field) return preview;
    if (isArriving) return "it exists, and a plan compares a change only with the objects that the Release already has";
    return ownership === "none" && !release.spec.observeOnly
      ? "it exists and would be adopted, and a plan does not compare a change with an object that Convoy does not manage"
      : `the change edits ${field}, whose live value may be secret, so it may be rejected, recreated or restarted`;
  });
  return results.filter((result, i): result is ObjectPreview => {
    if (typeof result === "string") findings.addGap("Limitation", previews[i]!.key, result);
    return typeof result !== "string";
  });
}

/** After an unfinished rollout, objects can still be those of an earlier Render. Returns the ones without hidden values. */
async function loadEarlierRenders(ctx: ClusterContext): Promise<Objects[]> {
  const { release } = ctx;
  const rows = (release.status?.renders ?? []).slice(0, -1).filter(({ inputs }) => !inputs || inputs.pure);
  const renders = await Promise.all(rows.map(({ renderRef }) => tryGetRender(ctx.client, release.metadata, renderRef)));
  return renders.flatMap((render) => render && !hasSecretInputs(release, [render]) ? [render.objects] : []);
}

/** Returns a field in which the manifest overwrites a live value that no readable manifest has, whichever actor has set it. */
function findGuess({ merged, shown, real }: Versions, live: Unstructured): string | undefined {
  const listPaths = (from: Unstructured | undefined, to: Unstructured | undefined) =>
    listGuesses(encodeSecret(merged), encodeSecret(from), encodeSecret(to))
      .filter(([path, value]) => !IDENTITY.test(path) && !isHarmless(value)).map(([path]) => path);
  const isPublic = (path: string) =>
    PUBLIC_FIELD.test(path) || (live.apiVersion.startsWith(`${GROUP}/`) && HUB_DEFAULT.test(path));
  const [paths = [], ...others] = shown.map((manifest) => listPaths(manifest, live));
  const guess = listPaths(shown[0], real)[0] ??
    paths.find((path) => !isPublic(path) && others.every((other) => other.includes(path)));
  return guess?.slice(1).replaceAll("/", ".");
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
