/** The revision that a wait or a commit status is about, and the applications that it concerns. @module */
import {
  getSourceRef,
  type GitRepository,
  matchesRevision,
  parseCommit,
  type Release,
  type ReleaseSet,
  requestedArtifact,
} from "../api/mod.ts";
import type { Attempt } from "../api/history/mod.ts";
import { type DesignedWait, DesignedWaits, type Input, listInputs } from "../api/state/mod.ts";
import { equalJson } from "../base/json/mod.ts";
import { getSourceArtifact } from "../hub/source_use/mod.ts";
import { Branch } from "../hub/unaffected/mod.ts";
import { type Followed, getFollowed, isSameSource, listReadSources } from "../releaseset/order/mod.ts";
import { findLastAge } from "./attempts.ts";
import { Changes } from "./changed.ts";
import { findStandIn, type StandIn } from "./stand_in.ts";
import type { Staleness } from "./verdicts/signals.ts";
import type { Application, RelationView } from "./view.ts";

export type SourcedInput = Input & { followed: GitRepository | undefined };

/** A revision that is no recent commit, such as the digest of an artifact, concerns every application. So does none. */
export class CommitScope {
  readonly changes: Changes | undefined;
  /** Undefined unless the revision is a recent commit. */
  readonly age: number | undefined;
  readonly #standIns = new Map<Application, StandIn>();
  readonly #waits = new Map<string, DesignedWaits>();

  /** @param origin the branch, or the input of a Release that gets the revision from a registry */
  constructor(
    readonly view: RelationView,
    private readonly origin: Branch | Input | undefined,
    readonly revision: string | undefined,
    readonly now: number,
    readonly heartbeats?: Staleness,
  ) {
    this.changes = origin instanceof Branch ? new Changes(view, origin, false) : undefined;
    this.age = this.changes?.branch.findAge(revision);
  }

  get repository(): GitRepository | undefined {
    return this.changes?.branch.repository;
  }

  /** The revision that the source has now. */
  get head(): string | undefined {
    const { origin, view } = this;
    return origin instanceof Branch
      ? origin.commits[0]?.revision
      : origin && getSourceArtifact(origin.use, view)?.revision;
  }

  /** In ms. Undefined if that is unknown. */
  get fetchedAt(): number | undefined {
    return Date.parse(this.changes?.branch.commits[this.age ?? -1]?.fetchedAt ?? "") || undefined;
  }

  concerns(application: Application): boolean {
    return this.age === undefined || this.changes!.concerns(application, this.age);
  }

  /** Whether this is the commit or a later one. */
  isIn(revision: string | undefined): boolean {
    if (this.age === undefined) return parseCommit(revision) === parseCommit(this.head);
    return (this.changes!.branch.findAge(revision) ?? Infinity) <= this.age;
  }

  /** Whether the revision is a later commit than all that have the attempt's result. */
  isAfter(revision: string, attempt: Attempt): boolean {
    const { branch } = this.changes!;
    return (branch.findAge(revision) ?? Infinity) < findLastAge(branch, attempt);
  }

  locate(application: Application): Partial<StandIn> {
    const { changes, age, revision, head } = this;
    if (revision === undefined) return {};
    if (age === undefined) return { revision, replacedBy: matchesRevision(head, revision) ? undefined : head };
    return this.#standIns.getOrInsertComputed(application, () => findStandIn(changes!, application, age));
  }

  /** Returns the inputs through which the Release gets each revision of the source. */
  listInputs(release: Release): SourcedInput[] {
    const { origin, view } = this;
    if (!origin || origin instanceof Branch) return this.changes?.listInputs(release) ?? [];
    const identify = (use: Release): unknown => [getSourceRef(use), requestedArtifact(use.spec) ?? null];
    return listInputs(release, view.releases).filter(({ image, use }) =>
      !image && equalJson(identify(use), identify(origin.use))
    )
      .map((input) => ({ ...input, followed: undefined }));
  }

  /** Returns the sources through which the set gets them. */
  listSources(set: ReleaseSet): Followed[] {
    const { origin, view } = this;
    if (!origin || origin instanceof Branch) return this.changes?.listSources(set) ?? [];
    return listReadSources(set).filter((source) => isSameSource(source, getFollowed(view, origin.use)));
  }

  findWait(application: Application): DesignedWait | undefined {
    const create = (namespace: string): DesignedWaits => new DesignedWaits(() => this.view.listNeighbors(namespace));
    return this.#waits.getOrInsertComputed(application.metadata.namespace!, create).find(application);
  }
}
