/** Shows an approver the report for one revision. @module */
import { LoadedCommits, useCommitRange } from "../common/commit_list.tsx";
import { createContext, type JSX } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import type { Release, ReleaseSet } from "../../../../../shared/api/mod.ts";
import {
  omitListedCommits,
  readAwaitedRevision,
  reportApproval,
  type StepReport,
} from "../../../../../shared/api/preview/mod.ts";
import { hasSameContent, listSteps } from "../../../../../shared/api/state/mod.ts";
import { Loading } from "../../components/mod.ts";
import { createReader } from "../common/diff_reader.ts";
import { Report } from "../common/report.tsx";
import { Banner } from "../common/layout.tsx";
import { findRepository, Revision } from "./revision.tsx";
import { describeVersion } from "./wording.ts";
import { toApiError } from "../../api/client.ts";
import { type Loaded, useList } from "../../api/hooks.ts";
import { GROUP, RELEASE_SETS, RELEASES } from "../../api/resources.ts";

/** The ReleaseSet of the page. The action of an open dialog has only the state at the time of opening. */
export const CurrentSet = createContext<ReleaseSet | undefined>(undefined);

export function Review(
  { step, revision, onLoaded }: { step: number; revision: string; onLoaded(): void },
): JSX.Element {
  const set = useContext(CurrentSet)!;
  const { data, error } = useStepReport(set, step, revision);
  useEffect(() => void ((data || error) && onLoaded()));
  const { nextRevision: next, revision: running } = listSteps(set)[step - 1] ?? {};
  const range = useCommitRange({ resource: RELEASE_SETS, owner: set.metadata, from: running, to: revision });
  return (
    <>
      <div class="step-note tone-progress">
        <Revision set={set} id={revision} />
      </div>
      <LoadedCommits {...range} repository={findRepository(set, revision)} namespace={set.metadata.namespace} />
      {next && !hasSameContent(set, step, next, revision) && (
        <Banner tone="warn">
          A newer version,{" "}
          {describeVersion(set, next)}, has arrived since you opened this review. It needs its own approval.
        </Banner>
      )}
      {!data && !error && <Loading />}
      {(data ? !data.isComplete : error) && (
        <Banner tone="warn">
          <strong>The preview is incomplete. The version can change more than is shown.</strong> {error?.message}
        </Banner>
      )}
      {data && (
        <Report
          report={range.data?.changes ? omitListedCommits(data, range.data.changes) : data}
          origin={{ namespace: set.metadata.namespace }}
        />
      )}
    </>
  );
}

/** Loads again as previews arrive. A complete result is final, so a newer revision cannot replace what is reviewed. */
function useStepReport(set: ReleaseSet, step: number, revision: string): Loaded<StepReport> {
  const [diff, setDiff] = useState<Loaded<StepReport>>({});
  const isFinal = diff.data?.isComplete ?? false;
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
    reportApproval(set, releases, createReader(namespace, abort.signal), { step, revision })
      .then((data) => ({ data }), (error) => ({ error: toApiError(error) }))
      .then((result) => abort.signal.aborted || setDiff(result));
    return () => abort.abort();
  }, [inputs, isFinal]);
  return { data: diff.data, error: diff.error ?? list.error };
}
