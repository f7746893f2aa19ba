/**
 * Checks that the preview of an action, such as a rollback, matches what then happens on the cluster. The tests of the
 * CLI and of the web UI's dialogs share this table of actions and starting states.
 * @module
 */
import assert from "node:assert/strict";
import { API_VERSION, RELEASE_SETS, RELEASES, type ReleaseSet } from "../../../shared/api/mod.ts";
import { ignoreNotFound, type KubeClient, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, CONFIG_MAPS, DEPLOYMENTS, NS, type System } from "../../harness/system.ts";
import { eventually } from "../base/mod.ts";

export interface UserAction {
  /**
   * The target of the action. `Step` is a ReleaseSet whose only promotion step needs an approval. `Set` is a ReleaseSet
   * that needs no approval.
   */
  target: "Release" | "Step" | "Set";
  /**
   * The CLI arguments. NAME stands for the name of the Release or ReleaseSet, and RENDER for `status.next.renderRef`.
   */
  command: string;
  button: string;
  /**
   * The version that the cluster runs after the action. Version 2 has one more object than version 1. Version 3 is a
   * pending commit that the action lets through.
   */
  to: "1" | "2" | "3";
  /**
   * `spec` and `after` create the block that the action lifts, such as a pause that holds back version 3. `spec` is a
   * patch of the Release's spec. `after` is a command that runs first, so the action comes after it.
   */
  spec?: object;
  after?: string;
  /** The version that the cluster runs before the action. The default is 2. */
  from?: "1";
}

const ACTIONS = {
  "roll back a Release": { target: "Release", command: "rollback NAME", button: "Roll back", to: "1" },
  "unpin a Release": { target: "Release", command: "unpin NAME", button: "Unpin", to: "3", after: "pin NAME" },
  "unpause a Release": { target: "Release", command: "unpause NAME", button: "Unpause", to: "3", after: "pause NAME" },
  "sync a Release": {
    target: "Release",
    command: "sync NAME --revision RENDER",
    button: "Sync",
    to: "3",
    spec: { syncPolicy: "Manual" },
  },
  "restart a Release": { target: "Release", command: "restart NAME", button: "Restart", to: "2" },
  "confirm a prune": {
    target: "Release",
    command: "sync NAME --confirm-prune --no-fetch",
    button: "Confirm prune",
    from: "1",
    to: "1",
    spec: { maxPrune: 0 },
    after: "rollback NAME",
  },
  "roll back a step": { target: "Step", command: "rollback releaseset/NAME --step 1", button: "Roll back", to: "1" },
  "approve a step": { target: "Step", command: "approve NAME", button: "Approve", to: "3" },
  "unpause a set": {
    target: "Set",
    command: "unpause releaseset/NAME",
    button: "Unpause",
    to: "3",
    after: "pause releaseset/NAME",
  },
} satisfies Record<string, UserAction>;

/** Maps each starting state to the `convoy` commands that enter and leave it. RELEASE stands for the Release's name. */
const STATES = {
  "nothing holds it": [],
  "its cluster has a manual edit": [],
  "its Release is paused": ["pause RELEASE", "unpause RELEASE"],
  "its set is paused": ["pause releaseset/NAME", "unpause releaseset/NAME"],
  "its Cluster is paused": ["pause cluster/c1", "unpause cluster/c1"],
  "its Cluster is frozen": ["pause cluster/c1 --freeze --for 1h --reason sale", "unpause cluster/c1 --freeze"],
  "its dependency is paused": ["pause base", "unpause base"],
} satisfies Record<string, string[]>;

type Row = [keyof typeof ACTIONS, keyof typeof STATES, cause?: RegExp];

const ROWS: Row[] = [
  ["roll back a Release", "its cluster has a manual edit"],
  ["roll back a Release", "its Release is paused", /is paused, so its cluster does not change/],
  ["roll back a Release", "its Cluster is paused", /is on a paused Cluster/],
  ["roll back a Release", "its dependency is paused"],
  ["unpin a Release", "nothing holds it"],
  ["unpin a Release", "its dependency is paused", /waits for base \(it is paused/],
  ["unpause a Release", "its cluster has a manual edit"],
  ["unpause a Release", "its Cluster is frozen", /is frozen.*sale/],
  ["sync a Release", "its cluster has a manual edit"],
  ["sync a Release", "its dependency is paused", /waits for base \(it is paused/],
  ["restart a Release", "its cluster has a manual edit"],
  ["restart a Release", "its Cluster is paused", /is on a paused Cluster/],
  ["confirm a prune", "its cluster has a manual edit"],
  ["roll back a step", "its cluster has a manual edit"],
  ["roll back a step", "its Release is paused", /are paused or pinned/],
  ["roll back a step", "its set is paused", /until ("convoy unpause releaseset|the ReleaseSet is unpaused)/],
  ["roll back a step", "its Cluster is paused", /are on paused Clusters/],
  ["roll back a step", "its Cluster is frozen", /are on frozen Clusters/],
  ["approve a step", "its cluster has a manual edit"],
  ["approve a step", "its Cluster is paused", /are on paused Clusters/],
  ["approve a step", "its Cluster is frozen", /are on frozen Clusters/],
  ["approve a step", "its dependency is paused", /waits for base \(it is paused/],
  ["unpause a set", "its cluster has a manual edit"],
  ["unpause a set", "its Release is paused", /are paused or pinned/],
];

/** Previews the action on the Release or the set `name`, performs it, and returns the text of the preview. */
export type Perform = (name: string, action: UserAction) => Promise<string>;

export async function convoy(system: System, line: string): Promise<string> {
  const { code, out, err } = await runConvoy(system.ready.kubeconfig!, ...line.split(" "));
  assert.equal(code, 0, `${line}: ${err}`);
  return `${out}\n${err}`;
}

/** Runs each of `ROWS` as a test step, with its own application on the cluster c1. */
export async function checkPromises(t: Deno.TestContext, system: System, perform: Perform): Promise<void> {
  const cluster = await system.cluster().client();
  using stack = new DisposableStack();
  stack.defer(() => cluster.close());
  const apps = ROWS.map((row, index) => new Application(system, cluster, `app${index}`, row));
  const commit = (changed: Application[], version: string): Promise<string> =>
    system.repository.commit(Object.fromEntries(changed.map((app) => app.toFile(version))));
  await system.repository.commit({ "base/all.yaml": configMap("base", {}, NS) });
  await commit(apps, "1");
  await system.addRepository();
  await system.addRelease("base");
  for (const app of apps) await app.create();
  for (const app of apps) await app.deliver("1");
  await commit(apps, "2");
  for (const app of apps) await app.deliver("2");
  for (const app of apps) await app.prepare();
  const pending = apps.filter(({ action }) => action.to === "3");
  await commit(pending, "3");
  for (const app of pending) await app.deliver("3");
  for (const app of apps) assert.ok(await t.step(`${app.row[0]} while ${app.row[1]}`, () => app.check(perform)));
}

class Application {
  readonly action: UserAction;
  readonly release: string;

  constructor(
    private readonly system: System,
    private readonly cluster: KubeClient,
    readonly name: string,
    readonly row: Row,
  ) {
    this.action = ACTIONS[row[0]];
    this.release = this.action.target === "Release" ? name : `${name}-c1`;
  }

  async run(command: string | undefined): Promise<void> {
    if (command) await convoy(this.system, command.replace("NAME", this.name).replace("RELEASE", this.release));
  }

  async prepare(): Promise<void> {
    const { system, name, action: { spec, after, from } } = this;
    if (spec) await system.client.patch(RELEASES, { namespace: NS, name }, { type: "merge", body: { spec } });
    await this.run(after);
    if (from) await system.until(name, (one) => condition(one, "Applied")?.reason === "PruneBlocked", "the prune");
  }

  toFile(version: string): [string, string] {
    const { name } = this;
    const objects = [configMap(name, { version }, NS), configMap(`${name}-static`, { owner: "git" }, NS)];
    if (this.action.to === "2") objects.push(deployment(name, { namespace: NS }));
    return [
      `${name}/all.yaml`,
      [...objects, ...version === "1" ? [] : [configMap(`${name}-added`, {}, NS)]].join("---\n"),
    ];
  }

  async create(): Promise<void> {
    const { name, system } = this;
    const spec = {
      source: { git: { repository: "apps", path: name } },
      ...this.row[1] === "its dependency is paused" && { dependsOn: [{ name: "base" }] },
    };
    if (this.action.target === "Release") return void await system.addRelease(name, { spec });
    await system.apply(RELEASE_SETS, {
      apiVersion: API_VERSION,
      kind: "ReleaseSet",
      metadata: { name, namespace: NS },
      spec: {
        clusters: { names: ["c1"] },
        template: { spec },
        strategy: { steps: [this.action.target === "Step" ? { approval: "Required" } : { name: "all" }] },
      },
    });
  }

  /** Waits until the version is rolled out. For version 3, waits only until it is rendered and pending. */
  async deliver(version: string): Promise<void> {
    const { system, release, name } = this;
    const isStep = this.action.target === "Step";
    if (isStep) await this.#untilStep("WaitingForApproval");
    if (version === "3") {
      return void await system.until(
        release,
        ({ status }) => !!(status?.setPreview ?? status?.next),
        "pending",
      );
    }
    const path = `/apis/${API_VERSION}/namespaces/${NS}/releasesets/${name}/approve`;
    if (isStep) await system.client.raw({ method: "POST", path, body: {} });
    await this.#untilVersion(version);
    await system.untilRolledOut(release);
    if (this.action.target !== "Release") await this.#untilStep("Done");
  }

  async check(perform: Perform): Promise<void> {
    const { name, release, system, action, row: [, state, cause] } = this;
    const [begin, end] = STATES[state] as string[];
    const isEdited = state === "its cluster has a manual edit";
    await this.run(begin);
    if (isEdited) {
      const body = { data: { owner: "user" } };
      await this.cluster.patch(CONFIG_MAPS, { namespace: NS, name: `${name}-static` }, { type: "merge", body });
      await system.until(release, (current) => condition(current, "InSync")?.status === "False", "the drift");
    }
    const pending = (await system.release(release)).status?.next?.renderRef ?? "";
    const promise = await perform(name, { ...action, command: action.command.replace("RENDER", pending) });

    const promisesWait = /do(es)? not change|would keep waiting|no Release changes/i.test(promise);
    assert.equal(promisesWait, cause !== undefined, promise);
    if (cause) {
      assert.match(promise, cause);
      assert.doesNotMatch(promise, /immediately|starts? to roll out/);
      await this.#untilReconciled();
      assert.equal(await this.#read(name, "version"), "2", "the cluster has changed, although it was to wait");
      assert.equal(await this.#isRestarted(), false);
      await this.run(end);
    }
    await this.#untilVersion(action.to);
    const promisesRestart = new RegExp(`restarts these .*: Deployment ${NS}/${name}$`, "m").test(promise);
    assert.equal(promisesRestart, action.to === "2", promise);
    if (promisesRestart) await this.#until("the restart", () => this.#isRestarted());
    if (!cause) await this.run(end);
    await system.untilRolledOut(release);
    const promises = (verb: string, object: string): boolean =>
      new RegExp(`${verb} these .*: ConfigMap ${NS}/${name}-${object}`).test(promise);
    const added = await ignoreNotFound(this.cluster.get(CONFIG_MAPS, { namespace: NS, name: `${name}-added` }));
    assert.equal(promises("deletes", "added"), added === undefined, promise);
    assert.equal(promises("reverts", "static"), isEdited, promise);
    assert.equal(await this.#read(`${name}-static`, "owner"), "git");
    // The preview must show the diff if the action changes the version. It may omit the diff to version 3 if the
    // starting state, such as a paused Cluster, still blocks that version.
    if (action.to !== (action.from ?? "2") && (action.to === "1" || !cause)) {
      assert.match(promise, new RegExp(`(^\\s*|\\t)\\+ .*version: .?${action.to}`, "m"));
    }
  }

  async #isRestarted(): Promise<boolean> {
    const live = await ignoreNotFound(this.cluster.get(DEPLOYMENTS, { namespace: NS, name: this.name }));
    return (live?.metadata.generation ?? 1) > 1;
  }

  async #read(name: string, key: string): Promise<string | undefined> {
    const live = await ignoreNotFound(this.cluster.get<Unstructured>(CONFIG_MAPS, { namespace: NS, name }));
    return (live?.["data"] as Record<string, string> | undefined)?.[key];
  }

  #until(on: string, check: () => Promise<boolean>): Promise<boolean> {
    return eventually(check, { timeout: 120_000, every: 100, on: `${on} of ${this.name}` });
  }

  #untilVersion(version: string): Promise<boolean> {
    return this.#until(`version ${version}`, async () => await this.#read(this.name, "version") === version);
  }

  #untilStep(state: string): Promise<boolean> {
    return this.#until(
      state,
      async () => (await this.#get(RELEASE_SETS, this.name)).status?.steps?.[0]?.state === state,
    );
  }

  /** Waits until the Release, and its ReleaseSet if it has one, have reconciled their current generation. */
  async #untilReconciled(): Promise<void> {
    const owners: [Resource, string][] = this.action.target === "Release" ? [] : [[RELEASE_SETS, this.name]];
    for (const [resource, name] of [...owners, [RELEASES, this.release] as const]) {
      await this.#until(`the reconcile of the ${resource.kind}`, async () => {
        const { metadata, status } = await this.#get(resource, name);
        return status?.observedGeneration === metadata.generation;
      });
    }
  }

  #get(resource: Resource, name: string): Promise<ReleaseSet> {
    return this.system.client.get<ReleaseSet>(resource, { namespace: NS, name });
  }
}
