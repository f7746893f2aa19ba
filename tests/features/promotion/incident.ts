/** The ReleaseSet `web` on the simulated clusters a, b and c, each of which deploys its own folder. @module */
import assert from "node:assert/strict";
import { CLUSTERS, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type Resource } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { deployment } from "../../harness/manifests.ts";
import { SET, SimulatedSet } from "../../harness/simulated_set.ts";
import { DEPLOYMENTS } from "../../harness/system.ts";

export const CANARY = { name: "canary", clusters: { names: ["a"] } };
export const PROD = { name: "prod", clusters: { names: ["b", "c"] } };
export const APPROVED_PROD = { ...PROD, approval: "Required" };

export class Incident implements AsyncDisposable {
  readonly #files: Record<string, string> = {};

  private constructor(readonly system: SimulatedSet) {}

  /** Rolls version 1 out, and then sets the strategy. */
  static async start(strategy: object = {}, clusters = "abc"): Promise<Incident> {
    const incident = new Incident(await SimulatedSet.startClusters([..."abc"]));
    if (!clusters.includes("c")) await incident.system.client.delete(CLUSTERS, { ...SET, name: "c" });
    await incident.system.apply(RELEASE_SETS, "web", {
      spec: {
        clusters: { selector: {} },
        variables: {},
        template: { spec: { timeout: "2m", source: { git: { repository: "apps", path: "${{ cluster.name }}" } } } },
        strategy: { maxUnavailable: 3, steps: [CANARY, PROD] },
      },
    });
    await incident.commit("1");
    await incident.run("wait releaseset/web");
    await incident.edit({ strategy });
    return incident;
  }

  /** Commits an image tag to the folders of these clusters. */
  commit(version: string, clusters = "abc", files: Record<string, string> = {}): Promise<void> {
    for (const name of clusters) this.#files[`${name}/web.yaml`] = manifest(version);
    return this.commitFiles(files);
  }

  async commitFiles(files: Record<string, string>): Promise<void> {
    await this.system.platform.sources.commit(Object.assign(this.#files, files));
    await this.run("sync gitrepository/apps");
    await this.system.advance(5);
  }

  async rollOut(version: string, clusters?: string): Promise<void> {
    await this.commit(version, clusters);
    await this.run("wait releaseset/web");
  }

  run(line: string, code = 0): Promise<string> {
    return this.system.run(line, code);
  }

  async edit(spec: object, resource: Resource = RELEASE_SETS, name = "web"): Promise<void> {
    await this.system.client.patch(resource, { ...SET, name }, { type: "merge", body: { spec } });
    await this.system.advance(5);
    // Wait until the controller has seen the edit. That takes longer just after a restart, when the controller first
    // waits for the observer's heartbeat.
    for (let seconds = 0; seconds < 10; seconds++) {
      const { metadata, status } = await this.system.read();
      if (status?.observedGeneration === metadata.generation) break;
      await this.system.advance(1);
    }
  }

  async deleteRelease(cluster: string): Promise<void> {
    await this.system.client.delete(RELEASES, { ...SET, name: `web-${cluster}` });
  }

  join(name: string): Promise<void> {
    return this.system.apply(CLUSTERS, name, { spec: { kubeconfigSecretRef: { name } } });
  }

  /** Changes the live Deployment, as `kubectl set image` does. */
  async setImage(cluster: string, version: string): Promise<void> {
    const body = [{ op: "replace", path: "/spec/template/spec/containers/0/image", value: `img:${version}` }];
    const { client } = this.system.platform.clusters[cluster]!;
    await client.patch(DEPLOYMENTS, SET, { type: "json", body }, { fieldManager: "kubectl-set" });
  }

  /** Lets time pass, and then checks the image tag on each cluster and the set's condition. */
  async expect(seconds: number, versions: string, condition = /./): Promise<void> {
    await this.system.advance(seconds);
    const { reason, message } = findCondition((await this.system.read()).status?.conditions, "RolloutSucceeded")!;
    const live = await Promise.all(
      Object.values(this.system.platform.clusters).map(({ client }) => ignoreNotFound(client.get(DEPLOYMENTS, SET))),
    );
    const tags = live.map((object) => /"image":"img:(.*?)"/.exec(JSON.stringify(object ?? {}))?.[1] ?? "-");
    assert.equal(tags.join(" "), versions, `${tags.join(" ")}; ${reason}: ${message}`);
    assert.match(`${reason}: ${message}`, condition);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.system[Symbol.asyncDispose]();
  }
}

export function manifest(version: string, replicas = 1): string {
  return deployment("web", { image: `img:${version}`, namespace: SET.namespace, replicas });
}
