/** Shows an approver the commits, the images and the diffs of one revision. @module */
import { createContext, type JSX } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { Release, ReleaseSet } from "../../../../../shared/api/mod.ts";
import {
  collectSetDiff,
  type DiffGroup,
  type DiffReader,
  type DiffRequest,
  listApprovedSteps,
  readAwaitedRevision,
  type RevisionDiff,
  type SetDiff,
} from "../../../../../shared/api/preview/mod.ts";
import { describeRevision, listSteps } from "../../../../../shared/api/state/mod.ts";
import { Loading } from "../../components/mod.ts";
import { DiffView, parseDiff } from "../common/diff.tsx";
import { formatCount, formatRevision } from "../common/format.ts";
import { Banner } from "../common/layout.tsx";
import { Revision } from "./revision.tsx";
import { formatClusterNames } from "./steps.ts";
import { request, requestJson, toApiError } from "../../api/client.ts";
import { type Loaded, useList } from "../../api/hooks.ts";
import { apiPath, GROUP, RELEASE_SETS, RELEASES } from "../../api/resources.ts";

/** The ReleaseSet of the page. The action of an open dialog has only the state at the time of opening. */
export const CurrentSet = createContext<ReleaseSet | undefined>(undefined);

/** The diffs of further groups are collapsed. */
const OPEN_GROUPS = 3;

export function Review(
  { step, revision, onLoaded }: { step: number; revision: string; onLoaded(): void },
): JSX.Element {
  const set = useContext(CurrentSet)!;
  const { data, error } = useSetDiff(set, step, revision);
  useEffect(() => void ((data || error) && onLoaded()));
  const next = listSteps(set)[step - 1]?.nextRevision;
  const problems = data?.problems ?? (error ? [error.message] : []);
  return (
    <>
      <div class="step-note tone-progress">
        <Revision set={set} id={revision} />
      </div>
      {next && next !== revision && (
        <Banner tone="warn">
          Revision {describeRevision(set, next)} has arrived since you opened this review. It needs its own approval.
        </Banner>
      )}
      {!data && !error && <Loading />}
      {(data ? data.result === "Unknown" : error) && (
        <Banner tone="warn">
          <strong>The preview is incomplete. The revision can change more than is shown.</strong>
          {problems.map((problem) => `\n${problem}`)}
        </Banner>
      )}
      {!!data?.warnings.length && <Banner tone="warn">{data.warnings.join("\n")}</Banner>}
      {data?.result === "Unchanged" && <Banner tone="ok">The revision changes nothing on these clusters.</Banner>}
      {data?.revisions.map((diff) => <Changes key={diff.revision} diff={diff} />)}
    </>
  );
}

function Changes({ diff: { commits, groups, installed, removed } }: { diff: RevisionDiff }): JSX.Element {
  return (
    <>
      {removed.count > 0 && (
        <Banner tone="bad">
          Uninstalls {formatCount(removed.count, "Release")}: {formatClusterNames(removed.names, removed.count)}
        </Banner>
      )}
      {installed.count > 0 && (
        <p>
          Installs {formatCount(installed.count, "Release")}: {formatClusterNames(installed.names, installed.count)}
        </p>
      )}
      {commits.length > 0 && (
        <div class="review-part">
          <h3>Commits ({commits.length})</h3>
          <ul>
            {commits.map(({ source, revision, subject, author }) => (
              <li key={`${source} ${revision}`}>
                <code>{formatRevision(revision)}</code> <bdi>{subject}</bdi> {author && (
                  <span class="muted">
                    by <bdi>{author}</bdi>
                  </span>
                )}
              </li>
            ))}
          </ul>
        </div>
      )}
      {groups.map((group, i) => <Group key={group.releases[0]!.name} group={group} isOpen={i < OPEN_GROUPS} />)}
    </>
  );
}

function Group({ group, isOpen }: { group: DiffGroup; isOpen: boolean }): JSX.Element {
  const { releases, images, settings, text } = group;
  const names = releases.map(({ cluster, item }) => item ? `${cluster}/${item}` : cluster);
  return (
    <details class="review-group" open={isOpen}>
      <summary>
        <strong>{formatCount(releases.length, "Release")}:</strong> {formatClusterNames(names)}
      </summary>
      <div class="stack">
        <Values
          title="Images"
          rows={images.map((image) => ({ ...image, name: `${image.object}, container ${image.container}` }))}
        />
        <Values title="Release settings" rows={settings.map((setting) => ({ ...setting, name: setting.path }))} />
        <DiffView diff={parseDiff(text)} />
      </div>
    </details>
  );
}

interface ChangedValue {
  name: string;
  from?: string | undefined;
  to?: string | undefined;
}

function Values({ title, rows }: { title: string; rows: ChangedValue[] }): JSX.Element | null {
  if (rows.length === 0) return null;
  return (
    <div class="review-part">
      <h3>{title}</h3>
      <ul>
        {rows.map(({ name, from, to }, i) => (
          <li key={i}>
            <div class="muted small">{name}</div>
            <code>
              {from !== undefined && <del>{from}</del>}
              {from !== undefined && to !== undefined && " → "}
              {to !== undefined && <ins>{to}</ins>}
            </code>
          </li>
        ))}
      </ul>
    </div>
  );
}

/** Loads again as previews arrive. A complete result is final, so a newer revision cannot replace what is reviewed. */
export function useSetDiff(set: ReleaseSet, step: number, revision: string): Loaded<SetDiff> {
  const [diff, setDiff] = useState<Loaded<SetDiff>>({});
  const isFinal = diff.data !== undefined && diff.data.result !== "Unknown";
  const { namespace, name, generation } = set.metadata;
  const list = useList<Release>(RELEASES, { namespace, labelSelector: `${GROUP}/release-set=${name}`, skip: isFinal });
  const releases = list.isPartial ? undefined : list.data;
  const inputs = JSON.stringify([
    generation,
    set.status?.observedGeneration,
    listSteps(set).map(({ pending }) => pending),
    releases?.map(readAwaitedRevision),
  ]);
  useEffect(() => {
    if (isFinal || !releases) return;
    const abort = new AbortController();
    const options = { steps: listApprovedSteps(set, step), revisions: [revision] };
    collectSetDiff(set, releases, createReader(namespace, abort.signal), options)
      .then((data) => ({ data }), (error) => ({ error: toApiError(error) }))
      .then((result) => abort.signal.aborted || setDiff(result));
    return () => abort.abort();
  }, [inputs, isFinal]);
  return { data: diff.data, error: diff.error ?? list.error };
}

/** The server masks Secret data, so it never reaches the browser. */
function createReader(namespace: string | undefined, signal: AbortSignal): DiffReader {
  const getPath = ({ resource, name, query }: DiffRequest): string => {
    const path = apiPath(resource === "releases" ? RELEASES : RELEASE_SETS, namespace, name, "diff");
    return `${path}?${new URLSearchParams({ ...query, mask: "strict" })}`;
  };
  return {
    json: (diff) => requestJson(getPath(diff), { signal }),
    text: async (diff) => await (await request(`${getPath(diff)}&output=text`, { signal })).text(),
  };
}
