/** Shows a state as a shape, a word and a color. @module */
import type { ComponentChildren, JSX } from "preact";
import { Icon } from "./icon.tsx";

export type Tone = "ok" | "bad" | "warn" | "progress" | "paused" | "unknown" | "stale";

/** The condition types that make up a Release's four signals. */
export const SIGNALS = ["Applied", "InSync", "Healthy", "RolloutSucceeded"] as const;

/** The title of each condition. It is a noun, such as "Health", because the badge next to it often says "Healthy". */
export const SIGNAL_TITLES: Readonly<Record<typeof SIGNALS[number], string>> = {
  Applied: "Apply",
  InSync: "Sync",
  Healthy: "Health",
  RolloutSucceeded: "Rollout",
};

export interface SignalCondition {
  status: string;
  reason?: string | undefined;
  message?: string | undefined;
}

export function Badge(
  { tone, title, children }: {
    tone: Tone;
    title?: string | undefined;
    children: ComponentChildren;
  },
): JSX.Element {
  return (
    <span class={`badge tone-${tone}`} title={title}>
      <Icon name={tone} />
      {children}
    </span>
  );
}

export function conditionTone(type: string, condition: SignalCondition | undefined): Tone {
  if (condition?.status === "True") return "ok";
  if (/^(WaitingForApproval|PinOutdated)$/.test(condition?.reason ?? "")) return "warn";
  if (/^(Progressing|Applying|Soaking|Waiting.*|.*InProgress)$/.test(condition?.reason ?? "")) return "progress";
  if (/^(Suspended|Paused|Retired|ObserveOnly|Pinned|Frozen)$/.test(condition?.reason ?? "")) return "paused";
  if (condition?.status !== "False") return "unknown";
  return type === "InSync" ? "warn" : "bad";
}
