/** Decides what follows when a chart's lookups have new results. @module */
import { equalJson } from "../../base/json/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { findSkipMarker, wasApplied, withSkipMarker } from "../../cluster/apply/mod.ts";
import { GeneratedTexts } from "./helm/generated_text.ts";
import { hasFields } from "../../cluster/drift/mod.ts";
import { createProblem } from "./common/error.ts";
import { findKeepMarker } from "../../cluster/deletion/mod.ts";
import type { Unstructured } from "../../kube/client/mod.ts";
import { unmarkPrerequisite } from "./annotations/crds.ts";
import { getGroupVersionKind, runsToCompletion, selectManagedObjects } from "./annotations/hooks.ts";
import type { HelmJob, LookupRequest, LookupResponse } from "./engine/contract.ts";
import type { Engines } from "./engine/mod.ts";
import type { TargetReader } from "./helm/target_reader.ts";
import { atRevision, type RenderJob } from "./job/job.ts";
import { applyOrder } from "./manifests/order.ts";
import { ignoreRenderError, type RenderedRelease, renderJob } from "./render.ts";
import { isSecret } from "../../masking/mod.ts";
import { secretData, withLiveValues } from "./secrets/secret_data.ts";
import { createCounterpartFinder, type EarlierObject, keepInstallChecksums } from "./helm/keep_generated.ts";

/** Whether the lookups change the objects. Those that the chart has created itself do not count as new results. */
export function hasNewLookups(rendered: RenderedRelease | undefined, deployed: readonly Unstructured[]): boolean {
  const lookups = rendered?.outputs[0]?.lookups ?? [];
  if (!rendered || lookups.every((lookup) => deployed.some((object) => finds(lookup, object)))) return false;
  const findCreateOnly = createCounterpartFinder(rendered.objects.filter((object) => findSkipMarker(object, object)));
  const isLookedUp = (object: Unstructured): boolean => lookups.some((lookup) => finds(lookup, object));
  const selectOthers = (all: readonly Unstructured[]): Unstructured[] =>
    applyOrder(selectManagedObjects(all)).filter((object) => !isLookedUp(object) && !findCreateOnly(object)).map(
      unmarkPrerequisite,
    );
  return !equalJson(selectOthers(rendered.objects), selectOthers(deployed));
}

/** Whether a chart with lookups has other content for a deployed object that was deleted on the cluster. */
export async function replacesMissingObject(
  rendered: RenderedRelease | undefined,
  deployed: readonly Unstructured[],
  reader: TargetReader,
): Promise<boolean> {
  if (!rendered?.outputs[0]?.lookups.length) return false;
  const findDeployed = createCounterpartFinder(deployed);
  for (const object of selectManagedObjects(rendered.objects)) {
    if (hasContent(findDeployed(object) ?? object, object, rendered)) continue;
    if ((await reader.readLive(object)).state === "NotFound") return true;
  }
  return false;
}

/** Ignores generated values, and the metadata, because its labels change with each version of a chart. */
function hasContent(existing: Unstructured, manifest: Unstructured, { outputs }: RenderedRelease): boolean {
  const generated = new GeneratedTexts(outputs.flatMap((output) => output.generated));
  const isGenerated = (text: string): boolean => generated.split(text).length > 1;
  const { apiVersion: _version, metadata: _metadata, status: _status, ...content } = manifest;
  if (!isSecret(manifest)) return hasFields(existing, content, isGenerated);
  const data = secretData(existing);
  return secretData(manifest).entries().every(([key, value]) =>
    (data.get(key) ?? "") === (value ?? "") || data.has(key) && isGenerated(`${value}`)
  );
}

interface Installation {
  /** Only their identities may affect the result. */
  deployed: readonly Unstructured[];
  /** The objects of the active Render, unless a plan withholds them. */
  stored: readonly Unstructured[];
  engines: Engines;
  reader: TargetReader;
  readLive: EarlierObject;
}

/**
 * Adds the deployed objects that the chart renders only while they, or others of its objects, are missing. They are not
 * updated, so each one that the chart would now create differently causes a warning.
 */
export async function keepCreatedObjects(
  job: RenderJob,
  rendered: RenderedRelease,
  { deployed, stored, engines, reader, readLive }: Installation,
): Promise<RenderedRelease> {
  const lookups = rendered.outputs[0]?.lookups ?? [];
  const own = selectManagedObjects(deployed).filter((object) => lookups.some((lookup) => finds(lookup, object)));
  if (own.length === 0) return rendered;
  const findRendered = createCounterpartFinder(rendered.objects);
  // A Job under the same condition is meant for the install, and would run again if it were recreated.
  const lost = selectManagedObjects(deployed).filter((object) =>
    !findRendered(object) && !findKeepMarker(object, "prune") &&
    (own.includes(object) || !runsToCompletion(getGroupVersionKind(object)))
  );
  if (lost.length === 0) return rendered;
  const dropped = own.filter((object) => !findRendered(object));
  const hidden = dropped.length > 0 ? dropped : own;
  const findStored = createCounterpartFinder(stored);
  const earlier: EarlierObject = async (object) => findStored(object);
  const ifMissing = await renderJob(job, { engines: hideFromLookups(engines, hidden), reader, earlier }).catch(
    ignoreRenderError,
  );
  // A chart that fails without the objects still needs them, although it has no manifests for them.
  const findKept = createCounterpartFinder(ifMissing?.objects ?? dropped.map(toIdentity));
  const objects = [...rendered.objects];
  const notes = [...rendered.notes];
  for (const kept of lost.flatMap((object) => findKept(object) ?? [])) {
    const before = findStored(kept);
    const live = before && (isSecret(kept) ? await readLive(before) : await tryReadLive(reader, before));
    if (!before || !isSecret(kept)) objects.push(withSkipMarker(kept, ifMissing ? "IfNotPresent" : "Ignore"));
    else objects.push(live || !ifMissing ? withLiveValues(before, live) : kept);
    if (!live || !ifMissing || hasContent(live, kept, ifMissing)) continue;
    // A stored Secret follows the cluster, so it shows whether the difference is only a rotation.
    if (isSecret(kept) && hasContent(before, kept, ifMissing)) continue;
    const message = `${kept.kind} "${kept.metadata.name}" was not updated, because the chart creates it only if a ` +
      "lookup finds nothing: to apply the chart's content, delete the object and run convoy sync";
    notes.push(createProblem("", 0, message));
  }
  const looksUpSecrets = rendered.looksUpSecrets || ifMissing?.looksUpSecrets === true;
  return { ...rendered, objects, notes, looksUpSecrets };
}

/**
 * Keeps the deployed checksum of each Secret that the chart reads with `lookup`, if the Secret's data is unchanged, so
 * that workloads do not restart needlessly. See {@link keepInstallChecksums}.
 * @param stored the deployed objects. If unset, the objects that an earlier Release left on the cluster are used
 * @param isByHelm whether Helm deployed the chart last. If so, the live objects are used instead of `stored`
 */
export async function keepLookupChecksums(
  job: RenderJob,
  rendered: RenderedRelease,
  { stored, isByHelm, engines, reader }: Pick<Installation, "engines" | "reader"> & {
    stored: readonly Unstructured[] | undefined;
    isByHelm: boolean;
  },
): Promise<RenderedRelease> {
  if (job.settings.helm?.keepGenerated === false) return rendered;
  const lookups = rendered.outputs[0]?.lookups ?? [];
  const isLookedUp = (object: Unstructured): boolean =>
    isSecret(object) && lookups.some((lookup) => finds(lookup, object));
  const deployed = stored && !isByHelm ? stored : await readInherited(rendered.objects, isLookedUp, reader, isByHelm);
  const own = deployed.filter(isLookedUp);
  if (own.length === 0) return rendered;
  const objects = await keepInstallChecksums(rendered.objects, deployed, isLookedUp, async () => {
    const install = await renderJob(atRevision(job, 1), { engines: hideFromLookups(engines, own), reader }).catch(
      ignoreRenderError,
    );
    return install && { objects: install.objects, checksums: install.outputs[0]!.checksums };
  });
  return { ...rendered, objects: [...objects] };
}

/**
 * Returns the live object for each manifest, with the manifest's `metadata`. It does so only if Convoy or Helm has
 * applied one of the Secrets that the chart reads with `lookup`. Otherwise it returns an empty list.
 */
async function readInherited(
  manifests: readonly Unstructured[],
  isLookedUp: (object: Unstructured) => boolean,
  reader: TargetReader,
  isByHelm: boolean,
): Promise<Unstructured[]> {
  const secrets = await mapLimit(manifests.filter(isLookedUp), (secret) => tryReadLive(reader, secret));
  if (!secrets.some((live) => live && (isByHelm || wasApplied(live)))) return [];
  // A change of an object in the reader's `log` triggers a new render. A change of a workload's status must not, so use
  // a separate reader.
  const unlogged = reader.fork();
  const found = await mapLimit(manifests, async (manifest) => {
    const live = await tryReadLive(unlogged, manifest);
    return live ? [{ ...live, metadata: manifest.metadata }] : [];
  });
  return found.flat();
}

/** Returns the live object, or undefined if it is missing or cannot be read. A failed read does not fail the render. */
async function tryReadLive(reader: TargetReader, manifest: Unstructured): Promise<Unstructured | undefined> {
  const result = await reader.readLive(manifest);
  return result.state === "Found" ? result.object as unknown as Unstructured : undefined;
}

function hideFromLookups(engines: Engines, hidden: readonly Unstructured[]): Engines {
  const hide = (response: LookupResponse): LookupResponse =>
    hidden.some((object) => finds(response.request, object)) ? { request: response.request, object: {} } : response;
  return withHelmJob(engines, (job) => ({ ...job, ...job.lookups && { lookups: job.lookups.map(hide) } }));
}

/** Returns engines that change each job of Helm before they run it. */
export function withHelmJob(engines: Engines, change: (job: HelmJob) => HelmJob): Engines {
  return {
    helm: (job, limits) => engines.helm(change(job), limits),
    kustomize: (job, limits) => engines.kustomize(job, limits),
    jsonnet: (job, limits) => engines.jsonnet(job, limits),
    close() {},
  };
}

function toIdentity({ apiVersion, kind, metadata: { namespace, name } }: Unstructured): Unstructured {
  return { apiVersion, kind, metadata: { ...namespace && { namespace }, name } };
}

function finds({ kind, namespace, name }: LookupRequest, object: Unstructured): boolean {
  return kind === object.kind && name === object.metadata.name &&
    (!namespace || namespace === object.metadata.namespace);
}
