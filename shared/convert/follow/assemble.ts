/** Combines the outcomes of a conversion with the root's last Render, so that a failure removes and changes nothing. @module */
import { API_VERSION, CONVERTED_LIMITS, type ConvertedFrom, formatOrigin, SECRETS_FROM } from "../../api/mod.ts";
import { cloneJson, isObject, type JsonObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import { getId } from "../collector.ts";
import type { OutputObject } from "../conversion.ts";
import { maskCredentials } from "../credentials.ts";
import { getNamespacedName, getObjectKey, type InputObject } from "../objects.ts";
import { addEntryValuesSecrets } from "./entry_values.ts";
import { digestFailedInputs } from "./failed_inputs.ts";
import { type Following, listValuesSecrets, type Root } from "./following.ts";
import { keepHookJobs } from "./hook_jobs.ts";
import type { Outcome } from "./outcomes.ts";
import { type Takeover, Takeovers } from "./takeover.ts";

const SOURCE_KINDS = ["GitRepository", "HelmRegistry", "OCIRegistry"];
/** The only annotation that is passed on. A commit must not instruct the root or the hub through others. */
const HOOKS = "convoy.kumodo.io/hooks";
/** The fields of a Release or a ReleaseSet that name a source. */
const SOURCE_REFERENCE = /"(?:repository|registry|valuesRepository)":"([^"]+)"/g;

/** No commit changes this path, so a placeholder fails only the commits that change its spec. */
const PLACEHOLDER_PATH = ".not-converted";

/** Returns the name of an object's Release, or undefined for a kind that deploys nothing. */
export type NameRelease = (from: InputObject) => string | undefined;

export interface Assembled {
  objects: OutputObject[];
  /** What concerns no single Release. */
  notes: string[];
}

/**
 * Returns the Releases and sources that the root applies as its children. The root is the Release that follows an Argo
 * CD or Flux repository. The children come from the conversion of this commit. If an application fails to convert, it
 * keeps its objects from the root's previous render.
 * @param isStopped asks the cluster whether an Argo CD or Flux object is still stopped by `convoy switch`. It takes the
 * object as `KIND NAMESPACE/NAME`
 */
export async function assemble(
  following: Following,
  nameRelease: NameRelease,
  isStopped?: (key: string) => Promise<boolean>,
): Promise<Assembled> {
  const { root, report } = following;
  const previous = root.previous.objects.filter(isRelease);
  for (const key of root.check?.held ?? []) {
    const from = report.all.get(key)?.from ?? recallObject(previous, key);
    if (from) report.hold(from);
  }
  const origins = previous.length > 0 ? previous.map(readOrigin) : undefined;
  const returning = new Takeovers(root.settings, origins).listReturning(report.all.keys());
  const stopped = await mapLimit(returning, async (key) => await isStopped?.(key) ? [key] : []);
  const takeovers = new Takeovers(root.settings, origins, new Set(stopped.flat()));
  const byKey = new Map(
    [...report.all].map(([key, outcome]) => [key, withBlockers(outcome, root, takeovers.decide(key))]),
  );
  const outcomes = [...byKey.values()];
  const result = new Map<string, OutputObject>();
  const add = (object: OutputObject): void => void result.getOrInsert(getId(object), object);
  const notes = [...report.general];
  const sourceNotes = new Map<string, string[]>();
  for (const { from, outputs, differences, error } of outcomes.filter(({ outputs }) => !outputs.some(isRelease))) {
    if (error !== undefined && nameRelease(from)) continue;
    const texts = (error === undefined ? differences : [error]).map((text) => `${describe(from)}: ${text}`);
    const source = outputs.find(({ kind }) => SOURCE_KINDS.includes(kind));
    (source ? sourceNotes.getOrInsert(source.metadata.name, []) : notes).push(...texts);
  }
  for (const outcome of outcomes) {
    for (const release of outcome.outputs.filter(isRelease)) {
      const inherited = listSourceNames(release).flatMap((name) => sourceNotes.get(name) ?? []);
      const converted = withOrigin(withoutInstructions(release), describeOrigin(root, outcome, inherited));
      addEntryValuesSecrets(getReleaseSpec(converted), listValuesSecrets(root));
      add(converted);
    }
  }
  const kept = new Set<Outcome | undefined>();
  for (const release of previous) {
    const origin = readOrigin(release);
    const own = byKey.get(formatOrigin(origin));
    // The closest object that this conversion has reached decides whether the Release is gone.
    const closest = own ?? origin.parents?.map((key) => byKey.get(key)).find(Boolean);
    if (closest?.error === undefined) continue;
    kept.add(own);
    add(own ? withOrigin(release, { ...origin, ...await describeFailure(following, own) }) : release);
  }
  for (const outcome of outcomes.filter((one) => one.error !== undefined && !kept.has(one))) {
    const name = nameRelease(outcome.from);
    if (!name) continue;
    const isTaken = result.has(`Release/${name}`);
    add(
      await createPlaceholder(
        following,
        isTaken ? following.createName(getObjectKey(outcome.from.object)) : name,
        outcome,
      ),
    );
  }
  const used = new Set([...result.values()].flatMap(listSourceNames));
  const heldSources = root.previous.objects.filter((one) => root.check?.heldSources.includes(getId(one)));
  for (const source of [...heldSources, ...following.listOutputs(), ...root.previous.objects]) {
    if (SOURCE_KINDS.includes(source.kind) && used.has(source.metadata.name)) add(source);
  }
  const objects = [...result.values()].map((object) => withSecretOrigins(withTakeover(object, takeovers), following));
  const lastSpecs = new Map(previous.map((release) => [getId(release), getReleaseSpec(release)]));
  for (const release of objects.filter(isRelease)) keepHookJobs(getReleaseSpec(release), lastSpecs.get(getId(release)));
  return { objects, notes: notes.map(limitText) };
}

/** Returns the Releases that an object had in the last Render. */
export function listLastReleases({ previous }: Root, { object }: InputObject): OutputObject[] {
  const key = getObjectKey(object);
  return previous.objects.filter((one) => isRelease(one) && formatOrigin(readOrigin(one)) === key);
}

export function isPlaceholder({ spec }: OutputObject): boolean {
  return getField(spec, "source", "git", "path") === PLACEHOLDER_PATH;
}

export function isRelease({ kind }: OutputObject): boolean {
  return kind === "Release" || kind === "ReleaseSet";
}

export function getReleaseSpec({ kind, spec }: OutputObject): JsonObject {
  return (kind === "Release" ? spec : ((spec as JsonObject).template as JsonObject).spec) as JsonObject;
}

/** A root that rendered plain manifests before has Releases without an origin. */
export function readOrigin(release: OutputObject): ConvertedFrom {
  return (getReleaseSpec(release).convertedFrom ?? {}) as ConvertedFrom;
}

/**
 * Returns a stub for an Argo CD or Flux object that is missing from this commit's conversion. The stub has only a kind,
 * a name and a file. These come from `previous`, the Releases of the last conversion.
 */
function recallObject(previous: readonly OutputObject[], key: string): InputObject | undefined {
  const origin = previous.map(readOrigin).find((one) => formatOrigin(one) === key);
  if (!origin) return undefined;
  const { kind, namespace, name, file = "" } = origin;
  return { object: { kind, metadata: { namespace, name } }, location: file };
}

/** A commit that adds an obstacle to a switched application fails like one that cannot be converted. */
function withBlockers(outcome: Outcome, { settings }: Root, { isWanted }: Takeover): Outcome {
  const blockers = outcome.blockers?.filter(({ reason }) => reason !== "Restricted" || !settings.ignoreRestrictions) ??
    [];
  const isHeld = isWanted && blockers.length > 0 && outcome.outputs.some(isRelease);
  return isHeld
    ? { from: outcome.from, outputs: [], differences: [], error: blockers[0]!.message }
    : { ...outcome, blockers };
}

/** Lets a Release deploy if the root's spec says so. That includes one that keeps its last conversion. */
function withTakeover(object: OutputObject, takeovers: Takeovers): OutputObject {
  if (!isRelease(object)) return object;
  const { lapsedSwitch: _, ...origin } = readOrigin(object);
  const { isWanted, lapsedSwitch } = takeovers.decide(formatOrigin(origin));
  const release = withOrigin(object, { ...origin, ...lapsedSwitch && { lapsedSwitch } });
  getReleaseSpec(release).observeOnly = !isWanted || origin.blockers !== undefined || isPlaceholder(object);
  return release;
}

function withOrigin(release: OutputObject, origin: ConvertedFrom): OutputObject {
  const copy = cloneJson(release);
  getReleaseSpec(copy).convertedFrom = origin as JsonObject;
  return copy;
}

function withoutInstructions({ metadata: { name, namespace, annotations }, ...release }: OutputObject): OutputObject {
  const hooks = isObject(annotations) && annotations[HOOKS];
  return { ...release, metadata: { name, namespace, ...hooks && { annotations: { [HOOKS]: hooks } } } } as OutputObject;
}

function describeOrigin({ settings: { tool } }: Root, outcome: Outcome, inherited: readonly string[]): ConvertedFrom {
  const { from, keptWithout = [], blockers = [], privateConfigMaps = [], argocd } = outcome;
  const { namespace, name } = getNamespacedName(from.object);
  const parents: string[] = [];
  for (let at = from.parent; at && parents.length < CONVERTED_LIMITS.parents; at = at.parent) {
    parents.push(getObjectKey(at.object).slice(0, 600));
  }
  const differences = [...new Set([...outcome.differences, ...inherited].map(limitText))];
  const omitted = differences.splice(CONVERTED_LIMITS.differences - 1);
  if (omitted.length > 0) differences.push(omitted.length === 1 ? omitted[0]! : `and ${omitted.length} more`);
  const file = getFile(from);
  return {
    tool,
    kind: String(from.object.kind).slice(0, 63),
    namespace: namespace.slice(0, 253) || "default",
    name: name.slice(0, 253),
    ...file && { file: limitText(file) },
    ...parents.length > 0 && { parents },
    ...keptWithout.length > 0 && { keptWithout: parents.filter((key) => keptWithout.includes(key)) },
    ...blockers.length > 0 && {
      blockers: blockers.slice(0, CONVERTED_LIMITS.blockers).map(({ reason, message }) => ({
        reason,
        message: limitText(message),
      })),
    },
    ...privateConfigMaps.length > 0 && { privateConfigMaps },
    ...outcome.applying,
    ...argocd && { argocd },
    ...differences.length > 0 && { differences },
  };
}

/** Omits the line, which an edit of another object would change. */
export function getFile({ location }: InputObject): string {
  return location.replace(/:\d+$/, "");
}

function describe(from: InputObject): string {
  return `${getObjectKey(from.object)}${from.location && ` in ${getFile(from)}`}`;
}

async function describeFailure(
  following: Following,
  { from, error }: Outcome,
): Promise<Pick<ConvertedFrom, "error" | "inputs">> {
  return {
    error: limitText(`Cannot convert ${describe(from)}: ${error}`),
    inputs: await digestFailedInputs(following, from),
  };
}

/** The template of a ReleaseSet would evaluate `${{`. */
export function limitText(text: string): string {
  return maskCredentials(text).replace(/\$+(?=\{\{)/g, "").replace(/\s*\n\s*/g, " ").slice(0, CONVERTED_LIMITS.text)
    .toWellFormed();
}

/** Returns the Release that reports the error of an object that has no other. It never renders. */
async function createPlaceholder(following: Following, name: string, outcome: Outcome): Promise<OutputObject> {
  const { root } = following;
  const spec = {
    cluster: root.settings.cluster,
    source: { git: { repository: root.repository, path: PLACEHOLDER_PATH } },
    observeOnly: true,
    deletionPolicy: "Orphan",
    convertedFrom: { ...describeOrigin(root, outcome, []), ...await describeFailure(following, outcome) },
  };
  const metadata = { name, namespace: root.namespace };
  return { apiVersion: API_VERSION, kind: "Release", metadata, spec: spec as JsonValue };
}

export function listSourceNames(release: OutputObject): string[] {
  const { source, render } = getReleaseSpec(release) as { source: JsonObject; render?: { helm?: JsonObject } };
  const references = [source, (release.spec as JsonObject).items, { ...render?.helm, values: null }];
  return [...stringifyJson(references).matchAll(SOURCE_REFERENCE)].map(([, name]) => name!);
}

function withSecretOrigins(object: OutputObject, { report }: Following): OutputObject {
  const text = report.secrets.size > 0 ? stringifyJson(object.spec) : "";
  const entries = [...report.secrets].filter(([copy]) => text.includes(`"${copy}"`)).sort()
    .map(([copy, { kind, namespace, name, keys }]) => [copy, { kind, namespace, name, keys }]);
  if (entries.length === 0) return object;
  const annotations = {
    ...object.metadata.annotations as JsonObject,
    [SECRETS_FROM]: JSON.stringify(Object.fromEntries(entries)),
  };
  return { ...object, metadata: { ...object.metadata, annotations } };
}
