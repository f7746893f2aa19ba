/** The text in which tables, `convoy status` and the web UI show `status.versions`. @module */
import { listShownSteps, summarizeRevision } from "./sets/set_actions.ts";
import { formatCount, formatList, formatNames } from "../../base/format/mod.ts";
import type { Release, ReleaseSet } from "../kinds/types.ts";
import type { StepStatus } from "../kinds/release_set_status.ts";
import type { ReleaseVersion } from "../kinds/release_status.ts";

/**
 * The label of a version that is shown next to the running one, as in `web:1.1 -> web:1.2 (failed)`. `in Git` marks the
 * desired version of a Release that only observes. The other values describe the version's rollout.
 */
export type RolloutPhase = "rolling out" | "failed" | "stopped" | "pending" | "in Git";

/** Whether the version is being rolled out, or is the desired version of a Release that only observes. */
export function isAhead(phase: RolloutPhase): boolean {
  return phase === "rolling out" || phase === "in Git";
}

/** One aspect of `status.versions`, such as its images. */
export interface VersionChange {
  running: string[];
  rollout?: { items: string[]; phase: RolloutPhase };
}

/** The number of items in a summary. */
const MAX_SUMMARY_ITEMS = 3;

/** The maximum number of images and charts that a set records for a step. A list of this length may be incomplete. */
export const MAX_STEP_VERSIONS = 10;

/** Returns the deployed revision. If the Release only observes, returns the one that the cluster is compared with. */
export function readRevision({ status }: Release): string | undefined {
  return (status?.observedSince ? status.next : status?.source)?.revision;
}

/** Returns the images. A last item such as `+3` counts those that the status omits. */
export function readImages(release: Release): VersionChange {
  return readChange(
    release,
    ({ images = [], omittedImages }) => omittedImages ? [...images, `+${omittedImages}`] : images,
  );
}

/** Returns the chart as `NAME-VERSION`. */
export function readChart(release: Release): VersionChange {
  return readChange(release, ({ chart }) => chart ? [`${chart.name}-${chart.version}`] : []);
}

/** Returns the chart and the first images without their registries. During a rollout, it has only those that change. */
export function summarizeVersion(release: Release): VersionChange {
  const chart = readChart(release);
  const images = readImages(release);
  const running = [...chart.running, ...images.running];
  const phase = (chart.rollout ?? images.rollout)?.phase;
  const summarize = (items: string[]): string[] => {
    const hidden = items.slice(MAX_SUMMARY_ITEMS).reduce((sum, item) => sum + (/^\+/.test(item) ? Number(item) : 1), 0);
    return [...items.slice(0, MAX_SUMMARY_ITEMS).map(shortenImage), ...hidden > 0 ? [`+${hidden}`] : []];
  };
  if (!phase) return { running: summarize(running) };
  const next = [...chart.rollout?.items ?? chart.running, ...images.rollout?.items ?? images.running];
  const removed = running.filter((item) => !next.includes(item));
  const added = next.filter((item) => !running.includes(item));
  const isReplacement = removed.length > 0 && added.length > 0;
  return {
    running: summarize(isReplacement ? removed : running),
    rollout: { items: summarize(isReplacement ? added : next), phase },
  };
}

/** Omits the rollout if it does not change the listed items. */
export function readChange({ status }: Release, list: (version: Partial<ReleaseVersion>) => string[]): VersionChange {
  const observed = status?.observedSince ? status.versions?.observed : undefined;
  const { running, rollout } = observed ? { ...observed, rollout: observed.desired } : status?.versions ?? {};
  const current = running ? list(running) : [];
  const items = rollout ? list(rollout) : current;
  if (items.toSorted().join() === current.toSorted().join()) return { running: current };
  if (observed) return { running: current, rollout: { items, phase: "in Git" } };
  const result = status?.history?.at(-1)?.result ?? "Progressing";
  const phase = result === "Progressing"
    ? "rolling out"
    : /^(Succeeded|Suspended)$/.test(result)
    ? "stopped"
    : "failed";
  return { running: current, rollout: { items, phase } };
}

/** Returns text such as `web:1.1`, `web:1.1 -> web:1.2 (failed)` or `web:1.2 (stopped)`, or "" if there is no version. */
export function formatVersionChange({ running, rollout }: VersionChange, separator = ","): string {
  if (!rollout) return running.join(separator);
  const next = `${rollout.items.join(separator) || "<none>"} (${rollout.phase})`;
  return running.length > 0 ? `${running.join(separator)} -> ${next}` : next;
}

/** Reverses {@link formatVersionChange}. The items contain no spaces or commas. */
export function parseVersionChange(text: string): VersionChange {
  const split = (list = ""): string[] => list && list !== "<none>" ? list.split(",") : [];
  const match = /^(?:(\S+) -> )?(\S+) \((.+)\)$/.exec(text);
  if (!match) return { running: split(text) };
  return { running: split(match[1]), rollout: { items: split(match[2]), phase: match[3] as RolloutPhase } };
}

/** Returns `web:1.2` for `registry.example.com/team/web:1.2`. A digest is abbreviated. */
export function shortenImage(image: string): string {
  return image.replace(/^.*\//, "").replace(/@sha\d+:([0-9a-f]{7})[0-9a-f]*$/, "@$1");
}

/** Splits `NAME-VERSION`, which is also the form of the label `helm.sh/chart`. */
export function parseChart(text: string): ReleaseVersion["chart"] {
  const [, name, version] = /^(.+?)-(v?\d+(?:\.\d.*)?)$/.exec(text) ?? [];
  return name && version ? { name, version } : undefined;
}

/** Returns the images without their registries, and the chart. */
export function listVersionItems({ chart, images = [] }: Partial<ReleaseVersion> = {}): string[] {
  const items = [...new Set(images.map(shortenImage))];
  return chart ? items.toSpliced(1, 0, `${chart.name}-${chart.version}`) : items;
}

/** Returns the images and the chart with which a step of a set has run a revision. */
export function listStepVersions(
  set: Pick<ReleaseSet, "status">,
  step: number,
  revision: string | undefined,
): string[] {
  return sortItems(set, step, listRevisionVersions(set, step, revision));
}

export function formatStepVersions(
  set: Pick<ReleaseSet, "status">,
  step: number,
  revision: string | undefined,
): string {
  return formatItems(listStepVersions(set, step, revision));
}

/**
 * Returns the images and charts that run on a step's clusters as `running`. If the step's revision has images or charts
 * that do not run yet, returns those as `rollout`.
 */
export function readRunningVersions(set: Pick<ReleaseSet, "status">, status: StepStatus): VersionChange {
  const { step, state, revision, trigger, versions: { running = [], rollout } = {} } = status;
  // A Release that has not started on the step's revision knows nothing about it.
  const isDue = state === "Failed" || state === "Progressing" || trigger === "Pin" || trigger === "Rollback";
  const { items, phase } = rollout ?? {
    items: isDue && status.versions ? listRevisionVersions(set, step, revision) : [],
    phase: state === "Failed" ? "failed" : "pending",
  };
  // Find the images and charts that do not run yet. If `running` has been cut to its maximum length, an image can run
  // without being listed. In that case, report an image or chart only if `running` lists another version of it.
  const replaced = running.filter((item) => !items.includes(item)).map(removeVersion);
  const added = items.filter((item) =>
    !running.includes(item) && (running.length < MAX_STEP_VERSIONS || replaced.includes(removeVersion(item)))
  );
  return {
    running: sortItems(set, step, running),
    ...added.length > 0 && { rollout: { items: sortItems(set, step, added), phase } },
  };
}

function removeVersion(item: string): string {
  return /^[^:@]+(?=[:@])/.exec(item)?.[0] ?? parseChart(item)?.name ?? item;
}

/** Returns a text such as `web:1.2 -> web:1.1 (failed)`. */
export function formatRunningVersions(set: Pick<ReleaseSet, "status">, status: StepStatus): string {
  const { running, rollout } = readRunningVersions(set, status);
  const list = (items: string[]): string[] => items.length > 0 ? [formatItems(items)] : [];
  return formatVersionChange({
    running: list(running),
    ...rollout && { rollout: { ...rollout, items: list(rollout.items) } },
  });
}

function listRevisionVersions({ status }: Pick<ReleaseSet, "status">, step: number, id: string | undefined): string[] {
  return status?.history?.findLast((entry) => entry.step === step && entry.revision === id && entry.versions)
    ?.versions ?? [];
}

/** Those that vary come first. */
function sortItems({ status }: Pick<ReleaseSet, "status">, step: number, items: readonly string[]): string[] {
  const entries = status?.history?.filter((entry) => entry.step === step) ?? [];
  const count = (item: string): number => entries.filter(({ versions }) => versions?.includes(item)).length;
  return items.toSorted((a, b) => count(a) - count(b));
}

function formatItems(items: readonly string[]): string {
  if (items.length < MAX_STEP_VERSIONS) return formatNames(items, MAX_SUMMARY_ITEMS);
  return `${items.slice(0, MAX_SUMMARY_ITEMS).join(", ")} and at least ${items.length - MAX_SUMMARY_ITEMS} more`;
}

/** Returns the versions that a set's steps run, such as `staging: web:1.2; prod: web:1.1`, or only one if they are equal. */
export function formatSetVersions(set: ReleaseSet): string {
  const steps = listShownSteps(set).map((status) =>
    [status.name ?? `step ${status.step}`, formatRunningVersions(set, status)] as const
  );
  if (new Set(steps.map(([, versions]) => versions)).size === 1) return steps[0]![1];
  return formatList(steps.filter(([, versions]) => versions).map((step) => step.join(": ")));
}

/**
 * Returns a text such as `4f2a9c1 on 1 of 3 clusters, 9b2d4e0 on 2`. Returns undefined if all clusters of the step run
 * the step's revision.
 */
export function describeDeployed(set: Pick<ReleaseSet, "status">, { step, deployed }: StepStatus): string | undefined {
  const names = (deployed?.revisions ?? []).map(({ revision }) => summarizeRevision(set, revision, step).version);
  return deployed?.revisions.map(({ revision, clusters }, i) => {
    const isUnique = revision && names[i] && names.filter((name) => name === names[i]).length === 1;
    const name = isUnique ? names[i] : revision ? `revision ${revision}` : "another version";
    return `${name} on ${clusters}${i === 0 ? ` of ${formatCount(deployed.clusters, "cluster")}` : ""}`;
  }).join(", ");
}
