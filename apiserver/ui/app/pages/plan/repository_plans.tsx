/** The pull requests and the Plans of a GitRepository. @module */
import type { JSX } from "preact";
import { getPullRequests, PULL_REQUESTS_LISTED } from "../../../../../shared/api/browser/mod.ts";
import type { GitRepository, Plan, PullRequest } from "../../../../../shared/api/mod.ts";
import { findPullRequestPlan } from "../../../../../shared/api/plan/mod.ts";
import { useList } from "../../api/hooks.ts";
import { PLANS } from "../../api/resources.ts";
import { Badge, type Column, Empty, Table } from "../../components/mod.ts";
import { navigate, objectHref } from "../../router.ts";
import { findCondition } from "../common/conditions.tsx";
import { formatCount } from "../common/format.ts";
import { Banner, type ObjectKey } from "../common/layout.tsx";
import { PlanList } from "./plan_list.tsx";
import { describePlannedChange, formatCommit, isPlanOutdated, PlanBadge } from "./plan_state.tsx";
import type { Action, Form } from "../actions/action_bar.tsx";

const COLUMNS: Column<PullRequest>[] = [
  {
    title: "Pull request",
    width: "8rem",
    // The address comes from the Git host.
    cell: ({ number, url = "" }) =>
      /^https?:\/\//.test(url) ? <a href={url} target="_blank" rel="noreferrer">#{number}</a> : `#${number}`,
  },
  { title: "Branch", cell: ({ branch }) => <code class="message">{branch}</code> },
  { title: "Commit", isSecondary: true, cell: ({ commit }) => <code>{formatCommit(commit)}</code> },
  { title: "Labels", isSecondary: true, cell: ({ labels }) => <span class="message">{labels.join(", ")}</span> },
];

export function RepositoryPlans({ namespace, name }: ObjectKey): JSX.Element {
  const { data, error } = useList<Plan>(PLANS, { namespace });
  const isOwn = ({ spec: { source } }: Plan) => source.name === name && (source.namespace ?? namespace) === namespace;
  return <PlanList plans={{ data: data?.filter(isOwn), error }} />;
}

export function PullRequests({ repository }: { repository: GitRepository }): JSX.Element {
  const { namespace = "" } = repository.metadata;
  const plans = useList<Plan>(PLANS, { namespace });
  const listing = getPullRequests(repository);
  const condition = findCondition(repository, PULL_REQUESTS_LISTED);
  function showPlan(pullRequest: PullRequest): JSX.Element {
    if (!plans.data) return <span class="muted">{plans.error ? "Unknown" : "Loading"}</span>;
    const plan = findPullRequestPlan(plans.data, repository, pullRequest);
    if (!plan) return <span class="muted">No plan for this commit</span>;
    return (
      <a class="toolbar" href={objectHref(PLANS, namespace, plan.metadata.name)}>
        {isPlanOutdated(plan, repository) ? <Badge tone="stale">Outdated</Badge> : <PlanBadge plan={plan} />}
        View plan
      </a>
    );
  }
  return (
    <>
      {condition?.status === "False" && <Banner tone="warn">The list may be outdated: {condition.message}</Banner>}
      {plans.error && <Banner tone="warn">The plans cannot be shown: {plans.error.message}</Banner>}
      {listing?.skipped && (
        <Banner tone="warn">
          The list omits{" "}
          {formatCount(listing.skipped, "pull request")}. To plan more, raise the repository's limit of pull requests.
        </Banner>
      )}
      {!listing && (
        <Empty icon="unknown" title="The pull requests have not been listed yet">
          They appear after the next fetch.
        </Empty>
      )}
      {listing?.items.length === 0 && <Empty title="No open pull requests match">Forks are not listed.</Empty>}
      {!!listing?.items.length && (
        <Table
          stacked
          label="Pull requests"
          columns={[...COLUMNS, { title: "Plan", cell: showPlan }]}
          rows={listing.items.toReversed()}
          rowKey={({ number }) => String(number)}
        />
      )}
    </>
  );
}

/** Creates a Plan for a ref of a GitRepository, and opens its page. */
export function planAction({ namespace, name }: ObjectKey): Action {
  return {
    id: "plan",
    label: "Plan",
    title: `Plan a change to ${name}`,
    access: { verb: "create", resource: PLANS, namespace },
    basis: name,
    preview: () => ({
      summary: "Shows what merging a pushed change would do to every cluster. A plan changes nothing.",
      inputs: (
        <div class="form-row">
          <label>
            Branch, tag, ref or full commit hash
            <input name="ref" required maxLength={255} autocomplete="off" autocapitalize="off" spellcheck={false} />
          </label>
        </div>
      ),
    }),
    ...createPlan(namespace, ({ ref = "" }) => ({ source: { name }, ref: ref.trim() })),
  };
}

/** Returns the action "Plan again", which creates a Plan for the same Git ref as `plan` and opens its page. */
export function planAgainAction(plan: Plan): Action {
  const { metadata: { namespace = "", uid }, spec: { source, ref, exclude, pullRequest } } = plan;
  return {
    id: "plan",
    label: "Plan again",
    title: `Plan ${describePlannedChange(plan)} again`,
    access: { verb: "create", resource: PLANS, namespace },
    basis: uid,
    preview: () => ({
      summary: `Makes a new plan for ${formatCommit(ref)}, against the repository and the clusters as they are now. ` +
        `A plan changes nothing.${pullRequest ? " The pull request keeps its own check and comment." : ""}`,
    }),
    ...createPlan(namespace, () => ({ source, ref, ...exclude && { exclude } })),
  };
}

function createPlan(namespace: string, getSpec: (form: Form) => Plan["spec"]): Pick<Action, "body" | "onResponse"> {
  return {
    body(form): unknown {
      const spec = getSpec(form);
      const metadata = { generateName: `${spec.source.name.replaceAll(".", "-").slice(0, 50)}-` };
      return { apiVersion: `${PLANS.group}/${PLANS.version}`, kind: PLANS.kind, metadata, spec };
    },
    onResponse: (created) => navigate(objectHref(PLANS, namespace, (created as Plan).metadata.name)),
  };
}
