/** Loads the revision that a Release of a ReleaseSet waits for. @module */
import { LRUCache } from "lru-cache";
import { type Release, RELEASE_SET, type ReleaseSet } from "../../../shared/api/mod.ts";
import type { Informer, KubeClient } from "../../../shared/kube/client/mod.ts";
import { setLabel } from "../../../shared/hub/mod.ts";
import { loadRevision, type SetRevision } from "../../../shared/releaseset/resolve/mod.ts";

export class SetRevisions {
  /**
   * The loaded revisions, by the set's UID and the name of the revision's Render. Each one caches what it has resolved.
   */
  readonly #revisions = new LRUCache<string, SetRevision>({ max: 20 });

  constructor(private readonly client: KubeClient, private readonly sets: Informer<ReleaseSet>) {}

  /** Returns a revision of the Release's set, or undefined if the set does not retain it. */
  async load({ metadata: { namespace, labels } }: Release, id: string): Promise<SetRevision | undefined> {
    const label = labels?.[RELEASE_SET];
    const set = this.sets.get(`${namespace}/${label}`) ??
      [...this.sets.list()].find(({ metadata }) =>
        metadata.namespace === namespace && setLabel(metadata.name) === label
      );
    const renderRef = set?.status?.revisions?.find(({ revision }) => revision === id)?.renderRef;
    if (!set || !renderRef) return undefined;
    const key = `${set.metadata.uid} ${renderRef}`;
    const revision = this.#revisions.get(key) ?? await loadRevision(this.client, set, id);
    if (revision) this.#revisions.set(key, revision);
    return revision;
  }
}
