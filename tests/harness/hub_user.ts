/** Creates Convoy's objects as a user does, and waits for their status. @module */
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  type Release,
  RELEASE_INVENTORIES,
  type ReleaseInventory,
  RELEASES,
  SECRETS,
} from "../../shared/api/mod.ts";
import type { Condition, KubeClient, KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { eventually } from "../support/base/eventually.ts";
import { getWaitLimit } from "../support/base/test_time.ts";

/** Namespace of Convoy's objects in tests. */
export const NS = "default";

export class HubUser {
  constructor(readonly client: KubeClient, private readonly fieldManager = "test") {}

  /** Applies an object as a user. */
  async apply<T extends KubeObject>(resource: Resource, object: object): Promise<T> {
    return await this.client.apply<T>(resource, object as KubeObject, { fieldManager: this.fieldManager, force: true });
  }

  /** Creates a Cluster and its kubeconfig Secret. */
  async addCluster(name: string, kubeconfig: string): Promise<Cluster> {
    await this.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: `${name}-kubeconfig`, namespace: NS },
      stringData: { kubeconfig },
    });
    return await this.apply<Cluster>(CLUSTERS, {
      apiVersion: API_VERSION,
      kind: "Cluster",
      metadata: { name, namespace: NS },
      spec: { kubeconfigSecretRef: { name: `${name}-kubeconfig` } },
    });
  }

  /** Applies a Release for a directory of the test repository. */
  async addRelease(name: string, options: { cluster?: string; path?: string; spec?: object } = {}): Promise<Release> {
    return await this.apply<Release>(RELEASES, {
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name, namespace: NS },
      spec: {
        cluster: { name: options.cluster ?? "c1" },
        source: { git: { repository: "apps", path: options.path ?? name } },
        ...options.spec,
      },
    });
  }

  async release(name: string): Promise<Release> {
    return await this.client.get<Release>(RELEASES, { namespace: NS, name });
  }

  async inventory(name: string): Promise<ReleaseInventory> {
    return await this.client.get<ReleaseInventory>(RELEASE_INVENTORIES, { namespace: NS, name });
  }

  /** Waits until the Release satisfies the predicate. The timeout error includes its conditions. */
  async until(
    name: string,
    predicate: (release: Release) => boolean,
    on: string,
    timeout = getWaitLimit(60_000),
  ): Promise<Release> {
    let last: Release | undefined;
    return await eventually(async () => {
      last = await this.release(name);
      return predicate(last) ? last : undefined;
    }, { timeout, every: 20, on: `release ${name}: ${on}` }).catch((error) => {
      const seen = (last?.status?.conditions ?? []).map((c) => `${c.type}=${c.status} ${c.reason}: ${c.message}`).join(
        "\n  ",
      );
      throw new Error(`${error.message}\n  ${seen}`);
    });
  }

  /** Waits until all four conditions are True and the current generation has been observed. */
  async untilRolledOut(name: string, timeout?: number): Promise<Release> {
    return await this.until(
      name,
      (release) => CONDITION_TYPES.every((s) => hasCondition(release, s, "True")) && isObserved(release),
      "all four conditions True",
      timeout,
    );
  }
}

const CONDITION_TYPES = ["Applied", "InSync", "Healthy", "RolloutSucceeded"];

export function condition(release: Release, type: string): Condition | undefined {
  return release.status?.conditions?.find((c) => c.type === type);
}

/** Whether a condition has the given status and, if specified, the given reason. */
export function hasCondition(release: Release, type: string, status: string, reason?: string): boolean {
  const found = condition(release, type);
  return found?.status === status && (reason === undefined || found.reason === reason);
}

const isObserved = (release: Release) => release.status?.observedGeneration === release.metadata.generation;
