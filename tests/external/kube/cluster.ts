/** Manages the persistent control plane of `deno task cluster`. Each directory holds one control plane. @module */
import { dirname, join, resolve } from "node:path";
import { cacheDir } from "./binaries.ts";
import { inspectControlPlane, readState, startControlPlane } from "./control_plane.ts";
import { killPrograms } from "./processes.ts";

/** Returns the control plane directory that is used when `--dir` is omitted. */
export function defaultDir(): string {
  return join(cacheDir(), "cluster");
}

/** The status of a persistent control plane. */
export type ClusterStatus =
  | { is: "up"; url: string; kubeconfig: string }
  | { is: "down" }
  | { is: "broken"; reason: string };

/** Checks that the processes of the control plane in `dir` are running and that its API server is ready. */
export async function clusterStatus(dir: string): Promise<ClusterStatus> {
  const state = await readState(dir);
  if (!state) return { is: "down" };
  const { dead, ready } = await inspectControlPlane(state, dir);
  if (state.programs.length === dead.length) return { is: "broken", reason: "all control plane processes have exited" };
  if (dead.length > 0) return { is: "broken", reason: `these processes have exited: ${dead.join(", ")}` };
  if (!state.ready || !ready) return { is: "broken", reason: "kube-apiserver is not ready" };
  return { is: "up", url: state.url, kubeconfig: join(dir, "kubeconfig") };
}

/** Starts a control plane in `dir` unless one is up. Removes a broken control plane first. */
export function clusterUp(dir: string): Promise<{ kubeconfig: string; started: boolean }> {
  return withLock(dir, async () => {
    const status = await clusterStatus(dir);
    if (status.is === "up") return { kubeconfig: status.kubeconfig, started: false };
    await removeControlPlane(dir);
    const { kubeconfig } = await startControlPlane({ dir, detached: true });
    return { kubeconfig, started: true };
  });
}

/** Kills the control plane's processes and removes `dir`. Returns whether a control plane existed. */
export function clusterDown(dir: string): Promise<boolean> {
  return withLock(dir, () => removeControlPlane(dir));
}

async function removeControlPlane(dir: string): Promise<boolean> {
  const state = await readState(dir).catch((error) => {
    throw new Error(
      `Cannot read ${
        join(dir, "cluster.json")
      }: ${error.message}; stop the control plane processes, then remove ${dir}`,
    );
  });
  if (state) await killPrograms(state.programs, dir);
  else if (!await isEmpty(dir)) {
    throw new Error(
      `Cannot use ${dir}: it contains files that do not belong to a control plane; choose another with --dir`,
    );
  }
  await Deno.remove(dir, { recursive: true }).catch((error) => {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  });
  return state !== undefined;
}

async function isEmpty(dir: string): Promise<boolean> {
  try {
    for await (const _ of Deno.readDir(dir)) return false;
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
  }
  return true;
}

/** Calls `run` under a file lock, so that no other process starts or stops the control plane in `dir`. */
async function withLock<T>(dir: string, run: () => Promise<T>): Promise<T> {
  await Deno.mkdir(dirname(resolve(dir)), { recursive: true });
  using file = await Deno.open(`${resolve(dir)}.lock`, { create: true, write: true });
  await file.lock(true);
  try {
    return await run();
  } finally {
    await file.unlock();
  }
}
