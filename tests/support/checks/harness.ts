/** Reads one check from a CheckRunner as the planner does, and stores each result. @module */
import { CheckRunner } from "../../../controllers/releaseset/checks/mod.ts";
import type { FindCluster } from "../../../controllers/releaseset/checks/evaluation.ts";
import type { CheckStatus, Grant, ReleaseSet, StepCheck } from "../../../shared/api/mod.ts";
import { check as checkSchema } from "../../../shared/api/kinds/release_set_check.ts";
import { equalJson } from "../../../shared/base/json/mod.ts";
import { HostAllowlist } from "../../../shared/base/net/mod.ts";
import type { Clock } from "../../../shared/base/runtime/mod.ts";
import type { KubeObject } from "../../../shared/kube/client/mod.ts";
import { captureLogger, createTinyServer } from "../base/mod.ts";

export class CheckHarness implements Disposable {
  readonly api = createTinyServer();
  readonly log = captureLogger();
  readonly events: string[] = [];
  readonly grants: Grant[] = [];
  /** Each result that would be written to the status. */
  readonly writes: CheckStatus[] = [];
  set = { metadata: { namespace: "team", name: "web", uid: "1" } } as ReleaseSet;
  check: StepCheck;
  revision = "r1";
  clusters = ["c1"];
  since: number;
  stored: CheckStatus | undefined;
  runner: CheckRunner;
  find: FindCluster = (name) =>
    ({
      cluster: { metadata: { namespace: "team", name }, spec: { kubeconfigSecretRef: { name: "kubeconfig" } } },
      release: { metadata: { namespace: "team", name }, spec: { cluster: { name }, render: {} } },
    }) as ReturnType<FindCluster>;

  /** The Secret `endpoint` has the URL. */
  constructor(readonly clock: Clock, readonly url: string, check: object, readonly soakMs: number) {
    this.check = checkSchema.parse({ name: "errors", ...check });
    this.since = clock.now();
    this.putSecret("endpoint", { url });
    this.runner = this.#createRunner();
  }

  [Symbol.dispose](): void {
    this.runner.close();
  }

  putSecret(name: string, values: Record<string, string>): void {
    const data = Object.fromEntries(Object.entries(values).map(([key, value]) => [key, btoa(value)]));
    this.api.objects.set(
      `secrets/team/${name}`,
      { apiVersion: "v1", kind: "Secret", metadata: { namespace: "team", name }, data } as KubeObject,
    );
  }

  restart(): void {
    this.runner.close();
    this.runner = this.#createRunner();
  }

  read(): CheckStatus {
    const { check, revision, clusters, since, soakMs: durationMs, stored } = this;
    const soak = check.when === "Soak" &&
      { soak: { since, durationMs, isOver: this.clock.now() >= since + durationMs } };
    const result = this.runner.reader(this.set, this.find)({ step: 1, check, revision, clusters, stored, ...soak });
    if (!equalJson(result, stored)) this.writes.push(result);
    return this.stored = result;
  }

  #createRunner(): CheckRunner {
    return new CheckRunner({
      client: this.api.client,
      clock: this.clock,
      logger: this.log,
      hosts: new HostAllowlist([this.url]),
      listGrants: () => this.grants,
      events: { event: (_object, _type, reason, message) => void this.events.push(`${reason}: ${message}`) },
      onResult() {},
    });
  }
}
