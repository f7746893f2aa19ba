/**
 * Reads how simulated Pods behave from the end of an image tag. `start-4s` is ready after 4 seconds. `crash-8s` exits 8
 * seconds after each start and backs off. `restart-8s` runs out of memory then, and restarts without losing its readiness.
 * @module
 */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { objectItems } from "../../../shared/base/json_fields/mod.ts";

const BACKOFF_MS = 10_000;

export interface Behavior {
  startMs: number | undefined;
  /** How long a container runs, and how long it is down afterward. */
  cycle: { upMs: number; downMs: number } | undefined;
}

export function readBehavior(podSpec: JsonObject): Behavior {
  const images = objectItems(podSpec["containers"]).map(({ image }) => image).join("\n");
  const start = /[:-]start-(\d+)s(-\w+-\d+s)?$/m.exec(images);
  const exit = /[:-](crash|restart)-([1-9]\d*)s$/m.exec(images);
  return {
    startMs: start ? Number(start[1]) * 1000 : undefined,
    cycle: exit ? { upMs: Number(exit[2]) * 1000, downMs: exit[1] === "crash" ? BACKOFF_MS : 0 } : undefined,
  };
}
