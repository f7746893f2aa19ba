/** A backup, and its restore into the same store while the clusters have moved on. @module */
import { join } from "node:path";
import { RELEASES } from "../../../../shared/api/mod.ts";
import { PROCESSES } from "../../../harness/full_installation.ts";
import { hasCommitGap } from "../checks/isolation.ts";
import type { ReleaseModel } from "../model/release.ts";
import { readAppliedReason } from "../reporters.ts";
import type { World } from "../world.ts";
import { type Action, onRelease } from "./action.ts";

/** Returns a function that records the return of all stored requests to their present values. */
function captureRequests(world: World): () => void {
  const isGranted = world.revokedStep === undefined;
  const histories = world.apps.flatMap((app) => [app.settings, app.configMap, app.secret] as { step: number }[][]);
  const entries = histories.map((history) => history.at(-1)!);
  const releases = world.releases.filter((release) => world.readRelease(release))
    .map((release) => ({ release, requests: { ...release.requests } }));
  return () => {
    const { step } = world;
    if (isGranted) world.revokedStep = undefined;
    for (const [index, history] of histories.entries()) {
      if (history.at(-1) !== entries[index]) history.push({ ...entries[index], step });
    }
    for (const { release, requests } of releases) {
      release.requests = { ...requests };
      release.isRestoreConfirmed = false;
      if (requests.pin) release.pinned.add(requests.pin.revision);
      release.mayUninstall ||= (requests.retired ?? requests.deleted ?? requests.dropped) !== undefined;
      release.isBeingDeleted ||= (requests.deleted ?? requests.dropped) !== undefined;
    }
  };
}

export const BACKUP: Record<string, Action> = {
  backup: {
    weight: 10,
    group: "restore",
    choose: (world) => world.revertToBackup ? undefined : [],
    async run(world) {
      // A stopped controller manager fetches nothing.
      const isFetched = (step: number) => world.faults.has("manager") ? world.isSeen(step) : world.isKnown(step);
      world.isBackupEarly = world.commits.filter(({ step }) => isFetched(step)).length < 2;
      await world.run(
        ["backup", join(world.platform.dir, "backup")],
        () => world.revertToBackup = captureRequests(world),
      );
    },
  },

  restore: {
    weight: 5,
    group: "restore",
    choose: (world) => world.revertToBackup && world.restoredStep < 0 ? [] : undefined,
    async run(world) {
      const { convoy, revertToBackup } = world;
      if (!revertToBackup) return;
      world.faults.get("quota")?.();
      for (const name of PROCESSES) {
        world.faults.get(name)?.();
        world.startFault(name, 600, () => convoy.killProcess(name), () => convoy.startProcess(name));
      }
      await world.runUntil(() => true, 0);
      world.restoredStep = world.step;
      const { code, err } = await world.run(
        ["restore", join(world.platform.dir, "backup"), "--overwrite"],
        revertToBackup,
      );
      if (code !== 0) world.report({ rule: "command/restore", message: err });
      for (const name of PROCESSES) world.faults.get(name)!();
    },
  },

  /** Accepts what a restored Release would revert. */
  accept: onRelease({
    weight: 3,
    suits: (release, world) => readAppliedReason(world.readRelease(release)) === "RestoreBlocked",
    async run(world, release) {
      release.isRestoreConfirmed = true;
      await confirmRestore(world, release.app.namespace, release.name);
    },
  }),

  /** Accepts this for every blocked Release, including the root and those that are being deleted. */
  acceptall: {
    weight: 0,
    choose: () => undefined,
    async run(world) {
      for (const release of world.releases) release.isRestoreConfirmed = true;
      if (world.gitHost) world.gitHost.isRestoreConfirmed = true;
      for (const { namespace, name } of listBlocked(world)) await confirmRestore(world, namespace!, name);
    },
    finish: (world) => listBlocked(world).length > 0 ? [["acceptall"]] : [],
  },

  /** Deletes what a broken neighbor holds only because the restore has lost the commits. */
  pruneheld: {
    weight: 0,
    choose: () => undefined,
    async run(world) {
      for (const { app, name } of listHeldByGap(world)) {
        await world.run(["sync", name, "-n", app.namespace, "--prune-held", "--no-fetch"]);
      }
    },
    finish: (world) => listHeldByGap(world).length > 0 ? [["pruneheld"]] : [],
  },
};

function listHeldByGap(world: World): ReleaseModel[] {
  if (!hasCommitGap(world)) return [];
  return world.releases.filter((release) => world.readRelease(release)?.status?.unpruned?.includes("has no history"));
}

function listBlocked(world: World): { namespace?: string; name: string }[] {
  return [...world.stored.values()].filter(({ kind }) => kind === "Release").map(({ metadata }) =>
    world.readRelease(metadata)
  )
    .filter((stored) => readAppliedReason(stored) === "RestoreBlocked").map((stored) => stored!.metadata);
}

async function confirmRestore(world: World, namespace: string, name: string): Promise<void> {
  const body = { metadata: { annotations: { "convoy.kumodo.io/restore-confirmed": "true" } } };
  if (world.readRelease({ name })) {
    await world.convoy.client.patch(RELEASES, { namespace, name }, { type: "merge", body });
  }
}
