/** Decides which applications a commit changes. One counts as changed unless the records show that it is not. @module */
import { posix } from "node:path";
import type { HistoryEntry } from "../api/history/mod.ts";
import {
  followsSameRef,
  getPullRequestRef,
  GROUP,
  listGeneratorNames,
  parseCommit,
  type Release,
  type ReleaseSet,
  type SetRevisionStatus,
  sourceObjectKey,
} from "../api/mod.ts";
import { hasSetExpression } from "../api/releaseset/mod.ts";
import {
  getRevision,
  hasCurrentSteps,
  hasRefusedManifests,
  hasUnrecordedInputs,
  listFileInputs,
  listNewFailures,
  listReferences,
  listShownSources,
  listSuppliers,
  reasonHas,
} from "../api/state/mod.ts";
import { getOwner } from "../cluster/target/mod.ts";
import { parseReleaseKey } from "../hub/mod.ts";
import { type Branch, carryRevisions, MAX_COMMITS } from "../hub/unaffected/mod.ts";
import { keyOf } from "../kube/client/mod.ts";
import { findCondition } from "../kube/controller/mod.ts";
import { type Followed, listReadSources, qualify } from "../releaseset/order/mod.ts";
import { removeHashSuffix } from "../render/inputs/mod.ts";
import { listValuesPaths } from "../render/pipeline/mod.ts";
import { entryId } from "../status/inventory/mod.ts";
import { type BranchInput, type BranchLookup, groupBranchInputs, hasItemsInBranch } from "./branch_inputs.ts";
import { type Application, formatApplication, getChildId, isChildId, isSet, type RelationView } from "./view.ts";

export type ChangeView = BranchLookup & Pick<RelationView, "listParents">;
export type ChangedObject = NonNullable<HistoryEntry["changes"]>[number];

/** The files that an application reads in the branch. */
interface Reads {
  recorded: readonly string[] | undefined;
  /** The age of the commit at which they were recorded. */
  age: number | undefined;
  /** The directories and files that it may read at other commits, such as those that its spec names. */
  named: readonly string[];
}

/** Commits are given by their age in the branch. An instance caches its answers, so it serves one observation. */
export class Changes {
  readonly #reads = new Map<Application, Reads>();
  readonly #concerns = new Map<string, boolean>();
  readonly #objects = new Map<string, readonly ChangedObject[] | undefined>();

  constructor(readonly view: ChangeView, readonly branch: Branch) {}

  /** Whether the commit changes the application's files, its manifest, or an object that it uses. */
  concerns(application: Application, age: number): boolean {
    const id = `${formatApplication(application)} ${age}`;
    if (!this.#concerns.has(id)) {
      // A root can manage itself, and Releases can supply each other.
      this.#concerns.set(id, false);
      this.#concerns.set(id, this.#changesFiles(application, age) || this.changesThroughOthers(application, age));
    }
    return this.#concerns.get(id)!;
  }

  /** Like {@link concerns}, but not for a commit that counts only until a Release has read it. */
  isKnownToChange(application: Application, age: number): boolean {
    return this.concerns(application, age) &&
      (isSet(application) || this.#isExplained(application, age) || !this.#isAboutToRead(application, age));
  }

  #isExplained(application: Application, age: number): boolean {
    return this.branch.touches(age, this.listPaths(application)) || this.changesThroughOthers(application, age);
  }

  /** Returns the age of the newest commit that a revision of a set stands for, or Infinity. */
  findRevisionAge(set: ReleaseSet, id: string | undefined): number {
    return Math.min(...listSourceRevisions(getRevision(set, id)).map((one) => this.branch.findAge(one) ?? Infinity));
  }

  /** Whether the commit changes what another Release applies for the application. */
  changesThroughOthers(application: Application, age: number): boolean {
    const { view } = this;
    const set = isSet(application) ? undefined : view.findSet(application);
    if (set && this.concerns(set, age)) return true;
    const suppliers = listValueSuppliers(application);
    const parents = view.listParents().filter((one) => getChildId(one) !== getChildId(application));
    for (const parent of parents.filter((one) => this.concerns(one, age))) {
      const objects = this.listObjects(parent, age);
      if (objects?.some(({ object }) => usesObject(application, object))) return true;
      if (!objects && [...suppliers, ...this.#listOwners(application)].includes(keyOf(parent))) return true;
    }
    // Other suppliers do not record their changes, so the reader has to show one.
    return suppliers.some((key) => {
      const supplier = view.releases.get(key);
      const isGenerator = !isSet(application) &&
        listGeneratorNames(application).includes(supplier?.metadata.name ?? "");
      if (supplier) {
        return !supplier.spec.hub && this.concerns(supplier, age) && (isGenerator || this.hasReacted(application, age));
      }
      const removed = entryId({ group: GROUP, kind: "Release", name: "", ...parseReleaseKey(key) });
      return parents.some((one) => this.listObjects(one, age)?.some(({ object }) => object === removed) ?? true);
    });
  }

  /** Returns what the commit has changed in a parent's rollouts so far, or undefined if that is not recorded. */
  listObjects(parent: Release, age: number): readonly ChangedObject[] | undefined {
    const id = `${keyOf(parent)} ${age}`;
    if (!this.#objects.has(id)) {
      this.#objects.set(id, []);
      if (this.concerns(parent, age)) this.#objects.set(id, this.#findObjects(parent, age));
    }
    return this.#objects.get(id);
  }

  #findObjects(parent: Release, age: number): readonly ChangedObject[] | undefined {
    const { branch } = this;
    const { history = [] } = parent.status ?? {};
    const isDirect = this.listInputs(parent).map(({ kind }) => kind).join() === "Source";
    if (!isDirect || age >= branch.commits.length - 1 || this.changesThroughOthers(parent, age)) return undefined;
    const first = history.find(({ revision }) => (branch.findAge(revision) ?? Infinity) <= age);
    const isForgotten = first === history[0] && branch.findAge(first?.revision) !== age;
    if (first && (!first.changes || isForgotten)) return undefined;
    return history.flatMap(({ revision, changes = [] }) =>
      changes.filter(({ commits }) => commits.some((one) => (branch.findAge(one) ?? branch.findAge(revision)) === age))
    );
  }

  /** Returns the Releases that apply the application's manifest, or that of its source. */
  #listOwners(application: Application): string[] {
    const sources = isSet(application) ? [] : listFileInputs(application).map(({ use }) => sourceObjectKey(use));
    const objects = [application, ...sources.flatMap((key) => this.view.repositories.get(key) ?? [])];
    return objects.flatMap((object) => getOwner(object)?.release ?? []);
  }

  /** Whether the application has begun, rendered or failed anything since the commit was fetched, or is held from that. */
  hasReacted(application: Application, age: number): boolean {
    const since = Date.parse(this.branch.commits[age]!.fetchedAt) || 0;
    const isRecent = (time = ""): boolean => Date.parse(time) >= since;
    if (application.spec.suspend) return true;
    if (isSet(application)) {
      return !hasCurrentSteps(application) || isRecent(application.status?.revisions?.[0]?.createdAt);
    }
    const { history, next, pin, failedRevisions, conditions } = application.status ?? {};
    const applied = findCondition(conditions, "Applied")?.lastTransitionTime;
    return pin !== undefined ||
      [history?.at(-1)?.startedAt, next?.time, failedRevisions?.at(-1)?.time, applied].some(isRecent);
  }

  /** Returns the inputs through which a Release gets each commit. A set selects the commits of its Releases. */
  listInputs(release: Release): BranchInput[] {
    const set = this.view.findSet(release);
    if (getPullRequestRef(release) || (set && set.spec.strategy.commits !== "Follow")) return [];
    const { repository, commits: [head] } = this.branch;
    return groupBranchInputs(this.view, release, repository, parseCommit(head?.revision)).flat();
  }

  /** Returns the files and directories that the application reads or names. */
  listPaths(application: Application): string[] {
    const { recorded = [], named } = this.#findReads(application);
    return [...recorded, ...named];
  }

  #changesFiles(application: Application, age: number): boolean {
    const { branch } = this;
    const reads = this.#findReads(application);
    const { recorded, named } = reads;
    if (isSet(application) && this.#changesItems(application, age)) return true;
    if (named.length === 0) return false;
    if (branch.touches(age, this.listPaths(application))) return true;
    if (recorded && reads.age !== undefined && !this.#isTouchedBetween(recorded, reads.age, age)) return false;
    // It may read other files at this commit, which only its own records show.
    const fetch = branch.listFetch(age);
    if (this.#isAboutToRead(application, age)) return true;
    const noticed = this.#listNoticed(application);
    return noticed.some((one) => one === age || one === fetch[0]) &&
      !fetch.some((one) => this.#isExplained(application, one));
  }

  #isTouchedBetween(paths: readonly string[], a: number, b: number): boolean {
    for (let age = Math.min(a, b); age < Math.max(a, b); age++) if (this.branch.touches(age, paths)) return true;
    return false;
  }

  /** Patterns cover more than the items, so a commit counts until the set has read it without a new revision. */
  #changesItems(set: ReleaseSet, age: number): boolean {
    const { branch } = this;
    const { directories = [], files = [] } = set.spec.items?.git ?? {};
    if (!hasItemsInBranch(this.view, set, branch.repository)) return false;
    if (!branch.touches(age, [...directories, ...files].map((pattern) => toFixedPath(pattern)))) return false;
    return (branch.findAge(set.status?.itemsRevision) ?? Infinity) > age || this.hasReacted(set, age);
  }

  /** Whether only a reconcile is missing before the application has read the commit. */
  #isAboutToRead(application: Application, age: number): boolean {
    if (this.findReadAge(application) <= age || application.spec.suspend) return false;
    if (isSet(application)) return !hasUnrecordedInputs(application);
    const { reason } = findCondition(application.status?.conditions, "Applied") ?? {};
    const isFetching = this.listInputs(application).every(({ followed }) => !followed.spec.suspend);
    const isAvailable = !reasonHas(reason, "targetUnavailable") ||
      (reason === "NotGranted" && hasRefusedManifests(application.status));
    return isFetching && !application.spec.pin && reason !== "SourceFailed" && isAvailable &&
      !reasonHas(reason, "holdsRender");
  }

  /** Returns the commits with which the application has got other objects or another error. */
  #listNoticed(application: Application): (number | undefined)[] {
    const { branch } = this;
    if (isSet(application)) {
      return (application.status?.revisions ?? []).flatMap(listShownSources).map(({ revision }) =>
        branch.findAge(revision)
      );
    }
    const { history = [] } = application.status ?? {};
    const started = history.filter(({ action }) => action !== "Rollback").flatMap((
      one,
    ) => [(one.changedBy ?? one).revision, one.valuesRevision]);
    const revisions = [...started, ...listNewFailures(application).map(({ revision }) => revision)];

    return revisions.map((one) => branch.findAge(one));
  }

  /** Returns the age of the newest commit that all inputs of the application have read, or Infinity. */
  findReadAge(application: Application): number {
    const toAge = (revision: string | undefined): number => this.branch.findAge(revision) ?? Infinity;
    if (!isSet(application)) {
      const inputs = this.listInputs(carryRevisions(this.view, application));
      return Math.max(0, ...inputs.map(({ selected }) => toAge(selected)));
    }
    // While a set waits, `status.sources` can be ahead of its revisions.
    if (hasUnrecordedInputs(application)) {
      return Math.min(...listSourceRevisions(application.status?.revisions?.[0]).map(toAge));
    }
    return application.status
      ? Math.max(0, ...this.listSources(application).map(({ revision }) => toAge(revision)))
      : Infinity;
  }

  /** Returns the set's sources that follow the branch, including that of its items. */
  listSources(set: ReleaseSet): Followed[] {
    return listReadSources(set).filter((source) =>
      source.kind === "GitRepository" && this.#follows(keyOf({ metadata: source }))
    );
  }

  #follows(key: string): boolean {
    return followsSameRef(this.view.repositories.get(key), this.branch.repository);
  }

  #findReads(application: Application): Reads {
    return this.#reads.getOrInsertComputed(
      application,
      () => isSet(application) ? this.#readSet(application) : this.#readRelease(application),
    );
  }

  #readRelease(release: Release): Reads {
    const inputs = this.listInputs(release).filter(({ kind }) => kind !== "Generator");
    const valuesPaths = listValuesPaths(release.spec.render.helm);
    const { reads } = release.status?.source ?? {};
    if (inputs.some(({ followed }) => this.#isUnlisted(keyOf(followed)))) return ALL_FILES;
    return {
      recorded: reads && inputs.flatMap(({ kind }) => (kind === "Source" ? reads.paths : reads.valuesPaths) ?? ["."]),
      age: this.branch.findAge(inputs[0]?.applied),
      named: inputs.flatMap(({ kind }) =>
        kind === "Source"
          ? [...listNamedPaths(release.spec), ...release.status?.otherPaths ?? []]
          : valuesPaths.length > 0
          ? valuesPaths
          : ["."]
      ),
    };
  }

  #readSet(set: ReleaseSet): Reads {
    const { metadata, spec: { template, strategy, items }, status } = set;
    const { git, namespace = metadata.namespace } = template.spec.source;
    const isNamed = git !== undefined && this.#follows(`${namespace}/${git.repository}`);
    const keys = qualify(set, status?.sources).map((source) => keyOf({ metadata: source })).filter((key) =>
      this.#follows(key)
    );
    if (strategy.commits === "Follow" || items?.pullRequests || !(isNamed || keys.length > 0)) return NO_FILES;
    if (keys.some((key) => this.#isUnlisted(key))) return ALL_FILES;
    const recorded = status?.reads && keys.length > 0 ? keys.flatMap((key) => status.reads![key] ?? ["."]) : undefined;
    const age = this.findReadAge(set);
    // The fixed part of a path with an expression can contain other applications.
    const named = isNamed && !(recorded && hasSetExpression(git.path))
      ? listNamedPaths(template.spec as Release["spec"])
      : recorded ?? ["."];
    return { recorded, age: age === Infinity ? undefined : age, named };
  }

  /** The commits of a partial repository do not list the files of another. */
  #isUnlisted(key: string): boolean {
    const { repository } = this.branch;
    return key !== keyOf(repository) && Boolean(repository.spec.include || repository.spec.exclude);
  }

  /** Returns the render error that the commit has caused. One that an earlier commit had already is not its own. */
  findOwnError(release: Release, age: number): string | undefined {
    const { branch } = this;
    const fetch = branch.listFetch(age);
    const { message } = listNewFailures(release).find(({ revision }) => branch.findAge(revision) === fetch[0]) ?? {};
    const list = (one: number): string[] => branch.listChanged(one, this.listPaths(release));
    const named = fetch.filter((one) => list(one).some((path) => message?.includes(path)));
    return (named.length > 0 ? named.includes(age) : this.concerns(release, age)) ? message : undefined;
  }

  /**
   * Returns the commit after which a new revision is named, unless that is the revision itself or unknown.
   * @param paths those that the application reads at this revision
   */
  findLastChange(
    application: Application,
    revision: string | undefined,
    paths: readonly string[],
  ): HistoryEntry["changedBy"] {
    const { branch } = this;
    const start = branch.findAge(revision);
    if (start === undefined) return undefined;
    const age = branch.listSince(undefined, start).find((one) =>
      branch.touches(one, paths) || this.changesThroughOthers(application, one) ||
      (isSet(application) && this.#changesItems(application, one))
    );
    if (age === undefined || age === start || age >= MAX_COMMITS) return undefined;
    const { revision: changed, commit } = branch.commits[age]!;
    return { revision: changed, ...commit && { commit } };
  }
}

const ALL_FILES: Reads = { recorded: undefined, age: undefined, named: ["."] };
const NO_FILES: Reads = { ...ALL_FILES, named: [] };

/** Whether a change of the object with this entry ID can change the application. */
export function usesObject(application: Application, id: string): boolean {
  const [group, kind, , name] = id.split("|");
  if (isChildId(id)) return id === getChildId(application);
  if (group === GROUP ? kind === "Notification" : kind !== "ConfigMap" && kind !== "Secret") return false;
  if (kind === "Cluster" && isSet(application) && application.spec.clusters?.selector) return true;
  const sources = isSet(application) ? application.status?.sources ?? [] : [];
  return [...listReferences(application.status), ...sources].some((one) => one.kind === kind && one.name === name) ||
    [name, removeHashSuffix(name!)].some((one) => JSON.stringify(application.spec).includes(`"${one}"`));
}

/** Returns the keys of the Releases that apply or generate the application's values. */
export function listValueSuppliers(application: Application): string[] {
  const generators = isSet(application) ? [] : listGeneratorNames(application);
  return [...listSuppliers(application), ...generators.map((name) => `${application.metadata.namespace}/${name}`)];
}

/** Returns the directory of a Git or OCI source, and the values files in that source. */
export function listNamedPaths({ source, render }: Release["spec"]): string[] {
  const { path = "." } = source.git ?? source.oci ?? {};
  const files = render?.helm?.valuesFiles?.filter((name) => name.startsWith("..")) ?? [];
  return [path, ...files.map((name) => posix.join(path, name))].map(toFixedPath);
}

/** Returns the directories before the first wildcard or expression. */
function toFixedPath(pattern: string): string {
  const end = pattern.search(/[*?[{$]/);
  return posix.join(".", end < 0 ? pattern : pattern.slice(0, pattern.lastIndexOf("/", end) + 1), ".");
}

export function listSourceRevisions(revision: SetRevisionStatus | undefined): string[] {
  const sources = [revision?.specSource ?? [], revision?.sources ?? []].flat();
  return [...sources.flatMap((source) => source.revision ?? []), ...revision?.equalSourceRevisions ?? []];
}
