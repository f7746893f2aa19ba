/** Decides which applications a commit changes. One counts as changed unless the records show that it is not. @module */
import { posix } from "node:path";
import type { Attempt, HistoryEntry } from "../api/history/mod.ts";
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
  hasUnrecordedInputs,
  listFileInputs,
  listReferences,
  listSuppliers,
} from "../api/state/mod.ts";
import { getOwner } from "../cluster/target/mod.ts";
import { parseReleaseKey } from "../hub/mod.ts";
import { type Branch, carryRevisions, getRenderedSource, MAX_COMMITS } from "../hub/unaffected/mod.ts";
import { keyOf } from "../kube/client/mod.ts";
import { findCondition } from "../kube/controller/mod.ts";
import { type Followed, listReadSources, qualify } from "../releaseset/order/mod.ts";
import { removeHashSuffix } from "../render/inputs/mod.ts";
import { listValuesPaths } from "../render/pipeline/mod.ts";
import { entryId, parseEntryId } from "../status/inventory/mod.ts";
import { findNewestAge, listLoggedAttempts } from "./attempts.ts";
import { getParentChanges, type ParentChanges } from "./parent_changes.ts";
import {
  type BranchInput,
  type BranchLookup,
  deploysCommits,
  groupBranchInputs,
  hasItemsInBranch,
  readsNewCommits,
} from "./branch_inputs.ts";
import { type Application, formatApplication, getChildId, isChildId, isSet, type RelationView } from "./view.ts";

export type ChangeView = BranchLookup & Pick<RelationView, "listParents">;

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
  readonly #objects = new Map<string, readonly string[] | undefined>();
  readonly #starts = new Map<Application, Set<number>>();
  #withGuesses: Changes | undefined;

  /**
   * @param mayGuess whether a commit counts for each object that it may have changed, until a parent has recorded it. A
   * guard needs that. A result must not blame a commit for another one's application.
   */
  constructor(readonly view: ChangeView, readonly branch: Branch, private readonly mayGuess = true) {}

  get withGuesses(): Changes {
    return this.mayGuess ? this : this.#withGuesses ??= new Changes(this.view, this.branch);
  }

  getLog(parent: Release): ParentChanges {
    return getParentChanges(parent, this.branch);
  }

  /** Whether a parent has yet to tell apart several commits up to this one. */
  isGuessing(revision: string | undefined): boolean {
    const until = this.branch.findAge(revision);
    return until !== undefined && this.view.listParents().some((parent) => {
      const { through } = parent.status?.changeLog ?? {};
      return through && this.branch.listSince(through, until).filter((age) => this.concerns(parent, age)).length > 1;
    });
  }

  /** Whether the commit changes the application's files, its manifest, or an object that it uses. */
  concerns(application: Application, age: number): boolean {
    const id = `${formatApplication(application)} ${age}`;
    if (!this.#concerns.has(id)) {
      // A root can manage itself, and Releases can supply each other.
      this.#concerns.set(id, false);
      const isChanged = this.#changesFiles(application, age) || this.changesThroughOthers(application, age);
      this.#concerns.set(id, isChanged && !this.#isAddedAfter(application, age));
    }
    return this.#concerns.get(id)!;
  }

  /** An application that has moved from elsewhere has attempts from before its parent added it. */
  #isAddedAfter(application: Application, age: number): boolean {
    const owned = this.view.findSet(application as Release) ?? application;
    const parent = this.view.listParents().find((one) => keyOf(one) === getOwner(owned)?.release);
    if (!parent || !this.getLog(parent).isAddedAfter(getChildId(owned), age)) return false;
    const [attempt] = listLoggedAttempts(application);
    return !attempt || findNewestAge(this.branch, attempt.first) < age;
  }

  /**
   * Whether the Release or ReleaseSet merely started at the commit, which did not change it. That is assumed if it was
   * created after Convoy fetched the commit, and nothing shows that the commit changes its files or inputs.
   */
  isOnlyStartedAt(application: Application, age: number): boolean {
    const set = isSet(application) ? undefined : this.view.findSet(application);
    if (set && this.concerns(set, age)) return this.isOnlyStartedAt(set, age);
    const createdAt = Date.parse(application.metadata.creationTimestamp ?? "");
    return createdAt > Date.parse(this.branch.commits[age]!.fetchedAt) && !this.#isExplained(application, age) &&
      !(isSet(application) && this.#changesItems(application, age));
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
      if (objects?.some((id) => usesObject(application, id))) return true;
      if (!objects && [...suppliers, ...this.#listOwners(application)].includes(keyOf(parent))) return true;
    }
    // Other suppliers do not record their changes, so the reader has to show one.
    return suppliers.some((key) => {
      const supplier = view.releases.get(key);
      const isGenerator = !isSet(application) &&
        listGeneratorNames(application).includes(supplier?.metadata.name ?? "");
      if (supplier) {
        return !supplier.spec.hub && this.concerns(supplier, age) &&
          (isGenerator || !deploysCommits(supplier) || this.#mayGetValues(application, age));
      }
      const removed = entryId({ group: GROUP, kind: "Release", name: "", ...parseReleaseKey(key) });
      return parents.some((one) => this.listObjects(one, age)?.includes(removed) ?? true);
    });
  }

  /** A held Release reads no values. A set has only its revisions. */
  #mayGetValues(application: Application, age: number): boolean {
    if (isSet(application)) return this.#hasReacted(application, age);
    return application.spec.suspend || application.status?.pin !== undefined ||
      listLoggedAttempts(application).some((attempt) => this.bringsValues(application, attempt, age));
  }

  /** Whether the row records values from the rollout with which a supplier has first applied the commit. */
  bringsValues(application: Application, { results, first }: Attempt, age: number): boolean {
    if (results[0] !== "Supplied") return false;
    return listValueSuppliers(application).flatMap((key) => this.view.releases.get(key) ?? []).some((supplier) => {
      const own = this.concerns(supplier, age) &&
        listLoggedAttempts(supplier).find((one) => one.id && findNewestAge(this.branch, one.first) <= age);
      return own && findNewestAge(this.branch, own.first) === findNewestAge(this.branch, first);
    });
  }

  /** Returns the IDs of the objects that the commit changes in a parent, or undefined if it may change any. */
  listObjects(parent: Release, age: number): readonly string[] | undefined {
    const id = `${keyOf(parent)} ${age}`;
    if (!this.#objects.has(id)) {
      this.#objects.set(id, []);
      if (this.concerns(parent, age)) {
        const isKnown = this.readsOnlyBranch(parent) && age < this.branch.commits.length - 1 &&
          !this.changesThroughOthers(parent, age);
        this.#objects.set(id, isKnown ? this.getLog(parent).listObjects(age, this.mayGuess) : undefined);
      }
    }
    return this.#objects.get(id);
  }

  /** Whether a parent has yet to record what the commit changes. It takes its time for one that changes none of its files. */
  isAwaited(parent: Release, age: number): boolean {
    const { changeLog, source } = parent.status ?? {};
    const isCarried = this.branch.findAge(changeLog?.through) === this.branch.findAge(source?.revision) &&
      carryRevisions(this.view, parent) !== parent;
    return this.concerns(parent, age) && this.getLog(parent).isAwaited(age) && !isCarried;
  }

  /** Whether the Release gets the branch's commits through its source alone. */
  readsOnlyBranch(release: Release): boolean {
    return this.listInputs(release).map(({ kind }) => kind).join() === "Source";
  }

  /** Returns the Releases that apply the application's manifest, or that of its source. */
  #listOwners(application: Application): string[] {
    const sources = isSet(application) ? [] : listFileInputs(application).map(({ use }) => sourceObjectKey(use));
    const objects = [application, ...sources.flatMap((key) => this.view.repositories.get(key) ?? [])];
    return objects.flatMap((object) => getOwner(object)?.release ?? []);
  }

  /** Whether the set has got a revision since the commit was fetched, or is kept from that. */
  #hasReacted(set: ReleaseSet, age: number): boolean {
    const since = Date.parse(this.branch.commits[age]!.fetchedAt) || 0;
    return set.spec.suspend || !hasCurrentSteps(set) ||
      Date.parse(set.status?.revisions?.[0]?.createdAt ?? "") >= since;
  }

  /** Returns the inputs through which a Release gets each commit. A set selects the commits of its Releases. */
  listInputs(release: Release): BranchInput[] {
    const set = this.view.findSet(release);
    if (getPullRequestRef(release) || (set && set.spec.strategy.commits !== "Follow")) return [];
    const { repository, commits: [head] } = this.branch;
    return groupBranchInputs(this.view, release, repository, parseCommit(head?.revision)).flat();
  }

  /**
   * Returns those of the commits that have changed a file which the error names, or else all of them. Helm puts the
   * chart's name in place of its directory, so only the end of a path is compared.
   */
  selectNamed(application: Application, ages: readonly number[], error: string): number[] {
    const paths = [application, this.view.findSet(application as Release) ?? []].flat().flatMap((one) =>
      this.listPaths(one)
    );
    const isNamed = (path: string): boolean => path !== "." && error.includes(path.split("/").slice(-2).join("/"));
    const named = ages.filter((age) => this.branch.listChanged(age, paths).some(isNamed));
    return named.length > 0 ? named : [...ages];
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
    if (this.#isAboutToRead(application, age)) return true;
    return this.#hasAttempt(application, age) &&
      !this.#listCarried(application, age).some((one) => this.#isExplained(application, one));
  }

  /** Lists the commit's fetch, and the commits since the attempt before it, which a pin or a wait may have delayed. */
  #listCarried(application: Application, age: number): number[] {
    const fetched = this.branch.listFetch(age);
    const oldest = Math.max(age, ...fetched);
    const previous = Math.min(...[...this.#starts.get(application)!].filter((start) => start > oldest));
    const delayed = previous === Infinity ? 0 : previous - oldest - 1;
    return [...fetched, ...Array.from({ length: delayed }, (_, index) => oldest + 1 + index)];
  }

  /** Whether the commit, or the fetch that has brought it, has given the application other objects or an error. */
  #hasAttempt(application: Application, age: number): boolean {
    const { branch } = this;
    const [head] = branch.listFetch(age);
    const starts = this.#starts.getOrInsertComputed(
      application,
      () => new Set(listLoggedAttempts(application).map(({ first }) => findNewestAge(branch, first))),
    );
    return starts.has(age) || starts.has(head!);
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
    return (branch.findAge(set.status?.itemsRevision) ?? Infinity) > age || this.#hasAttempt(set, age);
  }

  /** Whether only a reconcile is missing before the application has read the commit. */
  #isAboutToRead(application: Application, age: number): boolean {
    if (this.findReadAge(application) <= age || application.spec.suspend) return false;
    if (isSet(application)) return !hasUnrecordedInputs(application);
    const { reason } = findCondition(application.status?.conditions, "Applied") ?? {};
    const isFetching = this.listInputs(application).every(({ followed }) => !followed.spec.suspend);
    return isFetching && !application.spec.pin && readsNewCommits(application, reason);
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
    const source = getRenderedSource(release);
    const reads = source?.reads;
    if (inputs.some(({ followed }) => this.#isUnlisted(keyOf(followed)))) return ALL_FILES;
    return {
      recorded: reads && inputs.flatMap(({ kind }) => (kind === "Source" ? reads.paths : reads.valuesPaths) ?? ["."]),
      age: this.branch.findAge(inputs[0]?.read(source)),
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
  const { group, kind, name } = parseEntryId(id);
  if (isChildId(id)) return id === getChildId(application);
  if (group === GROUP ? kind === "Notification" : kind !== "ConfigMap" && kind !== "Secret") return false;
  if (kind === "Cluster" && isSet(application) && application.spec.clusters?.selector) return true;
  const sources = isSet(application) ? application.status?.sources ?? [] : [];
  return [...listReferences(application.status), ...sources].some((one) => one.kind === kind && one.name === name) ||
    [name, removeHashSuffix(name)].some((one) => JSON.stringify(application.spec).includes(`"${one}"`));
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
export function toFixedPath(pattern: string): string {
  const end = pattern.search(/[*?[{$]/);
  return posix.join(".", end < 0 ? pattern : pattern.slice(0, pattern.lastIndexOf("/", end) + 1), ".");
}

export function listSourceRevisions(revision: SetRevisionStatus | undefined): string[] {
  const sources = [revision?.specSource ?? [], revision?.sources ?? []].flat();
  return [...sources.flatMap((source) => source.revision ?? []), ...revision?.equalSourceRevisions ?? []];
}
