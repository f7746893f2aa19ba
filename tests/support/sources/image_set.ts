/** A system whose ReleaseSet `web` follows the image `web` of the OCIRegistry `team`, on staging and prod. @module */
import assert from "node:assert/strict";
import { API_VERSION, OCI_REGISTRIES, RELEASE_SETS, type ReleaseSet } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { deployment, namespace } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { DEPLOYMENTS, NS, startSystem, type System } from "../../harness/system.ts";
import type { StartSystem } from "../../harness/virtual_system.ts";

export const IMAGE = { name: "web", registry: "team", repository: "web", semver: "1.x" };
export const STEPS = [
  { name: "staging", clusters: { names: ["staging"] } },
  { name: "prod", clusters: { names: ["prod"] }, approval: "Required" },
];

type Deployment = KubeObject & { spec: { template: { spec: { containers: { image: string }[] } } } };

export class ImageSet implements AsyncDisposable {
  private constructor(readonly system: System, private readonly registry: { url: string }) {}

  /** The registry is fetched only on request. */
  static async start(
    registry: { url: string } & Record<string, unknown>,
    start: StartSystem = startSystem,
  ): Promise<ImageSet> {
    const system = await start({ clusters: ["staging", "prod"] });
    const set = new ImageSet(system, registry);
    await system.repository.commit({
      "web/kustomization.yaml": "resources: [ns.yaml, web.yaml]",
      "web/ns.yaml": namespace(),
      "web/web.yaml": deployment("web", { image: `${registry.url.slice("oci://".length)}/web:dev` }),
    });
    await system.addRepository();
    await set.applyRegistry();
    return set;
  }

  async applyRegistry(fields: object = {}): Promise<void> {
    const metadata = { name: "team", namespace: NS };
    const spec = { interval: "24h", ...this.registry, ...fields };
    await this.system.apply(OCI_REGISTRIES, { apiVersion: API_VERSION, kind: "OCIRegistry", metadata, spec });
  }

  async apply(fields: object = {}, release: object = {}): Promise<void> {
    const template = { spec: { source: { git: { repository: "apps", path: "web" } }, images: [IMAGE], ...release } };
    const spec = { clusters: { names: ["staging", "prod"] }, template, strategy: { steps: STEPS }, ...fields };
    const metadata = { name: "web", namespace: NS };
    await this.system.apply(RELEASE_SETS, { apiVersion: API_VERSION, kind: "ReleaseSet", metadata, spec });
  }

  read(): Promise<ReleaseSet> {
    return this.system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "web" });
  }

  /** Returns `TAG@DIGEST` of the container on staging and on prod. */
  async readImages(): Promise<(string | undefined)[]> {
    return (await this.readFullImages()).map((image) => image?.split("/web:")[1]);
  }

  /** Returns `NAME:TAG@DIGEST` of the container on staging and on prod. */
  readFullImages(): Promise<(string | undefined)[]> {
    return Promise.all(["staging", "prod"].map(async (name) => {
      const client = await this.system.cluster(name).client();
      const found = await ignoreNotFound(client.get<Deployment>(DEPLOYMENTS, { namespace: "apps", name: "web" }));
      return found?.spec.template.spec.containers[0]?.image;
    }));
  }

  /** Runs a command, checks its exit code, and returns its standard error and output. */
  async run(line: string, expected = 0): Promise<string> {
    const timeout = /\bwait\b/.test(line) ? ["--timeout", "90s"] : [];
    const { code, out, err } = await runConvoy(this.system.ready.kubeconfig!, ...line.split(" "), ...timeout);
    assert.equal(code, expected, `convoy ${line}\n${err}\n${out}`);
    return `${err}\n${out}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.system[Symbol.asyncDispose]();
  }
}
