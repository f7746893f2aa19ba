/**
 * Plans the changes in a clone's working tree. It runs the same planner as a Convoy server, but in this process.
 * @module
 */
import { computePlan, createEmptyClient, LIMITS, type RenderedChange } from "../../controllers/plan/mod.ts";
import { API_VERSION, type ConvertSettings, formatOrigin, type Plan, type Release } from "../../shared/api/mod.ts";
import {
  type NotChecked,
  type PlanReport,
  readPlanResult,
  readPlanVerdict,
  type ServedPlanReport,
} from "../../shared/api/plan/mod.ts";
import { isObject } from "../../shared/base/json/mod.ts";
import { getString } from "../../shared/base/json_fields/mod.ts";
import type { InputObject } from "../../shared/convert/objects.ts";
import { type Clock, silentLogger } from "../../shared/base/runtime/mod.ts";
import { keyOf, orAbort } from "../../shared/kube/client/mod.ts";
import { getReleaseInformers } from "../../shared/release/common/mod.ts";
import type { Capabilities, Engines } from "../../shared/render/pipeline/mod.ts";
import { takeEngines } from "../local/command_engines.ts";
import type { RoleOptions } from "../../shared/role/mod.ts";
import { readObjectFiles } from "../local/object_files.ts";
import { UsageError } from "../common/output.ts";
import { createStandIn } from "./cluster.ts";
import { type ConvertedRoot, convertRoot, NAMESPACE, REPOSITORY } from "./conversions.ts";
import type { Applier } from "./entry_points/entry_point.ts";
import { expandSets } from "./expand_sets.ts";
import { createHub, createRepository, listSources } from "./hub.ts";
import { LocalPredictor } from "./local_predictor.ts";
import { omitUnaffected } from "./omit_unaffected.ts";
import { writeManifests } from "./output_folder.ts";
import { withoutRepeatedCharts } from "./repeated_charts.ts";
import { describeParents, listParents } from "./parents.ts";
import { findRoots, type LocalRoot } from "./roots.ts";
import { openSnapshots, type Snapshots } from "./snapshots.ts";
import { createLocalSources } from "./sources.ts";
import { hasUnknownApplications, isCluster, listMissingClusters, listUnreadChanges } from "./unknown_applications.ts";
import { DOCUMENTATION, listUnreadFiles } from "./unread_files.ts";

export interface LocalPlanOptions {
  folder: string;
  base: string | undefined;
  entries: string[];
  /** The files of `--with`. */
  files: string[];
  allowedHosts: string[];
  plugins: ConvertSettings["plugins"];
  exclude: string[] | undefined;
  capabilities: Capabilities;
  outputDir: string | undefined;
}

export interface LocalPlanIo {
  clock: Clock;
  signal: AbortSignal;
  /** Called with a description of each step when it starts. */
  onProgress(text: string): void;
}

/**
 * The longest delay that a timer allows. It disables the planner's own timeout, because `--timeout` already limits the
 * whole command.
 */
const MAX_TIMER_MS = 2 ** 31 - 1;

const NO_DRY_RUN: NotChecked = {
  cause: "Limitation",
  isCaveat: true,
  message: "Nothing had a dry run, because a local plan uses no cluster. " +
    "Unknown kinds, schema errors and changes of immutable fields can therefore pass unnoticed",
};

/**
 * Returns the report of `convoy plan --local`. If `io.signal` aborts, it throws the signal's reason.
 * @throws Error if the clone or a given file cannot be used
 */
export async function planLocal(options: LocalPlanOptions, io: LocalPlanIo): Promise<ServedPlanReport> {
  const { clock, signal, onProgress } = io;
  const objects = await readGivenObjects(options.files);
  onProgress("Reading the clone");
  await using clone = await openSnapshots({ folder: options.folder, base: options.base, signal });
  using cleanup = new DisposableStack();
  const engines = withoutRepeatedCharts(takeEngines());
  cleanup.defer(() => engines.close());
  const found = await orAbort(findRoots(clone, { entries: options.entries, objects }), signal);
  const snapshots = await orAbort(omitUnaffected(clone, found.roots), signal);
  const roots: ConvertedRoot[] = [];
  for (const root of snapshots.changed.length > 0 ? found.roots : []) {
    onProgress(`Finding the applications of ${root.name}`);
    roots.push(await orAbort(convertRoot(withPlugins(root, options.plugins), snapshots, { engines, clock }), signal));
  }
  const renders = new Map<string, [Release, RenderedChange]>();
  const exclude = options.exclude?.flatMap((text) => [
    text,
    ...found.appliers.filter(({ path }) => path === text).map(({ name }) => name),
  ]);
  const input = { snapshots, roots, objects, engines, appliers: found.appliers };
  const { report: computed, expanded } = await runEngine(input, { ...options, exclude }, io, (release, rendered) => {
    if (options.outputDir) renders.set(keyOf(release), [release, rendered]);
  });
  const report = describeParents(computed, found.appliers);
  if (options.outputDir) await writeManifests(options.outputDir, [...renders.values()], found.appliers);
  for (const message of found.failures) report.notChecked.push({ cause: "Failure", message });
  const changed = snapshots.changed.filter((path) => !DOCUMENTATION.test(path));
  // If an application has failed, Convoy does not know which files it reads, and could wrongly call them unread.
  const isComplete = readPlanResult(report) === "Changed" || readPlanResult(report) === "Unchanged";
  const unread = isComplete
    ? await orAbort(listUnreadFiles(clone, expanded, found.appliers, hasUnknownApplications(roots)), signal)
    : [];
  const change = { roots, appliers: found.appliers, changed, unread, exclude: exclude ?? [] };
  if (changed.length > 0) {
    report.notChecked.push(...await orAbort(listMissingClusters(change, objects.some(isCluster)), signal));
  }
  if (isComplete) report.notChecked.push(...await orAbort(listUnreadChanges(change), signal));
  if (report.releases.length > 0) report.notChecked.unshift(NO_DRY_RUN);
  if (found.notes.length > 0) report.notes = found.notes;
  return {
    apiVersion: API_VERSION,
    kind: "PlanReport",
    metadata: { name: "local", namespace: NAMESPACE },
    result: readPlanResult(report),
    verdict: readPlanVerdict(report),
    ...report,
  };
}

async function readGivenObjects(files: readonly string[]): Promise<InputObject[]> {
  const documents = await readObjectFiles(files);
  return documents.map(({ value, location }) => {
    if (isObject(value) && value.apiVersion && value.kind && getString(value, "metadata", "name")) {
      return { object: value, location };
    }
    throw new UsageError(`Cannot use ${location} for --with: it needs apiVersion, kind and metadata.name`);
  });
}

function withPlugins({ name, base, merged }: LocalRoot, plugins: ConvertSettings["plugins"]): LocalRoot {
  const add = (settings: ConvertSettings): ConvertSettings => ({ ...settings, ...plugins && { plugins } });
  return { name, ...base && { base: add(base) }, ...merged && { merged: add(merged) } };
}

interface EngineInput {
  snapshots: Snapshots;
  roots: ConvertedRoot[];
  objects: InputObject[];
  engines: Engines;
  appliers: Applier[];
}

async function runEngine(
  { snapshots, roots: converted, objects, engines, appliers }: EngineInput,
  { allowedHosts, capabilities, exclude }: LocalPlanOptions,
  { clock, signal, onProgress }: LocalPlanIo,
  onPredicted: (release: Release, rendered: RenderedChange) => void,
): Promise<{ report: PlanReport; expanded: ConvertedRoot[] }> {
  const { artifacts } = snapshots;
  // Set `pullRequest` so that the planner treats this as a pull request Plan. The planner limits any other Plan to the
  // permissions of its creator, and a local plan has no creator.
  const plan = {
    apiVersion: API_VERSION,
    kind: "Plan",
    metadata: { name: "local", namespace: NAMESPACE },
    spec: { source: { name: REPOSITORY }, ref: snapshots.headCommit, pullRequest: 0, exclude },
  } as Plan;
  const sources = listSources([createRepository(converted), ...converted.flatMap(({ base }) => base.objects)]);
  const change = await createLocalSources(snapshots, { sources, allowedHosts, clock, onProgress }).open(plan, signal);
  if ("notFetched" in change) throw new Error(change.notFetched);
  using cleanup = new DisposableStack();
  // Close `change` here too, because an aborted `computePlan` returns before it has closed `change`.
  cleanup.defer(() => change.close());
  const expanded = await Promise.all(converted.map((root) => expandSets(root, change, artifacts, exclude ?? [])));
  const roots = expanded.map(({ root }) => root);
  const { informers, targets } = createHub(roots);
  const errors: unknown[] = [];
  // Collect the errors that the planner logs, and throw the first one below. Otherwise the report would only tell the
  // user to read the server's log, which a local plan does not have.
  const logger = Object.assign(Object.create(silentLogger), {
    error: (_: string, error: unknown) => errors.push(error),
  });
  const options = {} as RoleOptions;
  const deps = { client: createEmptyClient(), clock, logger, artifacts, informers, targets, options, signal };
  const predictor = new LocalPredictor({
    ...deps,
    engines,
    standIn: createStandIn(roots, objects.map(({ object }) => object), capabilities, appliers),
    findConversion: ({ metadata }, { digest }) =>
      roots.find(({ name }) => name === metadata.name)?.[digest === snapshots.base.digest ? "base" : "merged"],
  }, {
    hasCapabilities: Boolean(capabilities.kubeVersion && capabilities.moreApiVersions),
    onRender: ({ metadata, spec }) => onProgress(`Rendering ${spec.convertedFrom?.name ?? metadata.name}`),
    isParent: createParentTest(roots),
    onPredicted,
  });
  cleanup.defer(() => predictor.close());
  const report = await computePlan(
    { ...deps, ...getReleaseInformers(deps), predictor, limits: { ...LIMITS, timeoutMs: MAX_TIMER_MS } },
    { open: () => Promise.resolve(change) },
    plan,
    signal,
  );
  if (errors.length > 0) throw errors[0];
  const { baseCommit, headCommit, head } = snapshots;
  const commits = headCommit === baseCommit ? [] : [{ revision: headCommit, ...head }];
  const notChecked = [...report.notChecked, ...expanded.flatMap(({ gaps }) => gaps)];
  return { report: { ...report, isLocal: true, commits, notChecked }, expanded: roots };
}

function createParentTest(roots: readonly ConvertedRoot[]): (release: Release) => boolean {
  const parents = listParents(roots.flatMap(({ base, merged }) => [base, merged]));
  return ({ spec: { convertedFrom } }) => convertedFrom !== undefined && parents.has(formatOrigin(convertedFrom));
}
