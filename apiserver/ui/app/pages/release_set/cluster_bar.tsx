/** Shows how many clusters of a ReleaseSet are in each state. @module */
import type { JSX } from "preact";
import type { ReleaseSetStatus } from "../../../../../shared/api/mod.ts";
import type { Tone } from "../../components/mod.ts";
import { Bar } from "../common/layout.tsx";

export const CLUSTER_STATES = [
  ["succeeded", "ok"],
  ["progressing", "progress"],
  ["failed", "bad"],
  ["unreachable", "warn"],
  ["held", "paused"],
  ["pending", "unknown"],
] as const;

export function ClusterBar({ status }: { status: ReleaseSetStatus | undefined }): JSX.Element {
  const parts = CLUSTER_STATES.slice(0, -1).map((
    [state, tone],
  ): [Tone, number] => [tone, status?.clusters?.[state] ?? 0]);
  return <Bar total={status?.clusters?.total ?? 0} parts={parts} />;
}
