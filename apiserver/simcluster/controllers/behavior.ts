/**
 * Reads how simulated Pods behave from the end of an image tag. `start-4s` is ready after 4 seconds. `crash-8s` exits 8
 * seconds after each start and backs off. `restart-8s` runs out of memory then, and restarts without losing its readiness.
 * `recycle-8s` exits with 0 instead. With the suffix `-2x`, a container stays up after its second exit.
 * @module
 */
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { objectItems } from "../../../shared/base/json_fields/mod.ts";

const EXITS = {
  crash: { downMs: 10_000, exitCode: 1, reason: "Error" },
  restart: { downMs: 0, exitCode: 137, reason: "OOMKilled" },
  recycle: { downMs: 3_000, exitCode: 0, reason: "Completed" },
};

export interface Behavior {
  startMs: number | undefined;
  /** How long a container runs, and how long it is down afterward. */
  cycle: { upMs: number; downMs: number; exitCode: number; reason: string; times: number } | undefined;
}

export function readBehavior(podSpec: JsonObject): Behavior {
  const images = objectItems(podSpec["containers"]).map(({ image }) => image).join("\n");
  const start = /[:-]start-(\d+)s(-\w+-\d+s(-\dx)?)?$/m.exec(images);
  const exit = /[:-](crash|restart|recycle)-([1-9]\d*)s(?:-(\d)x)?$/m.exec(images);
  return {
    startMs: start ? Number(start[1]) * 1000 : undefined,
    cycle: exit
      ? { upMs: Number(exit[2]) * 1000, ...EXITS[exit[1] as keyof typeof EXITS], times: Number(exit[3] ?? Infinity) }
      : undefined,
  };
}
