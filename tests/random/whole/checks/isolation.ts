/** A broken Release that no commit changes holds no object and fails no commit. All other rules apply next to it too. @module */
import type { World } from "../world.ts";

export function checkIsolation(world: World): void {
  if (!world.has("neighbor") || hasCommitGap(world)) return;
  // A recreated Release does not know which commit has removed an orphan, so any commit may have moved it.
  for (const release of world.releases.filter(({ hasOrphans }) => !hasOrphans)) {
    const { unpruned = "" } = world.readRelease(release)?.status ?? {};
    const message = unpruned.split("--prune-held").find((part) =>
      part.includes("/neighbor-") && !part.includes("may be data")
    );
    if (message) world.report({ rule: "isolation/hold", message, release });
  }
}

export function checkStatusIsolation(world: World, { path, text }: { path: string; text: string }): void {
  if (hasCommitGap(world)) return;
  // The first commit has added it.
  const isLater = world.commits.slice(1).some(({ id }) => path.endsWith(`/statuses/${id}`));
  if (isLater && /failed: .*neighbor-/.test(text)) world.report({ rule: "isolation/status", message: text });
}

/** After a gap in the known commits, everything may have changed. */
export function hasCommitGap(world: World): boolean {
  return world.isBackupEarly && world.restoredStep >= 0;
}
