/** Shows the steps of a ReleaseSet on one line, below the source that feeds them. @module */
import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { Cluster, ReleaseSet } from "../../../../../shared/api/mod.ts";
import { getRevision, listShownSteps, readSetHeadline } from "../../../../../shared/api/state/mod.ts";
import { useList } from "../../api/hooks.ts";
import { CLUSTERS } from "../../api/resources.ts";
import { Icon } from "../../components/mod.ts";
import { Time } from "../../components/time.tsx";
import type { FleetRelease } from "../../fleet/model.ts";
import { getSourceObjectRef, ObjectLink } from "../common/links.tsx";
import { Revision } from "./revision.tsx";
import type { SetAction } from "./set_action.ts";
import { StepCard } from "./step_card.tsx";

export interface PipelineProps {
  set: ReleaseSet;
  actions: SetAction[];
  releases: FleetRelease[] | undefined;
}

export function Pipeline({ set, actions, releases }: PipelineProps): JSX.Element {
  // The Clusters are read to show their freezes (periods without deployments). If the user may not list Clusters, the
  // list stays empty, and a freeze is visible only in the status message of a step that it blocks.
  const { data = [] } = useList<Cluster>(CLUSTERS, {
    namespace: set.spec.clusters.namespace ?? set.metadata.namespace,
  });
  const withFreeze = data.filter(({ spec }) => spec.freeze);
  const byCluster = useMemo(() => releases && Map.groupBy(releases, ({ cluster }) => cluster), [releases]);
  const steps = listShownSteps(set);
  const ref = useRef<HTMLOListElement>(null);
  // Scroll to the most urgent step, which the summary at the top of the page describes. Do so only when the steps first
  // appear, because scrolling later could move a button that the user is about to click.
  useLayoutEffect(() => {
    const line = ref.current!;
    const card = line.children[steps.indexOf(readSetHeadline(set).step!)] as HTMLElement | undefined;
    if (card) line.scrollLeft = card.offsetLeft + (card.offsetWidth - line.clientWidth) / 2;
  }, [steps.length > 0]);
  return (
    <div>
      <Source set={set} />
      <ol class="pipeline" aria-label="Pipeline" tabIndex={0} ref={ref}>
        {steps.map((step) => (
          <li key={step.step}>
            <StepCard set={set} step={step} actions={actions} clusters={withFreeze} releases={byCluster} />
          </li>
        ))}
      </ol>
    </div>
  );
}

function Source({ set }: { set: ReleaseSet }): JSX.Element {
  const { git, chart } = set.spec.template.spec.source;
  const source = getSourceObjectRef(set.spec.template.spec.source, set.metadata.namespace!);
  const hasExpression = `${source.namespace}/${source.name}`.includes("${{");
  const newest = getRevision(set, set.status?.revision);
  const { by, reason } = newest?.change ?? {};
  return (
    <div class="pipeline-source" role="group" aria-label="source">
      <Icon name="Sources" />
      <span>
        {hasExpression ? <code>{source.name}</code> : <ObjectLink {...source} />}{" "}
        <code class="muted">{git?.path ?? chart?.name}</code>
      </span>
      {newest
        ? (
          <>
            <span class="muted">Newest:</span>
            <Revision set={set} id={newest.revision} />
            <span class="muted small">
              <Time at={newest.createdAt} />
              {by && " · changed by "}
              <bdi>{by}</bdi>
              {reason && " · "}
              <bdi>{reason}</bdi>
            </span>
          </>
        )
        : <span class="muted">No version has arrived yet</span>}
    </div>
  );
}
