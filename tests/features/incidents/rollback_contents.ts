/** Runs one scenario of a rollback against a Release and against a ReleaseSet, both named `web` and on c1. @module */
import assert from "node:assert/strict";
import { CONFIG_MAPS, GIT_REPOSITORIES, RELEASE_SETS, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { inGit, type SimulatedFleet, startFleet } from "../../harness/simulated_fleet.ts";
import type { Files } from "./on_call.ts";

const namespace = "default";

export const CHART = {
  "web/Chart.yaml": "apiVersion: v2\nname: web\nversion: 1.0.0",
  "web/values.yaml": "version: '1'",
  "web/templates/web.yaml": `
apiVersion: v1
kind: ConfigMap
metadata: {name: web}
data: {version: {{ .Values.version | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:{{ .Values.version }}"}]}`,
};

export class Application {
  readonly cluster: KubeClient;
  /** How a command names it. */
  readonly target: string;

  constructor(readonly fleet: SimulatedFleet, readonly isSet: boolean) {
    this.cluster = fleet.platform.clusters["c1"]!.client;
    this.target = isSet ? "releaseset/web" : "web";
  }

  async create(name: string, spec: object = {}, rollsBack = false): Promise<void> {
    const template = { ...inGit(name), timeout: "20s", ...spec };
    if (!this.isSet) {
      return await this.fleet.applyRelease(name, "c1", {
        ...template,
        ...rollsBack && { remediation: { rollback: true } },
      });
    }
    const strategy = rollsBack ? { onFailure: "Rollback" } : {};
    await this.fleet.applySet(name, template, { clusters: { names: ["c1"] }, strategy });
  }

  get release(): string {
    return this.isSet ? "web-c1" : "web";
  }

  async run(line: string): Promise<string> {
    const output = await this.fleet.output(line);
    assert.doesNotMatch(output, /^error/m);
    return output;
  }

  /** Waits until the version has rolled out. */
  async expect(version: string): Promise<void> {
    await this.fleet.expect({ web: `${version} -` });
    const resource = this.isSet ? RELEASE_SETS : RELEASES;
    await this.fleet.until(
      () => this.fleet.describe(resource, "web", "RolloutSucceeded"),
      /^(Succeeded|Healthy|Complete)/,
    );
  }

  async deploy(version: string, files: Files = {}): Promise<void> {
    await this.fleet.commit({ "web/values.yaml": `version: '${version}'`, ...files });
    await this.expect(version);
  }

  async rollBack(version: string): Promise<string> {
    const output = await this.run(`rollback ${this.target} --wait`);
    await this.fleet.expect({ web: `${version} -` });
    return output;
  }

  async readSecret(name: string): Promise<Record<string, string> | undefined> {
    const secret = await ignoreNotFound(this.cluster.get<Unstructured>(SECRETS, { namespace, name }));
    return secret && Object.fromEntries(Object.entries(secret.data ?? {}).map(([key, value]) => [key, atob(value)]));
  }

  async edit(kind: "Secret" | "ConfigMap", name: string, values: Record<string, string>): Promise<void> {
    const isSecret = kind === "Secret";
    const data = Object.fromEntries(Object.entries(values).map(([key, text]) => [key, isSecret ? btoa(text) : text]));
    const patch = { type: "merge", body: { data } } as const;
    await this.cluster.patch(isSecret ? SECRETS : CONFIG_MAPS, { namespace, name }, patch, { fieldManager: "user" });
  }
}

export function testBoth(name: string, files: Files, run: (app: Application) => Promise<void>): void {
  testRelease(`Release: ${name}`, files, run);
  testRelease(`ReleaseSet: ${name}`, files, run, true);
}

export function testRelease(name: string, files: Files, run: (app: Application) => Promise<void>, isSet = false): void {
  Deno.test(name, async () => {
    await using stack = new AsyncDisposableStack();
    const prepare = async (fleet: SimulatedFleet): Promise<void> => {
      await fleet.commit(files);
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    };
    await run(new Application(await startFleet(stack, ["c1", "c2"], { prepare, repeatsRenders: true }), isSet));
  });
}
