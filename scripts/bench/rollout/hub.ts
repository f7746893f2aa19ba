/** A Convoy process with default settings, whose Releases a benchmark watches. @module */
import { Buffer } from "node:buffer";
import { type Release, RELEASES, type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { type ConvoyProcess, type Samples, startConvoy, waitUntilStable } from "../convoy_process.ts";
import { Watches } from "./watches.ts";

const QUIET_MS = 3_000;

export interface Hub extends AsyncDisposable {
  /** A temporary directory. */
  dir: string;
  convoy: ConvoyProcess;
  releases: Watches<Release>;
  /** Announces a push to the branch `main` of a repository. */
  sendWebhook(url: string): Promise<void>;
  /** Waits until this many Releases have rolled out and show the commit, and the API server receives no more requests. */
  waitUntilIdle(releases: number, commit?: string): Promise<void>;
}

/**
 * @param inspector the V8 inspector's `HOST:PORT`
 * @param flags additional flags of `convoy run`
 */
export async function startHub(inspector?: string, flags: string[] = [], command?: string[]): Promise<Hub> {
  await using cleanup = new AsyncDisposableStack();
  const dir = await Deno.makeTempDir({ prefix: "convoy-bench-" });
  cleanup.defer(() => Deno.remove(dir, { recursive: true }));
  const convoy = cleanup.adopt(
    await startConvoy(dir, inspector, {}, ["--role=all", ...flags], command),
    (process) => process.stop(),
  );
  const releases = cleanup.adopt(new Watches<Release>(convoy.client, [RELEASES], "default"), (w) => w.stop());
  await releases.start();
  const { data } = await convoy.client.get<Secret>(SECRETS, { namespace: "convoy-system", name: "convoy-hooks" });
  const path = `/hook/${Buffer.from(data!["token"]!, "base64").toString()}`;
  const owned = cleanup.move();
  return {
    dir,
    convoy,
    releases,
    async sendWebhook(url) {
      const body = JSON.stringify({ url, ref: "refs/heads/main" });
      const response = await convoy.transport.request({ method: "POST", path, body });
      const text = await response.text();
      if (response.status !== 202) throw new Error(`The webhook failed with HTTP ${response.status}: ${text}`);
    },
    async waitUntilIdle(count, commit) {
      await releases.waitFor("rollouts have succeeded", count, (one) => hasCondition(one, "RolloutSucceeded", commit));
      await waitUntilStable(async () => sum(countApiRequests(await convoy.metrics())), QUIET_MS);
    },
    [Symbol.asyncDispose]: () => owned.disposeAsync(),
  };
}

export function hasCondition({ status }: Release, type: string, commit = ""): boolean {
  return !!status?.source?.revision.includes(commit) &&
    !!status.conditions?.some((condition) => condition.type === type && condition.status === "True");
}

/** Omits watches and Leases, which do not depend on the workload. */
export function countApiRequests(metrics: Samples): Map<string, number> {
  return metrics.sumBy(
    "convoy_apiserver_requests_total",
    ({ verb, resource }) => verb === "watch" || resource === "leases" ? undefined : `${verb} ${resource}`,
  );
}

export function sum(counts: Map<string, number>): number {
  return counts.values().reduce((total, n) => total + n, 0);
}
