/** Convoy on a small tmpfs that fills up. Mounting it requires root. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Finding } from "../../../cli/check/finding.ts";
import { GIT_REPOSITORIES, type GitRepository } from "../../../shared/api/mod.ts";
import { findCondition, LEASES } from "../../../shared/kube/controller/mod.ts";
import { SmallDisk } from "../../random/faults/disk.ts";
import { eventually } from "../../support/base/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { NS, startSystem, type System } from "../../harness/system.ts";

const WAIT = { timeout: 60_000, every: 100 };

function test(name: string, body: (disk: SmallDisk) => Promise<void>): void {
  Deno.test(name, async (t) => {
    const disk = await SmallDisk.make(16);
    await t.step({ name: "on a tmpfs", ignore: !disk.mounted, fn: () => body(disk) }).finally(() => disk.remove());
  });
}

async function check(system: System): Promise<{ code: number; checks: Finding[] }> {
  const { code, out } = await runConvoy(system.ready.kubeconfig!, "check", "-o", "json");
  return { code, checks: JSON.parse(out).checks };
}

test("convoy check names a full disk, and does not blame the roles that cannot write", async (disk) => {
  const storage = `sqlite:${join(disk.folder, "convoy.db")}`;
  // Without the loops, nothing renews the heartbeat, as if they had been unable to for a while.
  await using system = await startSystem({ flags: { storage, role: ["apiserver"] } });
  await system.apply(LEASES, {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { name: "convoy-health-heartbeat", namespace: "convoy-system" },
    spec: { holderIdentity: "observer", renewTime: "2020-01-01T00:00:00.000000Z" },
  });
  disk.fill();
  const { code, checks } = await check(system);
  const failed = checks.filter(({ result }) => result === "failed");
  assert.deepEqual([code, failed.map(({ check }) => check)], [1, ["storage"]]);
  assert.match(failed[0]!.message, /disk is full: free up space/);
  for (const { fix } of checks.filter(({ result }) => result !== "ok")) assert.match(fix!, /storage/);
  assert(checks.some(({ check, result }) => check === "roles" && result === "unknown"));
  await disk.free();
  await eventually(async () => (await check(system)).checks.find((c) => c.check === "storage")?.result === "ok", WAIT);
});

test("a source that cannot be fetched onto a full disk says so, and recovers", async (disk) => {
  await using system = await startSystem({ flags: { dataDir: join(disk.folder, "data") } });
  const untilReady = (pattern: RegExp) =>
    eventually(async () => {
      const { status } = await system.client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
      const ready = findCondition(status?.conditions, "Ready");
      assert.match(`${ready?.status} ${ready?.reason}: ${ready?.message}`, pattern);
      return true;
    }, WAIT);
  await system.repository.commit({ "a.txt": "1" });
  await system.addRepository();
  await untilReady(/^True/);
  // The first fetch fails at once, and the second after it has written part of the pack.
  for (const freeBytes of [0, 200_000]) {
    await Deno.writeFile(join(disk.folder, "reserve"), new Uint8Array(freeBytes));
    disk.fill();
    await Deno.remove(join(disk.folder, "reserve"));
    await system.repository.commit({ "a.txt": Array.from({ length: 30_000 }, () => crypto.randomUUID()).join("\n") });
    await untilReady(/^False/);
    await untilReady(/^False FetchFailed: Cannot fetch: the disk of Convoy's data directory is full/);
    await disk.free();
    await untilReady(/^True/);
  }
});
