/** Helpers for tests that deploy the Release `shop` in a simulation with a virtual clock. @module */
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { Simulation } from "./simulation.ts";
import { namespace } from "./manifests.ts";

/** The default spec of the Release `shop`. */
export const SPEC = { cluster: { name: "c1" }, source: { git: { repository: "apps", path: "shop" } } };
export const MINUTE = 60_000;

/** Builds repository files from named manifests and adds their Namespace. */
export const files = (manifests: Record<string, string>, folder = "shop"): Record<string, string> =>
  Object.fromEntries(
    Object.entries({ ns: namespace(), ...manifests }).map(([n, text]) => [`${folder}/${n}.yaml`, text]),
  );

/** Adds a wave annotation to a manifest. */
export const inWave = (text: string, wave: number | string): string =>
  text.replace("metadata: {", `metadata: {annotations: {convoy.kumodo.io/wave: "${wave}"}, `);

/** Starts a simulation and rolls out the manifests as the Release `shop`. */
export async function startWithRelease(manifests: Record<string, string>, spec: object = {}): Promise<Simulation> {
  const simulation = await Simulation.start();
  await simulation.push(files(manifests));
  await simulation.applyRelease({ ...SPEC, ...spec });
  await simulation.runUntilIdle(MINUTE);
  return simulation;
}

export async function getRelease(simulation: Simulation, name = "shop"): Promise<Release> {
  return await simulation.client.get<Release>(RELEASES, { namespace: "default", name });
}

/** Returns a Release condition formatted as `Status Reason: message`. */
export async function readCondition(simulation: Simulation, type: string, name?: string): Promise<string> {
  const found = findCondition((await getRelease(simulation, name)).status?.conditions, type);
  return found ? `${found.status} ${found.reason}: ${found.message}` : "nothing";
}

/** Requests a lifecycle action for the Release `shop`. */
export const requestAction = (simulation: Simulation, action: string): Promise<void> =>
  simulation.request("POST", "lifecycle", { action });
