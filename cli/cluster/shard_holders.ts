/** Reads which replicas of a group have claimed which buckets of Clusters, and whether they are running. @module */
import { BUCKETS } from "../../shared/api/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { findRoleHolder, type Lease, readRoleHolders, type RoleHolder } from "../../shared/kube/controller/mod.ts";
import { listShards } from "../../shared/role/mod.ts";
import { poll } from "../wait/poll.ts";

/** Longer than the renewal interval of every Lease. */
export const RENEWAL_MS = 7_000;

export interface ShardHolder extends RoleHolder {
  buckets: ReadonlySet<number>;
}

/** Returns the shards in a group's Lease, including expired ones. Returns none if an unsharded process took the role later. */
export function listShardHolders(lease: Lease | undefined, role: string): ShardHolder[] {
  if (!lease) return [];
  const unshardedAt = findRoleHolder(lease, role)?.renewTime ?? "";
  const shards = [...listShards(readRoleHolders(lease)).values()];
  return shards.some(({ renewTime }) => renewTime > unshardedAt) ? shards : [];
}

/** The holder's clock may differ from this machine's, so a time that is not recent only counts if it stays unchanged. */
export function isRecent(renewTime: string | undefined, now: number): boolean {
  return Math.abs(now - Date.parse(renewTime ?? "")) < RENEWAL_MS;
}

/** Reads the holders until the running ones cover all buckets, or for one renewal interval. */
export async function observeHolders(
  read: () => Promise<ShardHolder[]>,
  clock: Clock,
): Promise<{ running: ShardHolder[]; stopped: ShardHolder[]; uncovered: number }> {
  let holders = await read();
  const first = new Set(holders.map(({ renewTime }) => renewTime));
  const isRunning = ({ renewTime }: ShardHolder) => isRecent(renewTime, clock.now()) || !first.has(renewTime);
  const classify = () => {
    const running = holders.filter(isRunning);
    const stopped = holders.filter((holder) => !running.includes(holder));
    return { running, stopped, uncovered: BUCKETS - new Set(running.flatMap(({ buckets }) => [...buckets])).size };
  };
  if (classify().uncovered === 0) return classify();
  await poll(async () => {
    holders = await read();
    return classify().uncovered === 0 ? { done: true } : { pending: "" };
  }, { clock, timeoutMs: RENEWAL_MS, timeoutMessage: "" }).catch(() => {});
  return classify();
}
