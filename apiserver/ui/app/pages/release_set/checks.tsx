/** Shows the checks of a step, with their results. @module */
import type { JSX } from "preact";
import type { CheckStatus, ReleaseSet, StepStatus } from "../../../../../shared/api/mod.ts";
import { summarizeRevision } from "../../../../../shared/api/state/mod.ts";
import { Badge, type Tone } from "../../components/mod.ts";
import { ActionButtons } from "../actions/action_bar.tsx";
import { formatReason } from "../common/format.ts";
import { Fields } from "../common/layout.tsx";
import { selectActions, type SetAction } from "./set_action.ts";

const TONES: Record<CheckStatus["state"], Tone> = {
  Pending: "progress",
  Passed: "ok",
  Failed: "bad",
  NoData: "warn",
  Error: "warn",
  Waived: "paused",
};

export function Checks(
  { set, step, actions }: { set: ReleaseSet; step: StepStatus; actions: SetAction[] },
): JSX.Element | null {
  const checks = set.spec.strategy.steps?.[step.step - 1]?.checks;
  if (!checks?.length) return null;
  return (
    <ul class="checks" aria-label="Checks">
      {checks.map(({ name, when, pass, prometheus }) => {
        const result = step.checks?.find((check) => check.name === name);
        const query = result?.query ?? prometheus?.query;
        const other = result && result.revision !== step.revision ? result.revision : undefined;
        return (
          <li key={name}>
            <details open={["Failed", "NoData", "Error"].includes(result?.state ?? "")}>
              <summary>
                <strong>{name}</strong>{" "}
                <Badge tone={result ? TONES[result.state] : "unknown"}>{formatReason(result?.state ?? "NotRun")}</Badge>
                {other && <span class="muted">{` for ${summarizeRevision(set, other).version || other}`}</span>}
                {result?.worstValue && (
                  <span class="worst">
                    Worst value <strong>{result.worstValue}</strong>
                  </span>
                )}
              </summary>
              {result?.message && <p class="message">{result.message}</p>}
              <Fields
                values={{
                  "Passes if": <code>{pass}</code>,
                  Cluster: result?.cluster,
                  Runs: when === "Before" && "Before the step",
                }}
              />
              {query && <code class="query">{query}</code>}
              <ActionButtons actions={selectActions(actions, `check/${step.step}/${name}`)} />
            </details>
          </li>
        );
      })}
    </ul>
  );
}
