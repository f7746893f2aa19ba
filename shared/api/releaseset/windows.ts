/** Evaluates the cron schedules of rollout windows. @module */
import { Cron } from "croner";
import { durationMs, type ReleaseSetSpec } from "../mod.ts";

type Window = NonNullable<ReleaseSetSpec["strategy"]["windows"]>[number];

/** A window that the API server has not defaulted must not fall back to the time zone of this machine. */
function parseSchedule({ schedule, timeZone = "Etc/UTC" }: Pick<Window, "schedule" | "timeZone">): Cron {
  return new Cron(schedule, { timezone: timeZone, paused: true, mode: "5-part" });
}

/** Returns the invalid field of a window and a message, or undefined if the window is valid. */
export function validateWindow(
  window: Pick<Window, "schedule" | "timeZone">,
): { field: "schedule" | "timeZone"; message: string } | undefined {
  try {
    new Intl.DateTimeFormat("en", { timeZone: window.timeZone });
  } catch {
    return { field: "timeZone", message: "must be a time zone such as Europe/Berlin or Etc/UTC" };
  }
  try {
    if (parseSchedule(window).nextRun()) return undefined;
    return { field: "schedule", message: "never opens: the schedule matches no date" };
  } catch {
    return { field: "schedule", message: "must be a cron schedule such as 0 22 * * 1-5" };
  }
}

/**
 * Returns when the next update may start, in milliseconds since the epoch. The result is `now` if a window is open or
 * none is configured, and undefined if no window will open again.
 * @throws Error if a window is invalid; see {@link validateWindow}
 */
export function nextOpening(windows: readonly Window[] | undefined, now: number): number | undefined {
  if (!windows || windows.length === 0) return now;
  const openings = windows.map((window) => {
    const cron = parseSchedule(window);
    // The first opening that has not ended yet.
    const opens = cron.nextRun(new Date(now - durationMs(window.duration)))?.getTime();
    return opens === undefined ? Infinity : Math.max(now, opens);
  });
  const next = Math.min(...openings);
  return next === Infinity ? undefined : next;
}

/** Returns the windows that apply to the step with this number. Without a step, they are those of the set. */
export function listWindows({ strategy }: Pick<ReleaseSetSpec, "strategy">, step = 0): readonly Window[] {
  return strategy.steps?.[step - 1]?.windows ?? strategy.windows ?? [];
}

/** Like {@link nextOpening}. Invalid windows, which Convoy's own API server rejects, never open. */
export function nextValidOpening(windows: readonly Window[], now: number): number | undefined {
  const valid = windows.filter((window) => !validateWindow(window));
  return windows.length > 0 && valid.length === 0 ? undefined : nextOpening(valid, now);
}

/**
 * Returns the next time at which a deployment window opens or closes, in ms since the epoch. Returns Infinity if that
 * never happens. Windows that fail validation are ignored.
 */
export function nextWindowChange(windows: readonly Window[], now: number): number {
  const times = windows.filter((window) => !validateWindow(window)).map((window) => {
    const length = durationMs(window.duration);
    const opens = parseSchedule(window).nextRun(new Date(now - length))?.getTime() ?? Infinity;
    return opens > now ? opens : opens + length;
  });
  return Math.min(...times);
}
