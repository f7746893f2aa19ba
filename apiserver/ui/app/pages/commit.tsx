/** Shows where a commit is in each application that it changes, and the action that continues it. @module */
import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  type CommitAnswer,
  type CommitApplication,
  type CommitClusters,
  type CommitReport,
  describeKnownBranch,
  describeOtherBranch,
  describePlacement,
  formatRevert,
  needsRevert,
  type Placement,
} from "../../../../shared/api/state/mod.ts";
import { type Loaded, useGet } from "../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Await, Badge, Empty, PageHeader, type Tone } from "../components/mod.ts";
import { defaultNamespace, useNamespace } from "../namespace.ts";
import { objectHref } from "../router.ts";
import { useStore } from "../store.ts";
import { ActionLink } from "./actions/action_bar.tsx";
import { formatCount } from "./common/format.ts";
import { Time } from "../components/time.tsx";
import { findRemedy, listSetActions } from "./release_set/set_actions.ts";
import { formatClusterNames } from "./release_set/steps.ts";
import { CommitLink } from "./common/commit_list.tsx";

const TONES: Record<Placement | "Superseded" | "Removed", Tone> = {
  Removed: "ok",
  Deployed: "ok",
  RollingOut: "progress",
  Waiting: "progress",
  Failed: "bad",
  RolledBack: "warn",
  RollingBack: "progress",
  RollbackFailed: "bad",
  Unknown: "unknown",
  Reverted: "paused",
  Superseded: "paused",
  Unchanged: "paused",
  Stopped: "paused",
  Observed: "unknown",
};
const POLL_MS = 3_000;
/** An open page uses at most about a twentieth of the API server's time, however large the fleet is. */
const PAUSE_FACTOR = 20;

export function CommitPage({ sha }: { sha: string }): JSX.Element {
  const loaded = useReport(sha);
  const { subject, author } = loaded.data?.report ?? {};
  return (
    <>
      <PageHeader
        title={`Commit ${sha.slice(0, 7)}`}
        subtitle={subject && (
          <>
            <bdi>{subject}</bdi> · <bdi>{author}</bdi>
          </>
        )}
      />
      <Await value={loaded}>
        {({ report, branches = [] }) =>
          report
            ? (
              <>
                <Applications {...report} />
                <OtherBranches {...report} />
              </>
            )
            : (
              <Empty icon="search" title="This commit is not known">
                It is not among the fetched commits of a branch that your applications follow.{" "}
                {branches.map((one) => `${describeKnownBranch(one)} `)}
                An older commit has no record. For a pull request, use its merge commit. A new commit appears here after
                the next fetch.
              </Empty>
            )}
      </Await>
    </>
  );
}

/** The subresource of any Release answers for all applications that the user may read. */
function useReport(revision: string): Loaded<CommitAnswer> {
  const [round, setRound] = useState(0);
  const startedAt = useMemo(() => performance.now(), [round]);
  const useFirst = (namespace: string | undefined): Loaded<{ items: Release[] }> =>
    useGet(namespace === undefined ? undefined : `${apiPath(RELEASES, namespace)}?limit=1`, round);
  const linked = useFirst(useNamespace());
  // A commit status links to the namespace of its Notification, which need not be the reader's.
  const isElsewhere = linked.error?.code === 403 || linked.data?.items.length === 0;
  const ownNamespace = useStore(defaultNamespace);
  const own = useFirst(isElsewhere ? ownNamespace : undefined);
  const list = isElsewhere ? own : linked;
  const { namespace, name } = list.data?.items[0]?.metadata ?? {};
  const loaded = useGet<CommitAnswer>(
    name && `${apiPath(RELEASES, namespace, name, "source")}?${new URLSearchParams({ part: "report", revision })}`,
    round,
  );
  const result = name ? loaded.data ?? loaded.error : list.data ?? list.error;
  useEffect(() => {
    if (!result) return;
    const timer = setInterval(
      () => document.hidden || setRound(round + 1),
      Math.max(POLL_MS, PAUSE_FACTOR * (performance.now() - startedAt)),
    );
    return () => clearInterval(timer);
  }, [result]);
  return name ? loaded : { data: list.data && {}, error: list.error };
}

function Applications(report: CommitReport): JSX.Element {
  const { applications, omitted, isPartial } = report;
  if (applications.length === 0) {
    return <Empty title={`It changes no application${isPartial ? " that you may read" : ""}`} />;
  }
  return (
    <>
      {applications.map((one) => <Application key={`${one.kind} ${one.namespace}/${one.name}`} {...one} />)}
      {needsRevert(report) && (
        <p class="muted">
          To undo only this commit, run <code>{formatRevert(report)}</code> and push.
        </p>
      )}
      {omitted > 0 && <p class="muted">It changes {formatCount(omitted, "more application")}.</p>}
    </>
  );
}

function OtherBranches({ otherBranches = [] }: CommitReport): JSX.Element {
  const namespace = useNamespace();
  return (
    <>
      {otherBranches.map((other) => (
        <p key={`${other.branch} ${other.commit?.sha}`} class="muted">
          {describeOtherBranch(other)} {other.commit && (
            <>
              For its result there, see <CommitLink sha={other.commit.sha} namespace={namespace} />.
            </>
          )}
        </p>
      ))}
    </>
  );
}

function Application(
  { kind, namespace, name, title, state, message, step, next, undo, clusters }: CommitApplication,
): JSX.Element {
  const page = objectHref(kind === "Release" ? RELEASES : RELEASE_SETS, namespace, name);
  const { data: set } = useGet<ReleaseSet>(
    kind === "ReleaseSet" ? apiPath(RELEASE_SETS, namespace, name) : undefined,
    `${next?.command} ${undo?.command}`,
  );
  const actions = set ? listSetActions(set, Date.now()) : [];
  const remedy = set && next && (step || set.spec.suspend) ? findRemedy(set, actions, step) : undefined;
  const rollback = actions.find(({ id }) => id === `rollback/${undo?.step}`);
  return (
    <section class="card section" aria-label={`${namespace}/${name}`}>
      <div class="toolbar">
        <h2>
          <a href={page}>{title ?? name}</a>
        </h2>
        <span class="muted">{namespace}</span>
        <Badge tone={TONES[state]}>{state}</Badge>
      </div>
      {message && (
        <p class="toolbar">
          <span class="message">{message}</span>
          {remedy ? <ActionLink page={page} {...remedy} /> : <a class="button compact" href={page}>View</a>}
        </p>
      )}
      {clusters.length > 0 && (
        <ol class="commit-clusters" aria-label="Clusters">
          {clusters.map((group, index) => (
            <li key={index} class={`step-note tone-${group.state === "Waiting" ? "unknown" : TONES[group.state]}`}>
              <Clusters {...group} namespace={namespace} />
              {rollback && group.step === undo!.step && group.state === "Deployed" && (
                <ActionLink page={page} action={rollback} />
              )}
            </li>
          ))}
        </ol>
      )}
    </section>
  );
}

function Clusters(
  { stepName, names, count, state, since, version, laterCommit, problem, awaitsRollback, namespace }: CommitClusters & {
    namespace: string;
  },
): JSX.Element {
  return (
    <>
      <h3>{stepName && stepName !== names.join() && `${stepName}: `}{formatClusterNames(names, count)}</h3>
      <p>
        <strong>{describePlacement({ state, laterCommit, awaitsRollback })}</strong> {since && <Time at={since} />}
      </p>
      {version && (
        <p>
          Runs <code>{version}</code>
        </p>
      )}
      {laterCommit && (
        <p>
          {state === "Reverted" ? "Reverted by" : "At the later commit"}{" "}
          <CommitLink {...laterCommit} namespace={namespace} />
        </p>
      )}
      {problem && state !== "Failed" && (
        <p>
          <Badge tone="bad">Failing</Badge> {problem}
        </p>
      )}
    </>
  );
}
