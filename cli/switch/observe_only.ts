/** Changes `spec.observeOnly` where it is defined: in the Release, in its ReleaseSet or in Git. @module */
import { CHANGE_REASON } from "../../shared/api/history/mod.ts";
import { type Release, RELEASE_SETS, RELEASES, type ReleaseSet, SET_ITEM } from "../../shared/api/mod.ts";
import { listWindows, nextOpening } from "../../shared/api/releaseset/mod.ts";
import { findReleaseStep, isCurrent, listSteps } from "../../shared/api/state/mod.ts";
import { equalJson } from "../../shared/base/json/mod.ts";
import { rfc3339 } from "../../shared/base/runtime/mod.ts";
import { keyOf, StatusError } from "../../shared/kube/client/mod.ts";
import { findParent } from "../common/parent.ts";
import { rereadRelease } from "../wait/poll.ts";
import { type Part, type Step, toAdvance } from "./adapter.ts";
import type { ApiConnection } from "../common/connect.ts";
import { findOwningSet } from "../set/client.ts";

type Override = NonNullable<ReleaseSet["spec"]["overrides"]>[number];

/** Plans the change. If it must be made in Git, the result has only `gitChanges`. */
export async function planObserveOnly(
  { client: hub, clock }: ApiConnection,
  release: Release,
  observeOnly: boolean,
  reason: string | undefined,
): Promise<Part> {
  const set = await findOwningSet(hub, release);
  const hasValue = (release.spec.observeOnly ?? false) === observeOnly;
  if (hasValue && !(set && mayChange(set, release))) return {};
  const object = set ?? release;
  const title = `${set ? "ReleaseSet" : "Release"} ${keyOf(object)}`;
  const parent = await findParent(hub, object);
  const cluster = release.spec.cluster.name;
  const item = release.metadata.labels?.[SET_ITEM];
  const override = `{clusters: {names: [${cluster}]}, ${
    item ? `items: [${item}], ` : ""
  }spec: {observeOnly: ${observeOnly}}}`;
  const description = set
    ? `Append ${override} to spec.overrides of ${title}`
    : `Set spec.observeOnly to ${observeOnly} in ${title}`;
  const needsWrite = !hasValue || findOverride(set!, release) === !observeOnly;
  if (parent && set && release.spec.convertedFrom) {
    return { blockers: [`${title} is the conversion of an ApplicationSet, which cannot be switched.`] };
  }
  if (parent && needsWrite) return { gitChanges: [`${description}, in the source of Release ${parent}.`] };
  if (set?.spec.suspend || set?.spec.pins?.length) {
    const command = `convoy ${set.spec.suspend ? "unpause" : "unpin"} releaseset/${set.metadata.name}`;
    return { blockers: [`${title} would not update Release ${keyOf(release)}. Run "${command}".`] };
  }
  const opening = set && !hasValue
    ? nextOpening(listWindows(set.spec, findReleaseStep(set, release)), clock.now())
    : undefined;
  if (opening && opening > clock.now()) {
    return {
      blockers: [
        `${title} cannot update Release ${keyOf(release)} before its next window opens at ${rfc3339(opening)}.`,
      ],
    };
  }
  const resource = set ? RELEASE_SETS : RELEASES;
  const write = async (dryRun: boolean): Promise<void> => {
    const current = set && await hub.get<ReleaseSet>(RELEASE_SETS, set.metadata);
    const overrides = current && setOverride(current.spec.overrides ?? [], cluster, item, observeOnly);
    const metadata = {
      uid: object.metadata.uid,
      ...current && { resourceVersion: current.metadata.resourceVersion },
      ...reason && { annotations: { [CHANGE_REASON]: reason } },
    };
    const body = { metadata, spec: overrides ? { overrides } : { observeOnly } };
    await hub.patch(resource, object.metadata, { type: "merge", body }, { dryRun });
  };
  try {
    if (needsWrite) await write(true);
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    if (error.code !== 409) return { blockers: [`${title} cannot be changed: ${error.message}`] };
  }
  const advance: Step["advance"] = async (signal) => {
    // The set is read first, so that it cannot change the Release unnoticed in between.
    const mayBeUndone = hasValue &&
      mayChange(await hub.get<ReleaseSet>(RELEASE_SETS, set!.metadata, { signal }), release);
    const { spec } = await rereadRelease(hub, release, signal);
    if ((spec.observeOnly ?? false) === observeOnly && !mayBeUndone) return { done: true };
    if (!set) return { failed: `Another client has reverted spec.observeOnly of ${title}` };
    return {
      pending:
        `${title} has not updated the Release, and may need an approval; see "convoy status releaseset/${set.metadata.name}"`,
    };
  };
  const notes = set?.spec.strategy.steps?.length
    ? [
      `${title} rolls out the change of spec.observeOnly in its steps, so their approvals, windows and soak times apply.`,
    ]
    : [];
  const step: Step = needsWrite
    ? { description, request: toAdvance(() => write(false)), advance }
    : { description: `Wait for ${title}`, advance };
  // Treat the change of `observeOnly` as requested if the ReleaseSet already has an override with the new value. The
  // ReleaseSet may still be waiting for an approval before it updates the Release.
  step.isRequested = !needsWrite || (set !== undefined && findOverride(set, release) === observeOnly);
  return { notes, steps: [step] };
}

/** Returns the value of the last override that names the Release's cluster. */
function findOverride({ spec }: ReleaseSet, release: Release): unknown {
  const item = release.metadata.labels?.[SET_ITEM] ?? "";
  return spec.overrides?.findLast(({ clusters, items, spec }) =>
    spec?.["observeOnly"] !== undefined && clusters?.names?.includes(release.spec.cluster.name) &&
    (!items || items.includes(item))
  )?.spec?.["observeOnly"];
}

/** Whether the set may still roll out another value, as after an interrupted run in the opposite direction. */
function mayChange(set: ReleaseSet, release: Release): boolean {
  const { spec, status } = set;
  const override = findOverride(set, release);
  if (override === undefined) return false;
  // A step of a queue finishes an earlier revision first.
  const isQueued = spec.strategy.onChange === "Queue" &&
    listSteps(set).some(({ pending }) => pending && pending.revision !== status?.revision);
  return Boolean(override) !== (release.spec.observeOnly ?? false) || !isCurrent(status, set) || isQueued;
}

/** Reuses the overrides of earlier switches, because a set can have only 100. */
function setOverride(
  overrides: Override[],
  cluster: string,
  item: string | undefined,
  observeOnly: boolean,
): Override[] {
  const build = (names: string[], value: boolean): Override => ({
    clusters: { names },
    ...item && { items: [item] },
    spec: { observeOnly: value },
  });
  const isBuilt = (entry: Override, value: boolean): boolean =>
    equalJson(entry, build(entry.clusters?.names ?? [], value));
  const others = overrides.flatMap((entry) => {
    if (!isBuilt(entry, true) && !isBuilt(entry, false)) return entry;
    const names = entry.clusters!.names!.filter((name) => name !== cluster);
    return names.length > 0 ? { ...entry, clusters: { names } } : [];
  });
  const last = others.at(-1);
  const names = last && isBuilt(last, observeOnly) ? others.pop()!.clusters!.names! : [];
  return [...others, build([...names, cluster], observeOnly)];
}
