/** Finds changes that a Release has not rolled out, so that an empty diff does not hide them. @module */
import {
  activeRender,
  getSourceRef,
  type Release,
  RELEASE_SET,
  RELEASE_SETS,
  type ReleaseSet,
  SET_UPDATED_AT,
} from "../../../../shared/api/mod.ts";
import { describeMissingPreview, readAwaitedRevision } from "../../../../shared/api/preview/mod.ts";
import {
  getSelectedRevisions,
  hasUnappliedAttempt,
  haveSameRevisions,
  isCurrent,
} from "../../../../shared/api/state/mod.ts";
import { ifReadable, type KubeClient } from "../../../../shared/kube/client/mod.ts";

/** Describes what is newer than the Release's latest Render and how to see it, or returns undefined if nothing is. */
export async function describeUnrendered(client: KubeClient, release: Release): Promise<string | undefined> {
  const { metadata: { namespace = "", generation, labels, annotations }, status = {} } = release;
  if (status.next) return `${status.next.revision} is pending. Compare it with --revision next`;
  const awaited = readAwaitedRevision(release);
  if (awaited?.preview?.renderRef) {
    return `revision ${awaited.revision} of its ReleaseSet is pending. Compare it with --revision next`;
  }
  if (awaited) return describeMissingPreview(awaited);
  const hint = "Compare a checkout with -f DIR";
  const deployed = status.source?.revision;
  const setName = labels?.[RELEASE_SET];
  const set = setName
    ? await ifReadable(client.get<ReleaseSet>(RELEASE_SETS, { namespace, name: setName }))
    : undefined;
  const { clusters, startedAt = "", sources = [] } = set?.status ?? {};
  if (clusters && clusters.updated < clusters.total) {
    const revisions = sources.filter(({ name }) => name === getSourceRef(release).name).map(({ revision }) => revision);
    const commit = (revision = ""): string => revision.slice(revision.lastIndexOf("@") + 1);
    const isBehind = revisions.length > 0 && !revisions.map(commit).includes(commit(deployed));
    if (isBehind || Date.parse(annotations?.[SET_UPDATED_AT] ?? "") < Date.parse(startedAt)) {
      return `ReleaseSet ${setName} has not updated this Release yet, so the set's newest revision has no Render. ${hint}`;
    }
  }
  const applied = status.conditions?.find(({ type }) => type === "Applied");
  if (!isCurrent(status, { metadata: { generation } })) return "its newest spec has not been rendered yet. Try again";
  const isFailed = applied?.reason === "RenderFailed" || applied?.reason === "SourceFailed";
  // The latest Render is newer than the deployed one if its apply has failed or is still running.
  const isRendered = !hasUnappliedAttempt(status) ||
    haveSameRevisions(activeRender(status), getSelectedRevisions(status)!);
  const isBehind = applied?.status !== "True" && !isRendered;
  return isFailed || isBehind ? `its newest revision has no Render: ${applied?.message}. ${hint}` : undefined;
}
