/** Starts a following root on the simulated fleet. @module */
import { buildAccess } from "../../../cli/create/bootstrap.ts";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { rfc3339 } from "../../../shared/base/runtime/mod.ts";
import { type SimulatedFleet, testFleet } from "../../harness/simulated_fleet.ts";

export type Files = Record<string, string | undefined>;

/** A repository, and what its tool gets from outside it. */
export interface Followed {
  tool: "ArgoCD" | "Flux";
  url: string;
  objects: object[];
  files: Files;
}

export class FollowingRoot {
  constructor(readonly fleet: SimulatedFleet, readonly name: string) {}

  /** Creates the root for a Cluster, and waits for its first rollout. It shares the GitRepository `apps`. */
  static async create(fleet: SimulatedFleet, { tool, url, objects }: Followed, cluster = "c1"): Promise<FollowingRoot> {
    for (const { resource, object } of buildAccess("default")) {
      await fleet.convoy.client.apply(resource, object, { fieldManager: "user" });
    }
    await fleet.applyRelease(cluster, "convoy-hub", {
      hub: { scope: "Fleet" },
      source: { git: { repository: "apps", path: "." } },
      render: { convert: { tool, cluster: { name: cluster }, urls: [url], revisions: ["HEAD", "main"], objects } },
    });
    const root = new FollowingRoot(fleet, cluster);
    await fleet.until(() => fleet.describe(RELEASES, cluster, "Applied"), /^Applied/);
    await fleet.run(10);
    return root;
  }

  /** Commits, and waits until the root has applied the commit and its Releases have read it. */
  async push(changes: Files): Promise<string> {
    const commit = await this.fleet.commit(changes);
    await this.fleet.until(async () => (await this.get(this.name)).status?.source?.revision ?? "", new RegExp(commit));
    await this.fleet.run(10);
    return commit;
  }

  /** Lists exactly these objects as switched, without stopping another tool. */
  recordSwitched(...objects: string[]): Promise<void> {
    const time = rfc3339(this.fleet.platform.clock.now());
    return this.patchConvert({ switched: objects.map((object) => ({ object, time })) });
  }

  async patchConvert(convert: object): Promise<void> {
    const body = { spec: { render: { convert } } };
    await this.fleet.convoy.client.patch(RELEASES, { namespace: "default", name: this.name }, { type: "merge", body });
    await this.fleet.run(10);
  }

  get(name: string): Promise<Release> {
    return this.fleet.convoy.client.get<Release>(RELEASES, { namespace: "default", name });
  }

  /** Returns the specs of the root's Releases by name. */
  async listSpecs(): Promise<Record<string, Release["spec"]>> {
    const { items } = await this.fleet.convoy.client.list<Release>(RELEASES, { namespace: "default" });
    const own = items.filter(({ metadata }) => metadata.name.endsWith(`.${this.name}`));
    return Object.fromEntries(own.map(({ metadata, spec }) => [metadata.name, spec]));
  }
}

/** Registers a test with the root `c1`. */
export function testFollowing(name: string, followed: Followed, run: (root: FollowingRoot) => Promise<void>): void {
  testFleet(
    name,
    followed.files,
    async (fleet) => await run(await FollowingRoot.create(fleet, followed)),
    undefined,
    true,
  );
}
