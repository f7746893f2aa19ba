/**
 * Sets up Convoy to follow an Argo CD or Flux repository. The test plays that tool, by writing to the cluster the
 * objects that the tool would have deployed.
 * @module
 */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASES } from "../../../shared/api/mod.ts";
import type { KubeClient, Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { type SimulatedFleet, startFleet } from "../../harness/simulated_fleet.ts";
import { type Followed, FollowingRoot } from "./root.ts";

export class DeployedByTool {
  readonly cluster: KubeClient;
  readonly fleet: SimulatedFleet;

  constructor(readonly root: FollowingRoot) {
    this.fleet = root.fleet;
    this.cluster = root.fleet.platform.clusters["c1"]!.client;
  }

  async deploy(fieldManager: string, resource: Resource, object: object): Promise<void> {
    await this.cluster.apply(resource, object as Unstructured, { fieldManager, force: true });
  }

  get(resource: Resource, name: string): Promise<Unstructured> {
    return this.cluster.get<Unstructured>(resource, { name, ...resource.namespaced && { namespace: "default" } });
  }

  until(release: string, condition: string, expected: RegExp): Promise<void> {
    return this.fleet.until(() => this.fleet.describe(RELEASES, release, condition), expected);
  }

  /** Waits until the Release is InSync. Then checks that `convoy diff` is empty, and that nothing blocks a switch. */
  async expectMatch(release: string): Promise<void> {
    await this.fleet.run(5);
    await this.until(release, "InSync", /^InSync/);
    assert.doesNotMatch(await this.fleet.output(`diff ${release}`), /^[-+]/m);
    assert.equal((await this.root.get(release)).spec.convertedFrom!.blockers, undefined);
  }

  /**
   * Lets Convoy take over deploying the Release, and checks that `objects` change only in their ownership metadata.
   * @param tracking matches the keys of the other tool's labels and annotations, which may change too
   */
  async expectTakeover(release: string, objects: [Resource, string][], tracking = /^$/): Promise<void> {
    const read = (): Promise<object[]> =>
      Promise.all(objects.map(async ([resource, name]) => {
        const { metadata: { uid, labels, annotations }, status: _, ...content } = await this.get(resource, name);
        const metadata = Object.entries({ ...labels, ...annotations })
          .filter(([key]) => !/^convoy\.kumodo\.io\/release/.test(key) && !tracking.test(key));
        return { uid, metadata, content };
      }));
    await this.expectMatch(release);
    const before = await read();
    const { spec: { convertedFrom } } = await this.root.get(release);
    const others = (await this.root.get(this.root.name)).spec.render.convert!.switched?.map(({ object }) => object);
    await this.root.recordSwitched(
      ...others ?? [],
      `${convertedFrom!.kind} ${convertedFrom!.namespace}/${convertedFrom!.name}`,
    );
    await this.until(release, "Applied", /^Applied/);
    assert.deepEqual(await read(), before);
  }
}

/**
 * Registers a test in which a root Release named `c1` follows the repository `followed`. A chart gets new random values
 * each time Convoy renders it.
 */
export function testDeployed(name: string, followed: Followed, run: (tool: DeployedByTool) => Promise<void>): void {
  Deno.test(name, async () => {
    await using stack = new AsyncDisposableStack();
    const prepare = async (fleet: SimulatedFleet): Promise<void> => {
      await fleet.commit(followed.files);
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    };
    const fleet = await startFleet(stack, ["c1"], { prepare, repeatsRenders: true });
    await run(new DeployedByTool(await FollowingRoot.create(fleet, followed)));
  });
}
