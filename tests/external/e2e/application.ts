/** A web server and a PreApply hook that Convoy deploys from Git. The hook lets a test pause a rollout. @module */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient } from "../../../shared/kube/client/mod.ts";
import { waitFor } from "./installation.ts";
import { type Tools, TOOLS_IMAGE } from "./tools.ts";

export class Application implements AsyncDisposable {
  /** The namespace of the workload, and the name of its repository. */
  readonly target: string;
  readonly #key: { namespace: string; name: string };
  #versions: string[] = [];
  #commit = "";

  /** @param client A client of Convoy's API. */
  constructor(private readonly tools: Tools, namespace: string, private readonly client: KubeClient) {
    this.#key = { namespace, name: "web" };
    this.target = `${namespace}-web`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kubectl(`delete namespace ${this.target} --ignore-not-found --wait=false`);
  }

  kubectl(args: string): Promise<string> {
    return this.tools.cluster.kubectl(`-n ${this.target} ${args}`);
  }

  release(): Promise<Release> {
    return this.client.get<Release>(RELEASES, this.#key);
  }

  async rollOut(): Promise<void> {
    await this.startRollout();
    await this.finishRollout();
  }

  /** Commits a new version and returns when its hook is running. The first call creates the Release. */
  async startRollout(): Promise<void> {
    const version = `v${this.#versions.length + 1}`;
    this.#versions.push(version);
    this.#commit = await this.tools.shell(
      `git init -q -b main /git/${this.target}; cd /git/${this.target}; cat >web.yaml; git add .
      git -c user.name=test -c user.email=test@convoy.invalid commit -qm ${version}; git rev-parse HEAD`,
      this.#manifests(version),
    );
    const annotations = { "convoy.kumodo.io/fetch-requested-at": version };
    const url = `http://${this.tools.address}/cgi-bin/git/${this.target}`;
    await this.#apply(GIT_REPOSITORIES, { url, ref: { branch: "main" } }, annotations);
    await this.#apply(RELEASES, {
      cluster: { name: "local" },
      source: { git: { repository: "web" } },
      render: { targetNamespace: this.target },
      createNamespace: {},
    });
    await this.tools.shell(`timeout 120 sh -c 'until grep -qsx ${version} /runs/${this.target}; do sleep 0.1; done'`);
  }

  /** Lets the hook finish, and waits until the new version is served. */
  async finishRollout(): Promise<void> {
    await this.tools.shell(`touch /www/gates/${this.target}-${this.#versions.at(-1)}`);
    await this.waitUntilDeployed();
  }

  /** Waits until Convoy reports the last commit as deployed, then checks that it is, and that each hook ran once. */
  async waitUntilDeployed(): Promise<void> {
    await waitFor(`the rollout of ${this.#versions.at(-1)}`, async () => {
      const { status } = await this.release();
      const isTrue = (type: string) => status?.conditions?.some((c) => c.type === type && c.status === "True");
      const last = status?.history?.at(-1);
      return last?.revision.endsWith(this.#commit) && last.result === "Succeeded" &&
        ["Applied", "InSync", "Healthy", "RolloutSucceeded"].every(isTrue);
    });
    const [pod] = await this.tools.cluster.pods(this.target, "app=web");
    const output = await this.tools.shell(`cat /runs/${this.target}; wget -qO- http://${pod!.status.podIP}`);
    assert.deepEqual(output.split("\n"), [...this.#versions, `serving ${this.#versions.at(-1)}`]);
  }

  /** Returns the web server's container IDs, which change with any restart. */
  async containers(): Promise<string[]> {
    const pods = await this.tools.cluster.pods(this.target, "app=web");
    return pods.flatMap((pod) => pod.status.containerStatuses ?? []).map((status) => status.containerID);
  }

  async #apply(resource: typeof RELEASES, spec: object, annotations: Record<string, string> = {}): Promise<void> {
    const metadata = { ...this.#key, annotations };
    const object = { apiVersion: `${resource.group}/${resource.version}`, kind: resource.kind, metadata, spec };
    await this.client.apply(resource, object, { fieldManager: "e2e" });
  }

  #manifests(version: string): string {
    const server = `http://${this.tools.address}`;
    return `
apiVersion: batch/v1
kind: Job
metadata: {name: migrate, annotations: {convoy.kumodo.io/hook: PreApply}}
spec:
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 0
      containers:
      - name: migrate
        image: ${TOOLS_IMAGE}
        command: [sh, -ec]
        args:
        - |
          wget -qO- ${server}/cgi-bin/record/${this.target}?${version}
          until wget -qO- ${server}/gates/${this.target}-${version}; do sleep 0.2; done
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, labels: {tier: front}}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: web
        image: ${TOOLS_IMAGE}
        command: [sh, -ec, echo serving ${version} >index.html; exec httpd -f]
        readinessProbe: {httpGet: {port: 80}, periodSeconds: 1, timeoutSeconds: 10}
`;
  }
}
