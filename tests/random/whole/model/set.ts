/** What users requested for one ReleaseSet, as stored in its spec, and what its checks were told. @module */
import type { ReleaseSet } from "../../../../shared/api/mod.ts";
import type { World } from "../world.ts";
import type { App, Revision } from "./app.ts";
import type { Version } from "./expected.ts";
import { listMembers, listSteps } from "./steps.ts";

export interface StepPin {
  /** The number of the set's step. */
  number: number;
  /** The step of the script that stored it. */
  step: number;
  /** The last step of the script in which it was stored. */
  lastStep: number;
  contents: ReadonlySet<string>;
  expiresAt: number;
  /** Whether Convoy must have seen the expiry. */
  isOver?: boolean;
  overridesFreeze: boolean;
}

export interface Sample {
  /** The monotonic time that it describes. */
  at: number;
  /** The cluster that it describes. An HTTP response describes all canaries. */
  cluster?: string | undefined;
  passes: boolean;
  /** Whether it fails only because a version has just started. */
  isWarmUp?: boolean;
}

export class SetModel {
  /** All pins that the set has had. */
  readonly pins = new Map<string, StepPin>();
  /** The samples that each check has received, oldest first. */
  readonly samples: Record<"errors" | "open", Sample[]> = { errors: [], open: [] };
  /** Whether the check before a step fails. */
  isClosed = false;
  /** Whether a user has rolled a step back, which can give each cluster other content than the pin names. */
  hasRolledBack = false;
  /** The reports in the status that have been checked. */
  readonly #checkedReports = new Set<string>();
  /** The numbers of the steps that a user has skipped for any revision. */
  readonly skippedSteps = new Set<number>();
  /** The step that paused the set. */
  pausedStep: number | undefined;
  /** The step of the script in which each revision of the set appeared, and the source revision that it names. */
  readonly #revisions = new Map<string, { step: number; source: Revision | undefined }>();
  /** Entries of the form `KIND STEP CONTENT`. */
  readonly #permissions = new Set<string>();
  #activePins: string[] = [];

  constructor(private readonly world: World, readonly app: App) {}

  /** Whether each step has always had one and the same cluster, so that both have the same history. */
  get isUniform(): boolean {
    const { app, world } = this;
    const steps = listSteps(app);
    return !app.hasLostCluster && steps.length === app.clusters.length &&
      steps.every((step) => listMembers(world, app, step, 0).length === 1);
  }

  /** @param kind `approval`, `skip`, or the name of a waived check */
  permits(kind: string, step: number, content: string): boolean {
    return this.#permissions.has(`${kind} ${step} ${content}`);
  }

  /** Whether the permission covers what the version means for any cluster. */
  permitsAny(kind: string, step: number, version: Version): boolean {
    return this.#listContents(version).some((content) => this.permits(kind, step, content));
  }

  #listContents(version: Version): string[] {
    return this.world.listReleases(this.app).map((release) => release.describeContent(version));
  }

  /** Returns true only for the first call with these arguments. */
  isNewReport(...parts: unknown[]): boolean {
    return this.#checkedReports.size < this.#checkedReports.add(parts.join()).size;
  }

  addSample(check: "errors" | "open", sample: Sample): void {
    const samples = this.samples[check];
    const isKnown = samples.some(({ at, cluster }) => at === sample.at && cluster === sample.cluster);
    // Prometheus is asked about the same time repeatedly, but each HTTP response is a new sample.
    if (isKnown && sample.cluster) return;
    samples.splice(samples.findLastIndex(({ at }) => at <= sample.at) + 1, 0, sample);
  }

  revokeApproval(step: number, content: string): void {
    this.#permissions.delete(`approval ${step} ${content}`);
  }

  findStoredPin(number: number): StepPin | undefined {
    return this.#activePins.map((id) => this.pins.get(id)!).find((pin) => pin.number === number);
  }

  /** Returns the versions that a revision of the set can stand for. None has an input that is newer than it. */
  listVersions(id: string): Version[] {
    const { step = -1, source } = this.#revisions.get(id) ?? {};
    return this.world.listVersions(this.app).filter((version) =>
      this.app.has("follow")
        ? version.step <= this.world.step
        : version.step <= step && (!source || this.app.isAt(version.revision, source))
    );
  }

  findSource(id: string): Revision | undefined {
    return this.#revisions.get(id)?.source;
  }

  record({ spec, status }: ReleaseSet): void {
    const { step } = this.world;
    for (const { revision, sources = [] } of status?.revisions ?? []) {
      const source = sources.map((source) => this.app.findRevision(source.revision)).find(Boolean);
      const known = this.#revisions.get(revision);
      // A revision can return, and then names its source by a newer commit.
      if (!known || known.source !== source) this.#revisions.set(revision, { step, source });
    }
    this.pausedStep = spec.suspend ? this.pausedStep ?? step : undefined;
    const { step: last, steps = [], skips = [] } = spec.approvals ?? {};
    const listContents = (id: string): string[] =>
      this.listVersions(id).flatMap((version) => this.#listContents(version));
    const permit = (kind: string, entry: { step: number; revision: string }): void =>
      listContents(entry.revision).forEach((content) => this.#permissions.add(`${kind} ${entry.step} ${content}`));
    for (const entry of [...steps, ...last ? [last] : []]) permit("approval", entry);
    for (const entry of skips) permit(entry.check ?? "skip", entry);
    for (const entry of skips) if (!entry.check) this.skippedSteps.add(entry.step);
    for (const id of this.#activePins) this.pins.get(id)!.lastStep = step;
    const before = this.#activePins;
    this.#activePins = (spec.pins ?? []).map((pin) => {
      const id = JSON.stringify(pin);
      if (before.includes(id)) return id;
      permit("approval", pin);
      // A rollback gives each cluster its own earlier content.
      const earlier = pin.rollbackTo === undefined
        ? []
        : this.world.listReleases(this.app).flatMap((release) =>
          this.world.listVersions(this.app).filter((version) => release.hasRun(version))
            .map((version) => release.describeContent(version))
        );
      this.pins.set(id, {
        number: pin.step,
        step,
        lastStep: step,
        contents: new Set([...listContents(pin.revision), ...this.isUniform ? [] : earlier]),
        expiresAt: pin.expiresAt ? Date.parse(pin.expiresAt) : Infinity,
        overridesFreeze: pin.overrideFreeze === true,
      });
      return id;
    });
  }
}
