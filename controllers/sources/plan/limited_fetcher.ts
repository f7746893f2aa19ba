/** Applies the host limit of each source's own namespace to the downloads of a Plan. @module */
import type { NamespaceLimits } from "../../../shared/role/mod.ts";
import { getHostLimit, SourceFailure, withHostLimit } from "../common/mod.ts";
import { PlanFetcher } from "./fetcher.ts";

type Arguments<Method extends Exclude<keyof PlanFetcher, "deps">> = Parameters<PlanFetcher[Method]>;

export class LimitedFetcher extends PlanFetcher {
  /** A PlanFetcher shares equal Git fetches between namespaces, so each list of hosts has its own. */
  readonly #fetchers = new Map<unknown, PlanFetcher>();
  readonly #createFetcher: () => PlanFetcher;

  constructor(
    private readonly limits: NamespaceLimits | undefined,
    ...args: ConstructorParameters<typeof PlanFetcher>
  ) {
    super(...args);
    this.#createFetcher = () => new PlanFetcher(...args);
  }

  override fetchChange(...args: Arguments<"fetchChange">): ReturnType<PlanFetcher["fetchChange"]> {
    return this.#limitGit(args[0].metadata, (fetcher) => fetcher.fetchChange(...args));
  }

  override fetchRef(...args: Arguments<"fetchRef">): ReturnType<PlanFetcher["fetchRef"]> {
    return this.#limitGit(args[0].metadata, (fetcher) => fetcher.fetchRef(...args));
  }

  override fetchArtifact(...args: Arguments<"fetchArtifact">): ReturnType<PlanFetcher["fetchArtifact"]> {
    return this.#limit(args[0].metadata, () => super.fetchArtifact(...args));
  }

  override selectImage(...args: Arguments<"selectImage">): ReturnType<PlanFetcher["selectImage"]> {
    return this.#limit(args[0].metadata, () => super.selectImage(...args));
  }

  override fetchDependency(...args: Arguments<"fetchDependency">): ReturnType<PlanFetcher["fetchDependency"]> {
    return this.#limit(args[1], () => super.fetchDependency(...args));
  }

  override refuseAddress(url: string, namespace: string): SourceFailure {
    return this.#limit({ namespace }, () => super.refuseAddress(url, namespace));
  }

  #limitGit<T>(metadata: { namespace?: string }, fetch: (fetcher: PlanFetcher) => Promise<T>): Promise<T> {
    const fetchWith = (key: unknown): Promise<T> => {
      if (!this.#fetchers.has(key)) this.#fetchers.set(key, this.#createFetcher());
      return fetch(this.#fetchers.get(key)!);
    };
    return this.#limit(metadata, () =>
      fetchWith(getHostLimit()?.rules).catch((error) => {
        // A shared denial may name another namespace.
        if (error instanceof SourceFailure && error.reason === "HostDenied") return fetchWith(metadata.namespace);
        throw error;
      }));
  }

  #limit<T>({ namespace = "" }: { namespace?: string }, fetch: () => T): T {
    return withHostLimit(this.limits, namespace, fetch);
  }
}
