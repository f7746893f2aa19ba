/** What users requested for one Cluster, as stored in it. @module */
import type { Cluster } from "../../../../shared/api/mod.ts";
import type { Entry } from "./app.ts";

/** The initial value of each Cluster's label `stage`, by which steps select it. */
export const STAGES: Readonly<Record<string, string>> = { c1: "canary", c2: "prod", c3: "staging" };

export class ClusterModel {
  readonly stages: Entry<string>[];
  /** `expiresAt` is a time on Convoy's wall clock. `isOver` is set once Convoy must have seen it pass. */
  freeze: { step: number; expiresAt: number; isOver?: boolean } | undefined;
  /** The step that paused the Cluster. */
  pausedStep: number | undefined;

  constructor(readonly name: string) {
    this.stages = [{ value: STAGES[name]!, step: 0 }];
  }

  get stage(): string {
    return this.stages.at(-1)!.value;
  }

  /** Returns the values that the Cluster's label `stage` has had since the test script's step number `step` ended. */
  listStagesSince(step: number): string[] {
    const first = Math.max(0, this.stages.findLastIndex((entry) => entry.step <= step));
    return this.stages.slice(first).map(({ value }) => value);
  }

  record({ metadata, spec }: Cluster, step: number): void {
    const stage = metadata.labels!["stage"]!;
    if (stage !== this.stage) this.stages.push({ value: stage, step });
    this.pausedStep = spec.suspend ? this.pausedStep ?? step : undefined;
    const expiresAt = spec.freeze && Date.parse(spec.freeze.expiresAt);
    if (expiresAt !== this.freeze?.expiresAt) this.freeze = expiresAt ? { step, expiresAt } : undefined;
  }
}
