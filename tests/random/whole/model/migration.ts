/** The test's own record of a migration from Argo CD or Flux, against which Convoy's behavior is checked. @module */
import { ArgoCd } from "../other_tools/argocd.ts";
import { Flux } from "../other_tools/flux.ts";
import type { OtherTool } from "../other_tools/other_tool.ts";
import type { World } from "../world.ts";
import type { App } from "./app.ts";
import { FIRST_FOLLOWED, type Followed, usesFlux } from "./followed.ts";

export class Migration {
  /** The applications whose Argo CD or Flux object `convoy switch` has stopped at least once. */
  readonly switched = new Set<string>();
  /** The applications whose last `convoy switch` or `convoy switch --back` has failed. */
  readonly interrupted = new Set<string>();
  /** The applications that the action `withdraw` has removed from Git and then restored. */
  readonly withdrawn = new Set<string>();
  /** The commit that the other tool was last told to deploy. */
  deployed: Followed | undefined;

  constructor(readonly app: App, readonly tool: OtherTool) {}

  get newest(): Followed {
    return this.app.head.value.followed ?? FIRST_FOLLOWED;
  }

  /** Lets the other tool deploy the newest commit, unless that is broken. */
  async deploy(): Promise<void> {
    const { newest, tool } = this;
    if (newest.isBroken) return;
    await tool.fetch(this.deployed = newest);
    await tool.reconcile(newest);
  }
}

const migrations = new WeakMap<App, Migration>();

export function getMigration({ platform }: World, app: App): Migration {
  const { client } = platform.clusters[app.clusters[0]!]!;
  return migrations.getOrInsertComputed(
    app,
    () => new Migration(app, new (usesFlux(app) ? Flux : ArgoCd)(client, app)),
  );
}

export function listMigrations(world: World): Migration[] {
  return world.apps.filter((app) => app.has("followed")).map((app) => getMigration(world, app));
}
