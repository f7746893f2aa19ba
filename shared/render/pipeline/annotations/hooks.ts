/**
 * Reads hook annotations. Hooks run during a rollout or an uninstall and are not inventory entries. Convoy's annotation takes
 * precedence over Argo CD's, and that over Helm's.
 *
 * @module
 */
import { durationMs, type HookRecord, parseDuration, type ReleaseStatus } from "../../../api/mod.ts";
import { isObject, type JsonValue } from "../../../base/json/mod.ts";
import { isFiniteCustomKind } from "../../../cluster/health/mod.ts";
import { parseApiVersion, type Unstructured } from "../../../kube/client/mod.ts";
import { isPrerequisite } from "./crds.ts";
import { own, type Wording, words } from "../wording.ts";

export type HookPhase = HookRecord["phase"];
/** Selects which hooks of a chart run. */
export type RolloutAction = NonNullable<NonNullable<ReleaseStatus["history"]>[number]["action"]>;

type ArgoHooks = NonNullable<ReleaseStatus["history"]>[number]["argoHooks"];

/** The comma-separated phases of a hook. On a live object, the phase that it was created for. */
const HOOK_ANNOTATION = "convoy.kumodo.io/hook";
const WEIGHT = `${HOOK_ANNOTATION}-weight`;
const TIMEOUT = `${HOOK_ANNOTATION}-timeout`;
const DELETE_POLICY = `${HOOK_ANNOTATION}-delete-policy`;
/** Marks a Helm test that runs. As a part of the Render, it makes enabling the tests start a rollout. */
const RUNS_AS_TEST = `${HOOK_ANNOTATION}-test`;
const ARGO = "argocd.argoproj.io/hook";
const HELM = "helm.sh/hook";
const WAVE = "convoy.kumodo.io/wave";
const SYNC_WAVE = "argocd.argoproj.io/sync-wave";

/** A phase, optionally limited to one action. */
type Trigger = readonly [HookPhase, RolloutAction?];

const TRIGGERS: Readonly<Record<string, Readonly<Record<string, Trigger>>>> = {
  [HOOK_ANNOTATION]: {
    PreApply: ["PreApply"],
    PostApply: ["PostApply"],
    PreDelete: ["PreDelete"],
    PostDelete: ["PostDelete"],
    OnFailure: ["OnFailure"],
  },
  [ARGO]: {
    PreSync: ["PreApply"],
    Sync: ["Sync"],
    PostSync: ["PostApply"],
    PreDelete: ["PreDelete"],
    PostDelete: ["PostDelete"],
    SyncFail: ["OnFailure"],
  },
  [HELM]: {
    "pre-install": ["PreApply", "Install"],
    "post-install": ["PostApply", "Install"],
    "pre-upgrade": ["PreApply", "Upgrade"],
    "post-upgrade": ["PostApply", "Upgrade"],
    "pre-rollback": ["PreApply", "Rollback"],
    "post-rollback": ["PostApply", "Rollback"],
    "pre-delete": ["PreDelete"],
    "post-delete": ["PostDelete"],
    "test": ["Test"],
    "test-success": ["Test"],
  },
};
const ACTIONS: readonly RolloutAction[] = ["Install", "Upgrade", "Rollback"];

/** Hooks that only `helm test` runs. */
const TEST_HOOKS: ReadonlySet<string> = new Set(["test", "test-success", "test-failure"]);
const POLICIES: readonly string[] = ["beforehookcreation", "hooksucceeded", "hookfailed"];

export interface HookSettings {
  /** Hooks of one phase run in ascending order of weight. The weight of a Sync hook is its wave. */
  weight: number;
  /** Helm hooks run one at a time. Other hooks of equal weight run concurrently. */
  isSequential: boolean;
  /** Whether the hook is waited for and can fail, as a Job does. Other hooks succeed when they are applied. */
  runsToCompletion: boolean;
  /**
   * Whether the delete policy requires a rollout to delete the hook's existing object before it applies the hook. Even
   * if this is false, a rollout recreates a hook that runs to completion.
   */
  deleteBefore: boolean;
  /** The results after which its object is deleted. */
  deleteAfter: readonly ("Succeeded" | "Failed")[];
  /** The hook's timeout in milliseconds. Defaults to the Release's `spec.timeout`. */
  timeout?: number;
}

interface HookDeclaration {
  /** The annotation that takes precedence. */
  annotation: string;
  values: readonly string[];
  triggers: readonly Trigger[];
}

function parseHook(object: Unstructured): HookDeclaration | undefined {
  const { annotations } = object.metadata;
  const annotation = annotations && [HOOK_ANNOTATION, ARGO, HELM].find((name) => annotations[name] !== undefined);
  if (!annotation) return undefined;
  const text = annotation === HELM ? annotations[annotation]!.toLowerCase() : annotations[annotation]!;
  const values = splitList(text);
  const known = TRIGGERS[annotation]!;
  const triggers = values.flatMap((value) => Object.hasOwn(known, value) ? [known[value]!] : [])
    .filter(([phase]) => phase !== "Test" || annotations[RUNS_AS_TEST] === "true");
  // Sync is also put on long-lived objects just to order them. Recreating those in every rollout would lose data.
  const isRegular = triggers.every(([phase]) => phase === "Sync") && !isAwaited(object, annotation) &&
    !deletePolicy(annotations, annotation);
  return { annotation, values, triggers: isRegular ? [] : triggers };
}

/**
 * Whether a rollout waits for the hook to finish. It always waits for a Job or a Pod. It also waits for a custom kind
 * that finishes, such as a Tekton PipelineRun, unless the object is a Helm hook. Helm does not wait for custom kinds,
 * and charts rely on that.
 */
function isAwaited(object: Unstructured, tool: string): boolean {
  const { group, kind } = getGroupVersionKind(object);
  return runsToCompletion({ group, kind }) || (tool !== HELM && isFiniteCustomKind(group, kind));
}

function deletePolicy(annotations: Readonly<Record<string, string>>, tool: string): string | undefined {
  return [HOOK_ANNOTATION, tool, ARGO, HELM].map((name) => annotations[`${name}-delete-policy`]).find(Boolean);
}

/** Whether the annotations include the hook annotation of any tool. */
export function hasHookAnnotation(annotations: JsonValue | undefined): boolean {
  return isObject(annotations) && [HOOK_ANNOTATION, ARGO, HELM].some((name) => annotations[name]);
}

function splitList(text: string | undefined): string[] {
  return (text ?? "").split(",").map((value) => value.trim()).filter(Boolean);
}

export function isHook(object: Unstructured): boolean {
  const found = parseHook(object);
  return found !== undefined && (found.annotation === HOOK_ANNOTATION || found.triggers.length > 0);
}

/** Makes a Helm test a hook of the phase Test. Returns any other object as it is. */
export function enableTest(object: Unstructured): Unstructured {
  const annotations = { ...object.metadata.annotations, [RUNS_AS_TEST]: "true" };
  const marked = { ...object, metadata: { ...object.metadata, annotations } };
  return hookPhases(marked, "Install").includes("Test") ? marked : object;
}

/** Whether the object is an Argo CD hook that runs in its wave. */
export function isSyncHook(object: Unstructured): boolean {
  return hookPhases(object, "Upgrade").includes("Sync");
}

/** Whether the object is neither applied nor run. */
function isSkipped(object: Unstructured): boolean {
  const found = parseHook(object);
  if (!found || found.annotation === HOOK_ANNOTATION || found.values.length === 0) return false;
  return found.annotation === ARGO
    ? found.values.includes("Skip")
    : found.triggers.length === 0 && found.values.every((value) => TEST_HOOKS.has(value));
}

/** Returns the objects that the inventory lists: all except hooks, skipped objects and prerequisites. */
export function selectManagedObjects(objects: readonly Unstructured[]): readonly Unstructured[] {
  const managed = objects.filter((object) => !isPrerequisite(object) && !isHook(object) && !isSkipped(object));
  return managed.length < objects.length ? managed : objects;
}

/**
 * Returns the phases in which the hook runs for this action.
 * @param argoHooks selects the hooks that run as in Argo CD, which does not distinguish an install from an upgrade
 */
export function hookPhases(object: Unstructured, action: RolloutAction, argoHooks?: ArgoHooks): HookPhase[] {
  const triggers = parseHook(object)?.triggers ?? [];
  const isEither = triggers.length > 0 && action !== "Rollback" &&
    (argoHooks === "All" || (argoHooks === "ExceptJobs" && !isAwaited(object, ARGO)));
  const selected = triggers.filter(([, only = action]) => only === action || (isEither && only !== "Rollback"));
  return [...new Set(selected.map(([phase]) => phase))];
}

/** Returns what the hook's annotation calls the phase, such as `PreSync` or `pre-install,pre-upgrade`. */
export function nameHookPhase(object: Unstructured, phase: HookPhase): string {
  const { annotation = HOOK_ANNOTATION, values = [] } = parseHook(object) ?? {};
  return values.filter((value) => TRIGGERS[annotation]![value]?.[0] === phase).join(",") || phase;
}

/** Whether the object is a hook that runs in an install but not in an upgrade, so that Helm never updates it. */
export function isInstallOnlyHook(object: Unstructured): boolean {
  return hookPhases(object, "Install").length > 0 && hookPhases(object, "Upgrade").length === 0;
}

export function isPreRollbackHook(object: Unstructured): boolean {
  return parseHook(object)?.triggers.some(([phase, only]) => phase === "PreApply" && only === "Rollback") ?? false;
}

/** Returns each combination of phase and action in which the hook runs. */
export function hookSlots(object: Unstructured): string[] {
  return ACTIONS.flatMap((action) => hookPhases(object, action).map((phase) => `${phase} ${action}`));
}

/**
 * Returns the slots that an object occupies, and those that no object of the same name may occupy. A chart can have an
 * install hook and an upgrade hook with one name.
 */
export function identitySlots(object: Unstructured): { occupies: string[]; excludes: string[] } {
  if (isSkipped(object)) return { occupies: [], excludes: [] };
  if (!isHook(object)) return { occupies: ["regular"], excludes: ["regular", "hook"] };
  const slots = hookSlots(object);
  // Charts define a ServiceAccount both as a hook and as a regular object. That cannot work for a Job.
  const mayShare = parseHook(object)!.annotation === HELM && !runsToCompletion(getGroupVersionKind(object));
  if (mayShare) return { occupies: slots, excludes: slots };
  return { occupies: [...slots, "hook"], excludes: [...slots, "regular"] };
}

/** Reads a hook's settings. Invalid values count as unset, and {@link hookProblems} reports them. */
export function hookSettings(object: Unstructured): HookSettings {
  const annotations = object.metadata.annotations ?? {};
  const tool = parseHook(object)?.annotation ?? HOOK_ANNOTATION;
  const weight = annotations[weightAnnotation(object)] ?? "";
  const timeout = annotations[TIMEOUT];
  const policy = deletePolicy(annotations, tool) ?? (tool === HOOK_ANNOTATION ? "" : "BeforeHookCreation");
  // As in Helm, no policy deletes a CustomResourceDefinition, which would delete all objects of its kind.
  const policies = object.kind === "CustomResourceDefinition" ? [] : splitList(policy).map(normalizePolicy);
  return {
    weight: /^[+-]?\d+$/.test(weight) ? Number(weight) : 0,
    isSequential: tool === HELM,
    runsToCompletion: isAwaited(object, tool),
    deleteBefore: policies.includes("beforehookcreation"),
    deleteAfter: (["Succeeded", "Failed"] as const).filter((end) => policies.includes(`hook${end.toLowerCase()}`)),
    ...(timeout !== undefined && isDuration(timeout) ? { timeout: durationMs(timeout) } : {}),
  };
}

/** Argo CD's `HookSucceeded` and Helm's `hook-succeeded` are equivalent. */
function normalizePolicy(policy: string): string {
  return policy.toLowerCase().replaceAll("-", "");
}

function weightAnnotation(object: Unstructured): string {
  const helm = `${HELM}-weight`;
  const tool = parseHook(object)?.annotation;
  const names = isSyncHook(object)
    ? [WAVE, SYNC_WAVE]
    : tool === HELM
    ? [WEIGHT, helm, SYNC_WAVE]
    : [WEIGHT, SYNC_WAVE];
  return names.find((name) => object.metadata.annotations?.[name] !== undefined) ?? helm;
}

function isDuration(text: string): boolean {
  return (parseDuration(text) ?? 0) >= 1000;
}

/** Validates a hook's annotations. Those of other tools are as lenient as in those tools. */
export function hookProblems(object: Unstructured): Wording[] {
  const annotations = object.metadata.annotations ?? {};
  const problems: Wording[] = [];
  const reject = (annotation: string, expected: string) => {
    const shown = JSON.stringify(annotations[annotation]!.slice(0, 100));
    problems.push(
      words`annotation ${own(annotation)} of ${object.kind} "${object.metadata.name}" must be ${
        own(expected)
      }, not ${shown}`,
    );
  };
  const isOwn = annotations[HOOK_ANNOTATION] !== undefined;
  if (isOwn) {
    const { values, triggers } = parseHook(object)!;
    const phases = Object.keys(TRIGGERS[HOOK_ANNOTATION]!).join(", ");
    if (triggers.length === 0 || triggers.length < values.length) reject(HOOK_ANNOTATION, `one or more of ${phases}`);
  }
  if (!isHook(object)) return problems;
  const weight = weightAnnotation(object);
  if (!weight.startsWith(HELM) && !/^[+-]?\d{1,6}$/.test(annotations[weight]!)) reject(weight, "an integer");
  const policy = annotations[DELETE_POLICY];
  if (policy !== undefined && !splitList(policy).every((value) => POLICIES.includes(normalizePolicy(value)))) {
    reject(DELETE_POLICY, "one or more of BeforeHookCreation, HookSucceeded, HookFailed");
  }
  const timeout = annotations[TIMEOUT];
  if (timeout !== undefined && !isDuration(timeout)) reject(TIMEOUT, "a duration of at least 1s, such as 90s or 1h30m");
  return problems;
}

/** Describes a hook or a skipped object. Returns undefined for a regular object. */
export function describeHook(object: Unstructured): string | undefined {
  const found = parseHook(object);
  if (isSkipped(object)) return `is skipped (${found!.annotation}: ${found!.values.join(",")})`;
  if (!isHook(object)) return undefined;
  const texts = [...Map.groupBy(found!.triggers, ([phase]) => phase)].map(([phase, triggers]) =>
    [phase, triggers.flatMap(([, action]) => action ? `on ${action.toLowerCase()}` : []).join(" and ")].join(" ").trim()
  );
  const { weight } = hookSettings(object);
  return `is a hook: ${texts.join(", ")}${weight === 0 ? "" : `, weight ${weight}`}`;
}

/** Whether a hook runs to completion. That is so for a Job, for a Pod, and for another kind if `awaited` is set. */
export function runsToCompletion({ group, kind, awaited }: Pick<HookRecord, "group" | "kind" | "awaited">): boolean {
  return (group === "batch" && kind === "Job") || (!group && kind === "Pod") || awaited === true;
}

/** On a live hook object: the start time of the rollout or uninstall that created it. */
export const RUN_ANNOTATION = `${HOOK_ANNOTATION}-run`;

type HookRun = Pick<HookRecord, "phase" | "run">;

/** Returns the annotations that {@link belongsToHookRun} checks. */
export function hookRunAnnotations({ phase, run = "" }: HookRun): Record<string, string> {
  return { [HOOK_ANNOTATION]: phase, [RUN_ANNOTATION]: run };
}

/** Whether a live object was created for this run. */
export function belongsToHookRun(live: Unstructured, run: HookRun): boolean {
  return Object.entries(hookRunAnnotations(run)).every(([name, value]) => live.metadata.annotations?.[name] === value);
}

/** Whether a live object was created as a hook, optionally of the given phase. */
export function wasCreatedAsHook({ metadata: { annotations = {} } }: Unstructured, phase?: HookPhase): boolean {
  return annotations[RUN_ANNOTATION] !== undefined && (phase === undefined || annotations[HOOK_ANNOTATION] === phase);
}

export function getGroupVersionKind(
  { apiVersion, kind }: Unstructured,
): { group: string; version: string; kind: string } {
  return { ...parseApiVersion(apiVersion), kind };
}
