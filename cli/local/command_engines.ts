/**
 * Provides the render engines for `convoy render` and `convoy plan --local`. To save time, they can start while the
 * command's modules are still loading.
 * @module
 */
import { createEngines, type Engines } from "../../shared/render/pipeline/engine/mod.ts";

const OPTIONS = { workers: 1, expectsLargeJobs: true };

let started: Engines | undefined;

/** Starts the worker for the next call of {@link takeEngines}. The process must end with an explicit exit. */
export function startEngines(): void {
  started ??= createEngines({ ...OPTIONS, startsNow: true });
}

/** Returns the started engines, or else new ones. The caller closes them. */
export function takeEngines(): Engines {
  const engines = started ?? createEngines(OPTIONS);
  started = undefined;
  return engines;
}
