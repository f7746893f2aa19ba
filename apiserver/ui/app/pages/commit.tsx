/** Shows where a commit is in each application that it changes, and the action that continues it. @module */
import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import type { Release, ReleaseSet } from "../../../../shared/api/mod.ts";
import {
  type CommitAnswer,
  type CommitApplication,
  type CommitClusters,
  type CommitInfo,
  type CommitReport,
  describeKnownBranch,
  describeOtherBranch,
  describePlacement,
  formatRevert,
  needsRevert,
  type Placement,
  readPlacementTimes,
} from "../../../../shared/api/state/mod.ts";
import { type Loaded, useGet } from "../api/hooks.ts";
import { apiPath, RELEASE_SETS, RELEASES } from "../api/resources.ts";
import { Await, Badge, Empty, Icon, PageHeader, type Tone } from "../components/mod.ts";
import { defaultNamespace, useNamespace } from "../namespace.ts";
import { objectHref, withQuery } from "../router.ts";
import { useStore } from "../store.ts";
import { ActionLink } from "./actions/action_bar.tsx";
import { formatCount, formatReason } from "./common/format.ts";
import { Time } from "../components/time.tsx";
import { findRemedy, listSetActions } from "./release_set/set_actions.ts";
import { formatClusterNames } from "./release_set/steps.ts";
import { Toolbar, useShownApplications } from "./commit_filters.tsx";
import { Banner } from "./common/layout.tsx";
import { Message } from "./common/message.tsx";
import { useCommitUrl, Version, type VersionProps } from "./common/version.tsx";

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

type Source = Pick<VersionProps, "namespace" | "repository">;

const POLL_MS = 3_000;
/** An open page uses at most about a twentieth of the API server's time, however large the fleet is. */
const PAUSE_FACTOR = 20;

export function CommitPage({ sha }: { sha: string }): JSX.Element {
  const loaded = useReport(sha);
  const { subject, author, repository, sha: fullSha } = loaded.data?.report ?? {};
  const hostUrl = useCommitUrl(repository, fullSha);
  return (
    <>
      <PageHeader
        title={`Commit ${sha.slice(0, 7)}`}
        subtitle={subject && (
          <>
            <bdi>{subject}</bdi> · <bdi>{author}</bdi>
          </>
        )}
      >
        {hostUrl && (
          <a class="button" href={hostUrl} target="_blank" rel="noreferrer">
            Open on {new URL(hostUrl).hostname} <Icon name="external" />
          </a>
        )}
      </PageHeader>
      <Await value={loaded}>
        {({ report, branches = [] }) =>
          report
            ? (
              <>
                <Revert {...report} />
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

function Commit({ commit: { sha, subject, author }, ...source }: { commit: CommitInfo } & Source): JSX.Element {
  return <Version {...source} revision={sha} subject={subject} author={author} />;
}

function Revert({ revertedBy, repository }: CommitReport): JSX.Element | null {
  const namespace = useNamespace();
  if (!revertedBy) return null;
  return (
    <Banner tone="paused">
      It is already reverted by <Commit commit={revertedBy} namespace={namespace} repository={repository} />
    </Banner>
  );
}

function Applications(report: CommitReport): JSX.Element {
  const { applications, omitted, isPartial } = report;
  const shown = useShownApplications(applications);
  if (applications.length === 0) {
    return (
      <Empty title={`It changes no application${isPartial ? " that you may read" : ""}`}>
        Check that the changed files are below the path of an application.
      </Empty>
    );
  }
  return (
    <>
      {(applications.length > 1 || shown.length === 0) && <Toolbar applications={applications} count={shown.length} />}
      {shown.map((one) => (
        <Application key={`${one.kind} ${one.namespace}/${one.name}`} {...one} repository={report.repository} />
      ))}
      {shown.length === 0 && (
        <Empty icon="search" title="No applications match">
          <a href={withQuery({ q: "", state: "", cluster: "" })}>Clear the filters</a>
        </Empty>
      )}
      {needsRevert(report) && (
        <p class="muted">
          To undo only this commit, run <code>{formatRevert(report)}</code> and push.
        </p>
      )}
      {omitted > 0 && <p class="muted">It changes {formatCount(omitted, "more application")}.</p>}
    </>
  );
}

function OtherBranches({ otherBranches = [], repository }: CommitReport): JSX.Element {
  const namespace = useNamespace();
  return (
    <>
      {otherBranches.map((other) => (
        <p key={`${other.branch} ${other.commit?.sha}`} class="muted">
          {describeOtherBranch(other)} {other.commit && (
            <>
              For its result there, see{" "}
              <Version revision={other.commit.sha} namespace={namespace} repository={repository} />.
            </>
          )}
        </p>
      ))}
    </>
  );
}

function Application(
  { kind, namespace, name, title, state, message, step, next, undo, clusters, repository }: CommitApplication & Source,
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
    <section class="card section commit-application" aria-label={`${namespace}/${name}`}>
      <div class="toolbar">
        <h2>
          <a href={page}>{title ?? name}</a>
        </h2>
        <span class="muted">{namespace}</span>
        <Badge tone={TONES[state]}>{formatReason(state)}</Badge>
      </div>
      {message && (
        <p class="toolbar">
          <span class="message">
            <Message text={message} keepsDigests />
          </span>
          {remedy ? <ActionLink page={page} {...remedy} /> : <a class="button compact" href={page}>View</a>}
        </p>
      )}
      {clusters.length > 0 && (
        <ol class="commit-clusters" aria-label="Clusters">
          {clusters.map((group, index) => (
            <li key={index} class={`step-note tone-${group.state === "Waiting" ? "unknown" : TONES[group.state]}`}>
              <Clusters group={group} namespace={namespace} repository={repository} />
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

function Clusters({ group, ...source }: { group: CommitClusters } & Source): JSX.Element {
  const { stepName, names, count, state, version, laterCommit, problem } = group;
  const { since, firstDeployedAt } = readPlacementTimes(group);
  return (
    <>
      <h3>{stepName && stepName !== names.join() && `${stepName}: `}{formatClusterNames(names, count)}</h3>
      <p>
        <strong>{describePlacement(group)}</strong> <Time at={since} />
      </p>
      {firstDeployedAt && (
        <p>
          First deployed <Time at={firstDeployedAt} />
        </p>
      )}
      {version && (
        <p>
          Runs <code>{version.replaceAll(" -> ", " → ")}</code>
        </p>
      )}
      {laterCommit && (
        <p>
          {state === "Reverted" ? "Reverted by" : "At the later commit"} <Commit commit={laterCommit} {...source} />
        </p>
      )}
      {problem && state !== "Failed" && (
        <p>
          <Badge tone="bad">Failing</Badge> <Message text={problem} keepsDigests />
        </p>
      )}
    </>
  );
}
