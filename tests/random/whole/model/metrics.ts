/** The errors of the applications over time, and the times at which Prometheus has scraped them. @module */
import type { World } from "../world.ts";
import type { ReleaseModel } from "./release.ts";
import type { Sample } from "./set.ts";
import { WARM_UP } from "./steps.ts";

/** Monotonic times in milliseconds. */
interface Period {
  from: number;
  to: number;
}

export class Metrics {
  /** During a spike, every application has errors. During a gap, Prometheus scrapes nothing. */
  readonly periods: Record<"spike" | "gap", Period[]> = { spike: [], gap: [] };
  readonly #shifts: { at: number; ms: number }[] = [];

  constructor(private readonly world: World) {}

  get hasClockShifted(): boolean {
    return this.#shifts.length > 0;
  }

  recordClockShift(ms: number): void {
    this.#shifts.push({ at: this.world.now, ms });
  }

  /** Returns the last monotonic time at which the wall clock, which Prometheus shares with Convoy, showed the time. */
  findMonotonic(wallTime: number): number | undefined {
    let at = wallTime - this.world.platform.clock.now() + this.world.now;
    let end = this.world.now;
    for (const shift of this.#shifts.toReversed()) {
      if (at >= shift.at && at <= end) return at;
      at += shift.ms;
      end = shift.at;
    }
    return at <= end ? at : undefined;
  }

  findLastScrape(at: number): number {
    return this.#find("gap", at)?.from ?? at;
  }

  /** Whether the Release served its requests without errors at that time. */
  measure(release: ReleaseModel, at: number): Pick<Sample, "passes" | "isWarmUp"> {
    const { app, snapshots, cluster } = release;
    const web = snapshots.findLast((snapshot) => snapshot.at <= at)!.objects["web"];
    const isFaulty = app.revisions.some(({ value }) => value.defect === "errors" && web?.endsWith(` ${value.own}`));
    if (isFaulty || this.#find("spike", at)) return { passes: false };
    const ready = web &&
      snapshots.find(({ objects, unhealthy }) => objects["web"] === web && !unhealthy.includes("web"));
    const isWarmUp = app.has("delayed") && cluster === "c1" && !!ready && at >= ready.at &&
      at < ready.at + WARM_UP.errorsMs;
    return { passes: !isWarmUp, isWarmUp };
  }

  #find(name: "spike" | "gap", at: number): Period | undefined {
    return this.periods[name].find(({ from, to }) => from <= at && at < to);
  }
}
