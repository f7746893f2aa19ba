/** Shows a ReleaseSet as a pipeline from its source through its steps. @module */
import type { JSX } from "preact";
import type { Cluster, ReleaseSet } from "../../../../../shared/api/mod.ts";
import { getRevision, listShownSteps } from "../../../../../shared/api/state/mod.ts";
import { useList } from "../../api/hooks.ts";
import { CLUSTERS } from "../../api/resources.ts";
import { Icon } from "../../components/icon.tsx";
import { Fields } from "../common/layout.tsx";
import { getSourceRef, ObjectLink } from "../common/links.tsx";
import { Time } from "../common/time.tsx";
import { Revision } from "./revision.tsx";
import type { SetAction } from "./set_action.ts";
import { StepCard } from "./step_card.tsx";

export function Pipeline({ set, actions }: { set: ReleaseSet; actions: SetAction[] }): JSX.Element {
  // Without access to the Clusters, a freeze shows only in the message of a step that waits for it.
  const { data = [] } = useList<Cluster>(CLUSTERS, {
    namespace: set.spec.clusters.namespace ?? set.metadata.namespace,
  });
  const withFreeze = data.filter(({ spec }) => spec.freeze);
  return (
    <ol class="pipeline" aria-label="Pipeline">
      <li>
        <SourceCard set={set} />
      </li>
      {listShownSteps(set).map((step) => (
        <li key={step.step}>
          <StepCard set={set} step={step} actions={actions} clusters={withFreeze} />
        </li>
      ))}
    </ol>
  );
}

function SourceCard({ set }: { set: ReleaseSet }): JSX.Element {
  const { git, chart } = set.spec.template.spec.source;
  const source = getSourceRef(set.spec.template.spec.source, set.metadata.namespace!);
  const hasExpression = `${source.namespace}/${source.name}`.includes("${{");
  const newest = getRevision(set, set.status?.revision);
  return (
    <div class="step-card source tone-unknown" role="group" aria-label="source">
      <div class="step-title">
        <h2>
          <Icon name="Sources" /> Source
        </h2>
      </div>
      {newest ? <Revision set={set} id={newest.revision} /> : <p class="muted">No revision yet</p>}
      <Fields
        values={{
          Created: newest && <Time at={newest.createdAt} />,
          "Changed by": newest?.change?.by,
          Reason: newest?.change?.reason,
          [source.resource.kind]: hasExpression ? <code>{source.name}</code> : <ObjectLink {...source} />,
          Path: git?.path,
          Chart: chart?.name,
        }}
      />
    </div>
  );
}
