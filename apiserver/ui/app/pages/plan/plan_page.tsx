/** The page of one Plan. @module */
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { GitRepository, Plan } from "../../../../../shared/api/mod.ts";
import { listPullRequestPlans, type PlanReport } from "../../../../../shared/api/plan/mod.ts";
import { useGet, useList, useObject } from "../../api/hooks.ts";
import { apiPath, GIT_REPOSITORIES, PLANS } from "../../api/resources.ts";
import { Await, Empty, PageHeader } from "../../components/mod.ts";
import { ActionBar } from "../actions/action_bar.tsx";
import { findCondition } from "../common/conditions.tsx";
import { Banner, type ObjectKey, ObjectPage } from "../common/layout.tsx";
import { ObjectLink } from "../common/links.tsx";
import { Time } from "../../components/time.tsx";
import { describePlannedChange, isPlanOutdated } from "./plan_state.tsx";
import { planAgainAction } from "./repository_plans.tsx";
import { Report } from "../common/report.tsx";
import { Version } from "../common/version.tsx";

export function PlanPage({ namespace, name }: ObjectKey): JSX.Element {
  const plan = useObject<Plan>(PLANS, namespace, name);
  if (plan.error?.code !== 404) {
    return (
      <ObjectPage name={name} value={plan}>{(data) => <Details key={data.metadata.uid} plan={data} />}</ObjectPage>
    );
  }
  return <Expired namespace={namespace} title={name} />;
}

/** Shows the newest Plan of a pull request. Comments link here, because each new base commit replaces the Plan. */
export function PullRequestPlanPage({ number, ...repository }: ObjectKey & { number: string }): JSX.Element {
  const { namespace } = repository;
  function showNewest(plans: Plan[]): JSX.Element {
    const [plan] = listPullRequestPlans(plans, { metadata: repository }, Number(number));
    if (!plan) return <Expired namespace={namespace} title={`Plan for pull request #${number}`} />;
    return <Details key={plan.metadata.uid} plan={plan} />;
  }
  return <ObjectPage name={`#${number}`} value={useList<Plan>(PLANS, { namespace })}>{showNewest}</ObjectPage>;
}

function Expired({ namespace, title }: { namespace: string; title: string }): JSX.Element {
  return (
    <>
      <PageHeader title={title} />
      <Empty icon="stale" title="This plan has expired or does not exist">
        A plan is deleted after a day, or when its pull request is closed or gets a newer plan.{" "}
        <a href={`/ui/plans?${new URLSearchParams({ namespace })}`}>View the current plans</a>.
      </Empty>
    </>
  );
}

function Details({ plan }: { plan: Plan }): JSX.Element {
  const { metadata: { namespace = "", name, creationTimestamp }, spec, status } = plan;
  const source = { resource: GIT_REPOSITORIES, namespace: spec.source.namespace ?? namespace, name: spec.source.name };
  const repository = useObject<GitRepository>(GIT_REPOSITORIES, source.namespace, source.name).data;
  const [attempt, setAttempt] = useState(0);
  const report = useGet<PlanReport>(status?.result && apiPath(PLANS, namespace, name, "diff"), attempt);
  // `spec.files` lists files that were uploaded from the user's machine. The server discards their content when the
  // Plan finishes, so this page cannot repeat a Plan that has such files.
  const hasFiles = !!spec.files?.length;
  const origin = { namespace, repository: source };
  const subtitle = (
    <div class="origin plan-origin message">
      <span>Plan {name} in {namespace}</span>
      <span>
        Repository <ObjectLink {...source} />
      </span>
      {status?.headCommit && (
        <span>
          Commit <Version {...origin} revision={status.headCommit} />
        </span>
      )}
      {status?.baseCommit && (
        <span>
          Base <Version {...origin} revision={status.baseCommit} />
        </span>
      )}
      <span>
        Created <Time at={creationTimestamp} /> by {spec.requester?.username ?? "Convoy"}
      </span>
    </div>
  );
  return (
    <>
      <PageHeader title={`Plan for ${describePlannedChange(plan)}`} subtitle={subtitle}>
        {report.error && <button type="button" onClick={() => setAttempt(attempt + 1)}>Try again</button>}
        {status?.result && !hasFiles && <ActionBar actions={[planAgainAction(plan)]} />}
      </PageHeader>
      {isPlanOutdated(plan, repository) && (
        <Banner tone="stale">
          Outdated: the repository is no longer at the base commit of this plan, so a merge can have another effect.
          {hasFiles && " The plan includes local files, so run it again from your working copy."}
        </Banner>
      )}
      {status?.result
        ? <Await value={report}>{(data) => <Report report={data} origin={origin} isPage />}</Await>
        : (
          <Empty icon="progress" title="The plan has not finished">
            {findCondition(plan, "Succeeded")?.message ?? "It starts as soon as a controller is free."}
            <p>The result will appear here.</p>
          </Empty>
        )}
    </>
  );
}
