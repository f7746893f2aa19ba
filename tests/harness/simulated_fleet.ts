/** Runs Convoy with the clusters c1 and c2 and the GitRepository `apps` in virtual time, for tests of ReleaseSets. @module */
import assert from "node:assert/strict";
import {
  API_VERSION,
  CLUSTERS,
  CONFIG_MAPS,
  type ConfigMap,
  GIT_REPOSITORIES,
  type Plan,
  PLANS,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  SECRETS,
} from "../../shared/api/mod.ts";
import { ignoreNotFound, type Resource } from "../../shared/kube/client/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { NamespaceLimits } from "../../shared/role/mod.ts";
import { FullInstallation, PROCESSES, type Tamper } from "./full_installation.ts";
import { type SimulatedPlatform, startSimulatedPlatform } from "./platform/simulated.ts";
import { restartAtFetches, restartingTransport } from "./restarts.ts";
import { createPlan, untilPlanned } from "./fixtures/plans.ts";
import type { PlanReport } from "../../shared/api/plan/mod.ts";

const namespace = "default";
const TIMEOUT_SECONDS = 120;

/** A ConfigMap whose `version` {@link SimulatedFleet.read} returns. */
export function versioned(name: string, version: string): string {
  return JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name, namespace }, data: { version } });
}

export function inGit(path: string): { source: object } {
  return { source: { git: { repository: "apps", path } } };
}

/**
 * Registers a test that starts with these files in the repository.
 * @param quotas the fields of an entry of `--namespace-limits` for every namespace
 */
export function testFleet(
  name: string,
  files: Record<string, string | undefined>,
  run: (fleet: SimulatedFleet) => Promise<void>,
  quotas?: object,
  usesRegistries = false,
): void {
  Deno.test(name, async () => {
    await using stack = new AsyncDisposableStack();
    const limits = quotas && NamespaceLimits.parse(JSON.stringify([{ namespaces: ["*"], ...quotas }]));
    const prepare = async (fleet: SimulatedFleet): Promise<void> => {
      await fleet.commit(files);
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    };
    await run(await startFleet(stack, ["c1", "c2"], { limits, prepare, usesRegistries }));
  });
}

/** Starts Convoy with these Clusters, until `stack` is disposed. `prepare` runs before the roles start. */
export async function startFleet(
  stack: AsyncDisposableStack,
  clusters: string[],
  { limits, prepare, tamper, usesRegistries = false, repeatsRenders = false }: {
    /** Whether identical renders get different random values. */
    repeatsRenders?: boolean;
    usesRegistries?: boolean;
    tamper?: Tamper;
    limits?: NamespaceLimits | undefined;
    prepare?(fleet: SimulatedFleet): Promise<void>;
  } = {},
): Promise<SimulatedFleet> {
  const platform = stack.use(
    await startSimulatedPlatform(clusters, usesRegistries, { hasJitter: false, repeatsRenders }),
  );
  const convoy = stack.use(await FullInstallation.start(platform, tamper ?? restartAtFetches, limits));
  const fleet = new SimulatedFleet(
    platform,
    convoy,
    await platform.connectCli(convoy.server, tamper ? (hub) => tamper(hub, "user", "hub") : restartingTransport),
  );
  for (const [name, { kubeconfig }] of Object.entries(platform.clusters)) {
    await fleet.apply(SECRETS, name, { stringData: { kubeconfig } });
    await fleet.apply(CLUSTERS, name, { spec: { kubeconfigSecretRef: { name } } });
  }
  await prepare?.(fleet);
  for (const name of PROCESSES) convoy.startProcess(name);
  return fleet;
}

export interface RunningCommand {
  /** What the command has printed, once it has ended. */
  output?: string;
  code?: number;
}

export class SimulatedFleet {
  #files: Record<string, string> = {};

  constructor(
    readonly platform: SimulatedPlatform,
    readonly convoy: FullInstallation,
    private readonly runCommand: Awaited<ReturnType<SimulatedPlatform["connectCli"]>>,
  ) {}

  /** Changes files, or deletes those without a text. Returns the commit. */
  commit(changes: Record<string, string | undefined>): Promise<string> {
    return this.platform.sources.commit(this.#files = this.#change(changes));
  }

  /** Force-pushes an earlier or a dropped commit. The next {@link commit} follows it. */
  reset(commit: string): void {
    this.#files = this.platform.sources.reset!(commit);
  }

  async apply(resource: Resource, name: string, body: object): Promise<void> {
    const apiVersion = resource.group ? API_VERSION : "v1";
    const object = { apiVersion, kind: resource.kind, metadata: { namespace, name }, ...body };
    await this.convoy.client.apply(resource, object, { fieldManager: "user", force: true });
  }

  /** Applies a set, by default on both clusters. */
  applySet(name: string, template: object, spec: object = {}): Promise<void> {
    const clusters = { names: ["c1", "c2"] };
    return this.apply(RELEASE_SETS, name, { spec: { clusters, variables: {}, template: { spec: template }, ...spec } });
  }

  applyRelease(name: string, cluster: string, spec: object): Promise<void> {
    return this.apply(RELEASES, name, { spec: { cluster: { name: cluster }, ...spec } });
  }

  getSet(name: string): Promise<ReleaseSet> {
    return this.convoy.client.get<ReleaseSet>(RELEASE_SETS, { namespace, name });
  }

  /** Returns a condition as `Reason: message`, or "" if it or its object does not exist. */
  async describe(resource: Resource, name: string, type: string): Promise<string> {
    const object = await ignoreNotFound(this.convoy.client.get<Release | ReleaseSet>(resource, { namespace, name }));
    const condition = findCondition(object?.status?.conditions, type);
    return condition ? `${condition.reason}: ${condition.message}` : "";
  }

  async cli(...args: string[]): Promise<void> {
    let hasEnded = false;
    const result = this.runCommand(args).finally(() => hasEnded = true);
    await this.platform.settle();
    // An approval waits for its preview.
    while (!hasEnded) await this.run(1);
    const { code, err } = await result;
    assert.equal(code, 0, err);
  }

  /** Returns what a command prints, whatever its exit code. Time passes while it runs. With `answer`, it has a terminal. */
  output(line: string, answer?: boolean): Promise<string> {
    return this.start(line, answer)();
  }

  /** Starts a command, and returns the function that ends like {@link output}. */
  start(line: string, answer?: boolean): () => Promise<string> {
    const command = this.begin(line, answer);
    return async () => {
      await this.platform.settle();
      while (command.output === undefined) await this.run(1);
      return command.output;
    };
  }

  /** Starts a command. It waits only while the test advances the time. */
  begin(line: string, answer?: boolean): RunningCommand {
    const command: RunningCommand = {};
    this.runCommand(line.split(" "), answer).then(({ code, out, err }) =>
      Object.assign(command, { code, output: `${out}\n${err}` })
    );
    return command;
  }

  /** Plans the changes that {@link commit} would make. */
  async plan(changes: Record<string, string | undefined>): Promise<PlanReport> {
    const { client } = this.convoy;
    await this.platform.sources.commitToBranch("change", this.#change(changes));
    const { metadata } = await createPlan(client, {}, namespace);
    await this.until(async () => (await client.get<Plan>(PLANS, metadata)).status?.result ?? "", /./);
    return await untilPlanned(client, { metadata } as Plan);
  }

  #change(changes: Record<string, string | undefined>): Record<string, string> {
    const entries = Object.entries({ ...this.#files, ...changes }).filter(([, text]) => text !== undefined);
    return Object.fromEntries(entries) as Record<string, string>;
  }

  /** Returns the versions of a ConfigMap on c1 and c2, such as "2 -". */
  async read(name: string): Promise<string> {
    const versions = Object.values(this.platform.clusters).map(async ({ client }) =>
      (await ignoreNotFound(client.get<ConfigMap>(CONFIG_MAPS, { namespace, name })))?.data?.["version"] ?? "-"
    );
    return (await Promise.all(versions)).join(" ");
  }

  async run(seconds: number): Promise<void> {
    const { clock } = this.platform;
    const end = clock.monotonic() + seconds * 1000;
    while (clock.monotonic() < end) await this.platform.advance(end - clock.monotonic());
  }

  /** Runs until the text matches. */
  async until(read: () => Promise<string>, expected: RegExp): Promise<void> {
    for (let i = 0; i < TIMEOUT_SECONDS && !expected.test(await read()); i++) await this.run(1);
    assert.match(await read(), expected);
  }

  /** Runs until the ConfigMaps have these versions, and checks that they keep them for `seconds`. */
  async expect(expected: Record<string, string>, seconds = 0): Promise<void> {
    const read = async (): Promise<Record<string, string>> =>
      Object.fromEntries(await Promise.all(Object.keys(expected).map(async (name) => [name, await this.read(name)])));
    for (let i = 0; i < TIMEOUT_SECONDS && JSON.stringify(await read()) !== JSON.stringify(expected); i++) {
      await this.run(1);
    }
    await this.run(seconds);
    assert.deepEqual(await read(), expected);
  }

  /** Approves a set once it waits for that. */
  async approve(name: string, revision?: string): Promise<void> {
    await this.until(async () => JSON.stringify((await this.getSet(name)).status?.steps ?? []), /"WaitingForApproval"/);
    const path = `/apis/${API_VERSION}/namespaces/${namespace}/releasesets/${name}/approve`;
    await this.convoy.client.raw({ method: "POST", path, body: { revision } });
  }
}
