/** The first tab of a Release: its conditions, the causes of its problems, and its overrides. @module */
import type { JSX } from "preact";
import { describeRemediation } from "../../../../../shared/api/browser/mod.ts";
import type { HookRecord, InventoryEntry, Release } from "../../../../../shared/api/mod.ts";
import type { Loaded, StaleCauses } from "../../api/hooks.ts";
import { SIGNALS } from "../../components/badge.tsx";
import { Failure } from "../../components/states.tsx";
import { withQuery } from "../../router.ts";
import { Conditions } from "../common/conditions.tsx";
import { formatObject, formatRenderRef, formatRevision } from "../common/format.ts";
import { Fields, Section } from "../common/layout.tsx";
import { Time } from "../common/time.tsx";
import { HookBadge, hookState } from "./hooks.tsx";
import { describeProblem, DriftBadge, HealthBadge, severity, Waves } from "./objects.tsx";
import { Overrides } from "./overrides.tsx";

export interface Inventory {
  entries: InventoryEntry[];
  hooks: HookRecord[];
}

const MAX_PROBLEMS = 5;

export function Overview(
  { release, inventory, stale }: { release: Release; inventory: Loaded<Inventory>; stale: StaleCauses },
): JSX.Element {
  const { spec: { source, render, drift }, status = {} } = release;
  const rollout = status.history?.at(-1);
  const { lifecycle } = status;
  return (
    <>
      {inventory.data && <Problems inventory={inventory.data} stale={stale} />}
      <Conditions object={release} types={SIGNALS} stale={stale} />
      <Overrides release={release} />
      <div class="columns">
        <Section title="Latest rollout">
          {!rollout ? <p class="muted">Nothing has been rolled out yet.</p> : (
            <Fields
              values={{
                Revision: <code title={rollout.revision}>{formatRevision(rollout.revision)}</code>,
                Values: rollout.valuesRevision && (
                  <code title={rollout.valuesRevision}>{formatRevision(rollout.valuesRevision)}</code>
                ),
                Commit: rollout.commit?.subject,
                Author: rollout.commit?.author,
                Render: <code title={rollout.renderRef}>{formatRenderRef(rollout.renderRef)}</code>,
                Started: <Time at={rollout.startedAt} />,
                "Requested by": rollout.by,
                Remediation: describeRemediation(release),
              }}
            />
          )}
          <Waves release={release} isStale={stale.Healthy !== undefined} />
        </Section>
        <Section title="Settings">
          <Fields
            values={{
              Path: source.git?.path ?? source.oci?.path,
              Chart: source.chart && `${source.chart.name} ${source.chart.version}`,
              Artifact: source.oci?.repository,
              Renderer: render.type,
              "Target namespace": render.targetNamespace,
              "Drift mode": drift.mode,
              Pruning: release.spec.prune ? "On" : "Off",
              "Prune limit": release.spec.maxPrune,
              Timeout: release.spec.timeout,
              "Cluster wave": release.spec.clusterWave || undefined,
              "Depends on": release.spec.dependsOn?.map(({ name }) => name).join(", ") || undefined,
              "Last action": lifecycle && (
                <>
                  {lifecycle.action} by {lifecycle.by ?? "an unknown user"}, <Time at={lifecycle.requestedAt} />
                </>
              ),
            }}
          />
        </Section>
      </div>
      {!inventory.data && inventory.error && <Failure error={inventory.error} />}
    </>
  );
}

function Problems(
  { inventory: { entries, hooks }, stale }: { inventory: Inventory; stale: StaleCauses },
): JSX.Element | null {
  const objects = entries.filter((entry) => severity(entry) > 0).sort((a, b) => severity(b) - severity(a));
  const failedHooks = hooks.filter((hook) =>
    hookState(hook) === "Failed" || (hookState(hook) === "Running" && hook.cause)
  );
  if (objects.length + failedHooks.length === 0) return null;
  return (
    <Section title="Needs attention">
      <ul class="item-list">
        {failedHooks.map((hook) => (
          <li key={`${hook.phase} ${hook.name}`}>
            <div class="toolbar">
              <strong>{hook.phase} hook {formatObject(hook)}</strong>
              <HookBadge hook={hook} stale={stale.Healthy} />
            </div>
            <p class="message">{hook.message}</p>
          </li>
        ))}
        {objects.slice(0, MAX_PROBLEMS).map((entry) => (
          <li key={`${entry.group} ${formatObject(entry)}`}>
            <div class="toolbar">
              <strong>{formatObject(entry)}</strong>
              <HealthBadge entry={entry} stale={stale} />
              <DriftBadge entry={entry} stale={stale} />
            </div>
            <p class="message">{describeProblem(entry)}</p>
          </li>
        ))}
      </ul>
      {objects.length > MAX_PROBLEMS && (
        <a href={withQuery({ tab: "objects", problems: "true", wave: "", q: "" })}>
          Show all {objects.length} objects with problems
        </a>
      )}
    </Section>
  );
}
