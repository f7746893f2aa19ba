/** Actions on ReleaseSets, the root Release, Grants and the existence of Releases. @module */
import { isDeepStrictEqual } from "node:util";
import { API_VERSION, GRANTS, RELEASES } from "../../../../shared/api/mod.ts";
import { checkClaims, type Claim } from "../checks/claims.ts";
import { buildOwner, SOURCE, TARGET_NAMESPACE, TWIN } from "../model/fixtures.ts";
import type { ReleaseModel, Snapshot } from "../model/release.ts";
import { readAppliedReason } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, allowDeletion, listExisting, maybeWait, onApp, onRelease } from "./action.ts";
import { changeSettings } from "./changes.ts";

export const GRANT = {
  apiVersion: API_VERSION,
  kind: "Grant",
  metadata: { namespace: "default", name: "team" },
  spec: {
    namespaces: ["team"],
    clusters: { selector: {} },
    targetNamespaces: [TARGET_NAMESPACE],
    sources: ["GitRepository", "HelmRegistry", "OCIRegistry"].flatMap((kind) =>
      [SOURCE, TWIN].map((name) => ({ kind, name }))
    ),
  },
};

export const FLEET: Record<string, Action> = {
  /** `delete RELEASE [cli [--wait]]` uses the API, or `convoy delete`, which may refuse. */
  delete: onRelease({
    weight: 3,
    group: "delete",
    suits: ({ app }) => !app.has("set") && !app.has("child"),
    vary: (random) => random.chance(0.5) ? ["cli", ...maybeWait(random)] : [],
    async run(world, release, [cli, ...flags]) {
      const { app, name } = release;
      if (app.has("set") || app.has("child")) return;
      const record = (): void => {
        release.requests.deleted = world.step;
        allowDeletion(world, release);
      };
      if (!cli) {
        record();
        return void await world.convoy.client.delete(RELEASES, { namespace: app.namespace, name });
      }
      const args = ["delete", name, "--namespace", app.namespace, "--yes", "--timeout", "15", ...flags];
      const { code } = await world.run(args, record, () => !listExisting(world).includes(release));
      const isDeleted = (): boolean =>
        flags.includes("--wait") ? !world.readRelease(release) : !listExisting(world).includes(release);
      if (code !== 0 || await world.runUntil(isDeleted, 2 * world.platform.lagMs)) return;
      world.report({ rule: "command/delete", message: `convoy ${args.join(" ")} has left the Release`, release });
    },
  }),

  create: onApp({
    weight: 6,
    suits: (app, world) => world.listReleases(app)[0]!.requests.deleted !== undefined && !world.readRelease(app),
    async run(world, app) {
      const release = world.listReleases(app)[0]!;
      if (release.requests.deleted === undefined || world.readRelease(app)) return;
      release.requests = {};
      await world.apply(RELEASES, buildOwner(app, app.currentSettings));
    },
    finish: (world) =>
      world.releases.filter((release) => release.requests.deleted !== undefined && !world.readRelease(release))
        .map(({ name }) => ["create", name]),
  }),

  /** `narrow APP [observe]` removes the second cluster from a set, or adds it again. */
  narrow: onApp({
    weight: 2,
    group: "delete",
    suits: (app) => app.has("set") && !app.has("child"),
    vary: (random) => random.chance(0.3) ? ["observe"] : [],
    async run(world, app, [observe]) {
      if (!app.has("set") || app.has("child")) return;
      const isNarrowed = !app.currentSettings.isNarrowed;
      await changeSettings(world, app, { isNarrowed, ...observe && { observeOnly: true } });
    },
    // A Release that is kept gets no fix, and can block those in later cluster waves.
    finish: (world) =>
      world.apps.filter((app) => app.has("retain") && app.currentSettings.isNarrowed).map((
        { name },
      ) => ["narrow", name]),
  }),

  /** `layout APP [same]` edits how the first step selects its cluster, or reverts that. With `same`, no cluster moves. */
  layout: onApp({
    weight: 2,
    followers: ["commit", "approve", "layout", "rollbackset"],
    suits: (app) => app.has("set") && !app.has("child") && !app.has("parallel"),
    vary: (random) => random.chance(0.4) ? ["same"] : [],
    async run(world, app, [same]) {
      if (!app.has("set") || app.has("child") || app.has("parallel")) return;
      const setting = same ? "isRespelled" : "isReordered";
      await changeSettings(world, app, { [setting]: !app.currentSettings[setting] });
    },
    // The step waits if the set or its dependency no longer selects the cluster that it names.
    finish: (world) =>
      world.apps.filter(({ currentSettings: { isReordered, isNarrowed }, dependency }) =>
        isReordered && (isNarrowed || dependency?.currentSettings.isNarrowed)
      )
        .map(({ name }) => ["layout", name]),
  }),

  /** Removes a child Release from Git, or gives a child set an override that selects an empty directory. */
  remove: onApp({
    weight: 2,
    suits: (app, world) => app.has("child") && !world.apps.some(({ dependency }) => dependency === app),
    async run(world, app) {
      if (!app.has("child") || world.apps.some(({ dependency }) => dependency === app)) return;
      await changeSettings(world, app, { isRemoved: true });
    },
  }),

  /** Confirms the blocked prune of the root Release. */
  confirm: {
    weight: 6,
    choose: (world) => world.apps.some((app) => app.currentSettings.isRemoved) ? [] : undefined,
    async run(world, [name = "root"]) {
      await world.run(["sync", name, "--confirm-prune"], () => {
        world.confirmedStep = world.step;
        for (const release of world.releases) {
          if (release.app.currentSettings.isRemoved && !release.app.has("set")) allowDeletion(world, release);
        }
      });
    },
    finish: (world) =>
      ["root", ...world.apps.map(({ name }) => `${name}-inputs`)].filter((name) =>
        readAppliedReason(world.readRelease({ name })) === "PruneBlocked"
      ).map((name) => ["confirm", name]),
  },

  /**
   * `waitroot [AGE [due]]` waits for the root Release, which includes the children that the commit changes, at the newest commit or at one that
   * many commits earlier. With `due`, the wait must succeed.
   */
  waitroot: {
    weight: 6,
    choose: (world, random) => world.hasRoot ? random.pick([[], ["1"], ["1"], ["2"]]) : undefined,
    async run(world, [age = "0", due]) {
      const { id: revision, affected = [] } = world.commits.at(-1 - Number(age)) ?? {};
      const children = affected.filter(({ app }) => app.has("child"));
      if (!revision || !world.hasRoot) return;
      const startedAt = world.now;
      const { code, err } = await world.run(["wait", "root", "--revision", revision, "--timeout", "55"]);
      await world.runUntil(() => false, world.platform.lagMs);
      if (due && code !== 0) world.report({ rule: "root/waits", message: err });
      // Skip a Release that the command lists with "still waits". It has received the commit, but its rollout is
      // blocked, so the test cannot expect it to have succeeded.
      const claims = children.filter(({ app }) => app.has("set") || !err.includes(`/${app.name} still waits: `))
        .filter((release) => !editsUncreatedChild(world, release, revision))
        .filter(({ app, isHeld }) => !isHeld && !app.currentSettings.isManual)
        // A blocked root has not applied the commit that ends a manual sync.
        .filter((release) => world.readRelease(release)?.spec.syncPolicy !== "Manual")
        .map((release): Claim => {
          const own: Claim["says"] = revision === world.headCommit ? ["applied", "rolledOut"] : ["hasRun"];
          return {
            reporter: "wait root",
            release,
            revision,
            mayBeCarried: true,
            says: release.app.has("set") ? ["hasRunUnlessSkipped"] : own,
          };
        });
      for (const release of children.filter((release) => wasRolledBack(world, release, revision))) {
        claims.push({ reporter: "wait root", release, revision, says: ["hasRun"] });
      }
      if (code === 0) checkClaims(world, claims, startedAt);
    },
  },

  /** For scripts without faults: the root must succeed, whatever its children wait for. */
  rootdone: {
    weight: 0,
    choose: () => undefined,
    async run(world) {
      const { code, err } = await world.run(["sync", "root", "--wait", "--timeout", "90"]);
      if (code !== 0) world.report({ rule: "root/waits", message: err });
    },
  },

  /** Revokes the tenants' Grant, or restores it. */
  grant: {
    weight: 5,
    choose: (world) => world.apps.some((app) => app.has("tenant")) ? [] : undefined,
    async run(world) {
      if (!world.apps.some((app) => app.has("tenant"))) return;
      world.revokedStep = world.revokedStep === undefined ? world.step : undefined;
      await (world.revokedStep === undefined
        ? world.apply(GRANTS, GRANT)
        : world.convoy.client.delete(GRANTS, GRANT.metadata));
    },
    finish: (world) => world.revokedStep === undefined ? [] : [["grant"]],
  },
};

/**
 * Whether the root Release has yet to create this Release, and `commit` leaves the Release's spec unchanged. Convoy
 * then reports the Release's result for the earlier commit that added its manifest, and not for `commit`.
 */
function editsUncreatedChild(world: World, release: ReleaseModel, commit: string): boolean {
  const { app } = release;
  if (release.hasExisted || world.readRelease(release) || world.readSet(app)) return false;
  const index = world.commits.findIndex(({ id }) => id === commit);
  const [before, after] = [index - 1, index].map((one) => world.commits[one]?.tree.contents.get(app));
  return before !== undefined && isDeepStrictEqual(before.settings, after?.settings);
}

/** Whether a pin has taken a Deployment off the cluster that only this commit had. */
function wasRolledBack(world: World, release: ReleaseModel, commit: string): boolean {
  const { app, requests } = release;
  const revision = app.findRevision(commit)!;
  const isUnique = app.revisions.every((other) => other === revision || other.value.own !== revision.value.own);
  const images = world.listVersions(app).filter((version) => version.revision === revision)
    .flatMap((version) => release.render(version)["web"] ?? []);
  const hasImage = ({ objects }: Snapshot): boolean => images.includes(objects["web"]!);
  const isPinned = app.has("set") ? Boolean(world.readSet(app)?.spec.pins?.length) : requests.pin !== undefined;
  return isPinned && requests.retired === undefined && isUnique &&
    release.snapshots.some(hasImage) && !hasImage(release.live);
}
