/** Lists and watches the objects of a changing set of buckets. @module */
import { BUCKETED, formatBuckets, getCachingBucket } from "../../api/mod.ts";
import {
  createInformer,
  createInformerFactory,
  type InformerFactoryOptions,
  type KubeClient,
  type KubeObject,
  orAbort,
  type Resource,
} from "../../kube/client/mod.ts";

export class BucketSources {
  readonly informers: ReturnType<typeof createInformerFactory>;
  /** The buckets for which the informer of each resource asks. */
  readonly #selected = new Map<Resource, ReadonlySet<number>>();

  constructor(group: string, private readonly options: InformerFactoryOptions) {
    const { client, readiness } = options;
    const rename = (check: string) => `${check} for the ${group} shard`;
    this.informers = createInformerFactory({
      ...options,
      client: withBuckets(client, (resource) => this.#selected.get(resource) ?? []),
      readiness: {
        expect: (check) => readiness?.expect(rename(check)),
        report: (check, error) => readiness?.report(rename(check), error),
      },
    });
  }

  /**
   * Changes the selection. Resolves when all buckets except the retained ones have been listed.
   * @param retained the buckets that this shard has owned without interruption since they were listed
   */
  async select(buckets: ReadonlySet<number>, retained: ReadonlySet<number>, signal: AbortSignal): Promise<void> {
    await Promise.all(BUCKETED.map((resource) => this.#select(resource, buckets, retained, signal)));
  }

  async #select(
    resource: Resource,
    buckets: ReadonlySet<number>,
    retained: ReadonlySet<number>,
    signal: AbortSignal,
  ): Promise<void> {
    const source = this.informers.for(resource);
    const gained = buckets.difference(retained);
    const listed = new AbortController();
    const added = retained.size === 0 || gained.size === 0 ? undefined : createInformer({
      ...this.options,
      ...this.options.optionsFor?.(resource),
      resource,
      client: withBuckets(this.options.client, () => gained),
      signal: listed.signal,
      resyncMs: 0,
    });
    try {
      added?.start();
      await added?.whenSynced(signal);
      signal.throwIfAborted();
      this.#selected.set(resource, buckets);
      if (retained.size === 0 || source.isLost) return await orAbort(source.relist(), signal);
      source.reselect((object) => isInBuckets(object, retained), added);
    } finally {
      listed.abort();
    }
  }
}

function isInBuckets(object: KubeObject, buckets: ReadonlySet<number>): boolean {
  const bucket = getCachingBucket(object);
  return bucket === undefined || buckets.has(bucket);
}

function withBuckets(client: KubeClient, getBuckets: (resource: Resource) => Iterable<number>): KubeClient {
  return {
    ...client,
    list: (resource, query) => client.list(resource, { ...query, buckets: formatBuckets(getBuckets(resource)) }),
    watch: (resource, query) => client.watch(resource, { ...query, buckets: formatBuckets(getBuckets(resource)) }),
  };
}
