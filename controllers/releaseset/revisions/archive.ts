/**
 * Keeps the revisions that wait for an approval behind the newest ones, without their Git snapshots. One Render lists
 * them, and each keeps the Render of its inputs.
 * @module
 */
import type { ReleaseSet, ReleaseSetStatus, SetRevisionStatus } from "../../../shared/api/mod.ts";
import { addArchived, formatArchived } from "../../../shared/api/state/mod.ts";
import { cloneJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import type { SetRevision } from "../../../shared/releaseset/resolve/mod.ts";
import type { Progress } from "../../../shared/releaseset/steps/mod.ts";
import { deleteRender, putRender, tryGetRender } from "../../../shared/render/pipeline/mod.ts";
import type { SetDeps } from "../deps.ts";
import { listSnapshots } from "../indexes.ts";
import { recordSnapshot, restoreSnapshot, type SnapshotRecord } from "../sources/commits.ts";
import { findSharedSnapshots } from "../sources/shared_snapshots.ts";
import { listRequested, selectArchived } from "./retention.ts";

/** An object of the archive's Render. Later versions must keep reading this format. */
interface Archived {
  entry: SetRevisionStatus;
  /** The Render of its inputs. */
  renderRef: string;
  snapshots: SnapshotRecord[];
  /** The Renders with the data of its ConfigMaps and Secrets. */
  references: string[];
}

export class RevisionArchive {
  /** By the name of the Render, which this process has read or written. */
  readonly #byRender = new Map<string, readonly Archived[]>();

  constructor(private readonly deps: SetDeps) {}

  /** Returns the revisions of the set's archive, once this process has read or written it. */
  list({ status }: ReleaseSet): readonly Archived[] {
    return this.#byRender.get(status?.archive?.renderRef ?? "") ?? [];
  }

  /**
   * Adds the archived revisions to the progress, so that a failure withdraws them like any other. Those that a user has
   * requested are retained again. Returns false while their snapshots are being fetched.
   */
  async restore(set: ReleaseSet, progress: Progress, signal: AbortSignal): Promise<boolean> {
    const name = set.status?.archive?.renderRef;
    if (!name) return true;
    if (!this.#byRender.has(name)) {
      const render = await tryGetRender(this.deps.client, set.metadata, name);
      this.#byRender.set(name, render?.objects as unknown as Archived[] ?? []);
    }
    const all = this.list(set);
    progress.revisions = addArchived(progress.revisions, cloneJson(all.map(({ entry }) => entry)));
    const requested = all.filter(({ entry }) => listRequested(set.spec).includes(entry.revision));
    for (const { entry, renderRef } of requested) {
      progress.revisions.find(({ revision }) => revision === entry.revision)!.renderRef ??= renderRef;
    }
    const snapshots = requested.flatMap(({ snapshots }) => snapshots);
    return !(await mapLimit(snapshots, (one) => restoreSnapshot(this.deps, set, one, signal))).includes(false);
  }

  /** Stores the waiting revisions that `kept` does not retain, and returns `status.archive`. */
  async update(
    set: ReleaseSet,
    progress: Progress,
    kept: Progress,
    loaded: ReadonlyMap<string, SetRevision>,
  ): Promise<ReleaseSetStatus["archive"]> {
    const before = this.list(set);
    const known = new Map(before.map((one) => [one.entry.revision, one]));
    const selected = selectArchived(set.spec, progress, kept, ({ revision, renderRef }) => {
      const archived = renderRef ? this.#capture(set, renderRef, loaded.get(revision)) : known.get(revision);
      if (archived) known.set(revision, archived as Archived);
      return archived !== undefined;
    });
    if (selected.length === 0) return undefined;
    const all = selected.map(({ renderRef: _, ...entry }): Archived => ({ ...known.get(entry.revision)!, entry }));
    if (stringifyJson(all) === stringifyJson(before)) return set.status!.archive;
    const owner = { kind: "ReleaseSet", metadata: set.metadata };
    const { renderRef } = await putRender(this.deps.client, owner, "archive", all as unknown as Unstructured[]);
    this.#byRender.set(renderRef, cloneJson(all));
    const findPrevious = (entry: SetRevisionStatus): SetRevisionStatus | undefined =>
      progress.revisions[progress.revisions.indexOf(entry) + 1];
    return { renderRef, revisions: selected.map((entry) => formatArchived(entry, findPrevious(entry))) };
  }

  /** Deletes the earlier lists. */
  async deleteUnused({ metadata, status }: ReleaseSet): Promise<void> {
    for (const renderRef of this.#byRender.keys().filter((name) => name !== status?.archive?.renderRef)) {
      await deleteRender(this.deps.client, metadata.namespace ?? "", { renderRef, size: 0 });
      this.#byRender.delete(renderRef);
    }
  }

  /** Returns undefined if the inputs of the revision could not be restored exactly. */
  #capture(set: ReleaseSet, renderRef: string, revision: SetRevision | undefined): Omit<Archived, "entry"> | undefined {
    if (!revision) return undefined;
    const values = new Set(revision.pins.values().flatMap((pin) => "value" in pin ? [pin.value] : []));
    const { repositories } = this.deps;
    const own = listSnapshots(repositories, set).filter(({ metadata }) => values.has(metadata.name));
    const snapshots = [...own, ...findSharedSnapshots(repositories, set, values)].map(recordSnapshot);
    if (snapshots.includes(undefined)) return undefined;
    const references = [...values].filter((value) => value.startsWith("sha256-"));
    return { renderRef, snapshots: snapshots as SnapshotRecord[], references };
  }
}
