/**
 * Provides the engines that run Helm, Kustomize and Jsonnet for `convoy render` and `convoy plan --local`. To save
 * time, the engines can start while the command's modules are still loading.
 * @module
 */
import { createEngines, type Engines } from "../../shared/render/pipeline/engine/mod.ts";

const OPTIONS = { workers: 1, expectsLargeJobs: true };

let started: Engines | undefined;

/**
 * Creates the engines that the next call of {@link takeEngines} returns, and starts their worker now. The caller must
 * end the process with an explicit exit, because nothing closes the engines if the command never takes them.
 */
export function startEngines(): void {
  started ??= createEngines({ ...OPTIONS, startsNow: true });
}

/** Returns the started engines, or else new ones. The caller closes them. */
export function takeEngines(): Engines {
  const engines = started ?? createEngines(OPTIONS);
  started = undefined;
  return engines;
}
