/** Shows the recent revisions of a ReleaseSet, and which steps have each. @module */
import type { JSX } from "preact";
import type { ReleaseSet, SetRevisionStatus, StepStatus } from "../../../../../shared/api/mod.ts";
import { listShownSteps } from "../../../../../shared/api/state/mod.ts";
import { Badge, type Tone } from "../../components/badge.tsx";
import { Section } from "../common/layout.tsx";
import { Time } from "../common/time.tsx";
import { Revision } from "./revision.tsx";
import { getStepTone } from "./step_card.tsx";
import { formatStepName } from "./steps.ts";

/** An older revision is shown only while a step has it. */
const RECENT = 4;

export function RevisionStrip({ set }: { set: ReleaseSet }): JSX.Element | null {
  const steps = listShownSteps(set);
  const shown = (set.status?.revisions ?? []).map((revision) => ({
    revision,
    positions: steps.flatMap((step) => locate(set, revision, step)),
  })).filter(({ positions }, index) => index < RECENT || positions.length > 0);
  if (shown.length === 0) return null;
  return (
    <Section title="Revisions">
      <ol class="revision-strip">
        {shown.map(({ revision, positions }) => (
          <li key={revision.revision} class={positions.length === 0 ? "unused" : undefined}>
            <Revision set={set} id={revision.revision} />
            <div class="positions">
              {positions.map(([tone, text], i) => <Badge key={i} tone={tone}>{text}</Badge>)}
            </div>
            <div class="muted small">
              <Time at={revision.createdAt} /> · passed {Math.min(revision.passedSteps, steps.length)} of {steps.length}
            </div>
          </li>
        ))}
      </ol>
    </Section>
  );
}

function locate(set: ReleaseSet, { revision }: SetRevisionStatus, step: StepStatus): [Tone, string][] {
  const name = formatStepName(set, step);
  if (revision === step.nextRevision) return [[getStepTone(step), `Waits for ${name}`]];
  if (revision !== step.revision) return revision === step.failedRevision ? [["bad", `Failed in ${name}`]] : [];
  if (step.trigger === "Pin") return [[getStepTone(step), `Pinned in ${name}`]];
  const result = set.status?.history?.findLast((entry) => entry.step === step.step && entry.revision === revision)
    ?.result;
  if (result === "Skipped") return [["warn", `Skipped ${name}`]];
  if (result === "Failed") return [["bad", `Failed in ${name}`]];
  return [[step.passed || result === "Deployed" ? "ok" : "progress", `In ${name}`]];
}
