/** Finds the Releases whose problem is only the effect of another one on the page. @module */
import type { ReleaseInventory, ReleaseSet } from "../../../../shared/api/mod.ts";
import { OWNER_ANNOTATION } from "../../../../shared/api/browser/mod.ts";
import {
  getRolloutCondition,
  listCausingChildren,
  parseAwaitedParent,
  readApplicationState,
} from "../../../../shared/api/state/mod.ts";
import { useGetAll } from "../api/hooks.ts";
import { apiPath, type KubeObject, RELEASE_INVENTORIES } from "../api/resources.ts";
import { isRoot } from "./applications.ts";
import { CHILD_FAILING, type FleetApplication, type FleetRelease } from "./model.ts";

/** Each of these parents needs a request. */
const MAX_PARENTS = 30;

export type Child = FleetRelease | ReleaseSet;

export interface Effects {
  /** The parents that only report the state of their children. */
  parents: ReadonlySet<FleetRelease>;
  /** The children that wait because their parent has failed, by that parent. */
  waiting: ReadonlyMap<FleetRelease, Child[]>;
}

export function useEffects(applications: readonly FleetApplication[]): Effects {
  const releases = applications.flatMap(({ releases }) => releases);
  const troubled = [
    ...releases.filter(({ state }) => state !== "Ready"),
    ...applications.flatMap(({ set, state }) => set && state !== "Ready" ? set : []),
  ];
  const listed = new Set(troubled.map((one) => `${one.kind} ${toKey(one.metadata)}`));
  const owners = new Set(troubled.map(({ metadata }) => metadata.annotations?.[OWNER_ANNOTATION]));
  // The health of a root that has applied its objects is that of its children.
  const childStates = new Set(applications.filter((one) => !isRoot(one)).map(({ state }) => state));
  const roots = applications.filter(isRoot).flatMap(({ releases }) => releases).filter((root) =>
    mayRepeat(root) && root.statuses[0] === "True" && childStates.has(root.state)
  );
  // Other parents can have workloads of their own.
  const others = releases.filter((one) => mayRepeat(one) && owners.has(toKey(one.metadata)) && !roots.includes(one))
    .slice(0, MAX_PARENTS);
  const { data: inventories } = useGetAll<ReleaseInventory>(
    others.map(({ metadata: { namespace, name } }) => apiPath(RELEASE_INVENTORIES, namespace, name)),
    others.map(({ metadata }) => metadata.resourceVersion).join(),
  );
  const repeating = others.filter(({ state }, index) => {
    const children = listCausingChildren(inventories?.[index], state === "Failing");
    return !inventories || (children.length > 0 && children.every((one) => listed.has(`${one.kind} ${toKey(one)}`)));
  });
  const blocked = new Map(
    releases.filter(({ statuses }) => statuses[0] === "False").map((one) => [toKey(one.metadata), one]),
  );
  const findParent = (child: Child): FleetRelease | undefined => blocked.get(findAwaitedParent(child) ?? "");
  return {
    parents: new Set([...roots, ...repeating]),
    waiting: Map.groupBy(troubled.filter(findParent), (child) => findParent(child)!),
  };
}

/** Returns the applications as they are shown: a parent that fails only because of a child waits for that child. */
export function markFailingParents(
  applications: readonly FleetApplication[],
  { parents }: Effects,
): FleetApplication[] {
  const isRepeating = (release: FleetRelease): boolean => release.state === "Failing" && parents.has(release);
  const mark = (release: FleetRelease): FleetRelease => ({
    ...release,
    state: "Waiting",
    words: [CHILD_FAILING],
    tones: release.tones.map((tone) => tone === "bad" ? "unknown" : tone),
  });
  return applications.map((application) => {
    if (!application.releases.some(isRepeating)) return application;
    const releases = application.releases.map((release) => isRepeating(release) ? mark(release) : release);
    return {
      ...application,
      releases,
      state: readApplicationState(application.set, releases.map(({ state }) => state)),
    };
  });
}

function findAwaitedParent(child: Child): string | undefined {
  return "words" in child ? child.awaitedParent : parseAwaitedParent(getRolloutCondition(child)?.message ?? "");
}

function mayRepeat({ statuses, words }: FleetRelease): boolean {
  return statuses[0] !== "False" && ["Failing", "Waiting"].includes(words.join());
}

function toKey({ namespace, name }: Pick<KubeObject["metadata"], "namespace" | "name">): string {
  return `${namespace}/${name}`;
}
