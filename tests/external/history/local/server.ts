/** A running Convoy that follows the repository on simulated clusters, and plans each commit. @module */
import { hash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildAccess } from "../../../../cli/create/bootstrap.ts";
import {
  API_VERSION,
  type Cluster,
  CLUSTERS,
  CONFIG_MAPS,
  type ConvertSettings,
  HELM_REGISTRIES,
  NAMESPACES,
  type Release,
} from "../../../../shared/api/mod.ts";
import type { PlanReport } from "../../../../shared/api/plan/mod.ts";
import { getString } from "../../../../shared/base/json_fields/mod.ts";
import { createPlan, untilPlanned } from "../../../harness/fixtures/plans.ts";
import { runConvoy } from "../../../harness/run_convoy.ts";
import { hasCondition, NS, startSystem, type System } from "../../../harness/system.ts";
import { eventually } from "../../../support/base/mod.ts";
import type { Application } from "./applications.ts";
import type { Checkout } from "./checkout.ts";

/** The roles that the server runs. Drift detection is left out, because a plan does not need it. */
const ROLES = ["apiserver", "cluster", "gitrepository", "helmregistry", "ociregistry", "release", "plan", "health"];
const TIMEOUT_MS = 600_000;

export class Server implements AsyncDisposable {
  #main: string | undefined;

  private constructor(private readonly system: System, private readonly roots: readonly ConvertSettings[]) {}

  /** @param checkout a clone that has the Git objects of all commits */
  static async start(checkout: Checkout, roots: readonly ConvertSettings[], kubeVersion?: string): Promise<Server> {
    const clusters = roots.map(({ cluster }) => cluster.name);
    const system = await startSystem({ clusters, kubeVersion, flags: { role: ROLES } });
    writeFileSync(join(system.repository.folder, ".git/objects/info/alternates"), `${checkout.folder}/.git/objects`);
    for (const { resource, object } of buildAccess(NS)) await system.apply(resource, object);
    return new Server(system, roots);
  }

  readKubeVersion(): Promise<string> {
    return eventually(async () => (await this.system.client.list<Cluster>(CLUSTERS)).items[0]?.status?.version);
  }

  /**
   * Creates the ConfigMaps that an application reads, because the simulated clusters start empty. Also creates a
   * HelmRegistry for each of the application's chart repositories.
   */
  async prepare(rootIndex: number, { configMaps = [], registries = [] }: Application): Promise<void> {
    const client = await this.system.cluster(this.roots[rootIndex]!.cluster.name).client();
    const options = { fieldManager: "test" };
    for (const configMap of configMaps) {
      const metadata = { name: getString(configMap, "metadata", "namespace") };
      await client.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata }, options);
      await client.apply(CONFIG_MAPS, configMap as never, options);
    }
    client.close();
    for (const url of registries) {
      const metadata = { namespace: NS, name: hash("sha1", url) };
      await this.system.apply(HELM_REGISTRIES, {
        apiVersion: API_VERSION,
        kind: "HelmRegistry",
        metadata,
        spec: { url },
      });
    }
  }

  /** Makes the server follow the state just before `commit`, and then returns the plan for `commit`. */
  async plan(commit: string): Promise<PlanReport> {
    const { system } = this;
    const isFirst = !this.#main;
    this.#main = await this.#copy(`${commit}^`, "main");
    await this.#copy(commit, "change");
    if (isFirst) await this.#createRoots();
    else await runConvoy(system.ready.kubeconfig!, "sync", "gitrepository/apps");
    for (const { cluster } of this.roots) {
      // Wait until the Release that converts the repository has finished its rollout, because it deletes the Releases
      // of removed applications only at the end.
      const hasFollowed = (root: Release): boolean =>
        Boolean(root.status?.source?.revision.endsWith(this.#main!)) &&
        hasCondition(root, "Applied", "True", "Applied") && hasCondition(root, "RolloutSucceeded", "True");
      await system.until(cluster.name, hasFollowed, `the parent of ${commit}`, TIMEOUT_MS);
    }
    return await untilPlanned(system.client, await createPlan(system.client));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.system[Symbol.asyncDispose]();
  }

  async #createRoots(): Promise<void> {
    await this.system.addRepository({ interval: "24h" });
    for (const convert of this.roots) {
      const spec = { hub: { scope: "Fleet" }, render: { convert } };
      await this.system.addRelease(convert.cluster.name, { cluster: "convoy-hub", path: ".", spec });
    }
  }

  /**
   * Copies the files of `commit` into a new commit, and points `branch` to it. The new commit's parent is the current
   * tip of `main`, which is also such a copy. So the server need not fetch the repository's long history.
   */
  async #copy(commit: string, branch: string): Promise<string> {
    const { repository } = this.system;
    const user = ["-c", "user.name=test", "-c", "user.email=test@convoy.invalid"];
    const parents = this.#main ? ["-p", this.#main] : [];
    const copy = (await repository.git(...user, "commit-tree", "-m", commit, ...parents, `${commit}^{tree}`)).trim();
    await repository.git("update-ref", `refs/heads/${branch}`, copy);
    return copy;
  }
}
