/** The `releases/source` subresource, through which a team sees the state of a source that it may use but not read. @module */
import { hasRefusedManifests } from "../../shared/api/state/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import {
  type Application,
  type CommitGap,
  type CommitRow,
  formatApplication,
  readCommitGaps,
  readCommitRange,
  readCommitReport,
  readFamily,
  readMerge,
  readStandIn,
  readSupplyLags,
  type RevisionQuery,
  searchCommits,
} from "../../shared/relations/mod.ts";
import { connectLazily } from "./renders/mod.ts";
import {
  API_VERSION,
  checkSourceGrant,
  getSourceRef,
  getValuesUse,
  GIT_REPOSITORIES,
  type GitRepository,
  type Grant,
  GRANTS,
  GROUP,
  type HelmRegistry,
  isHash,
  listImageUses,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  RELEASE_SETS,
  RELEASES,
  type ReleaseSet,
  requestedArtifact,
  requestedImage,
  VERSION,
} from "../../shared/api/mod.ts";
import { type Clock, mapLimit } from "../../shared/base/runtime/mod.ts";
import { failure, ignoreForbidden, ignoreNotFound, type KubeClient } from "../../shared/kube/client/mod.ts";
import {
  type ApiHandler,
  authorize,
  type Authorizer,
  notFound,
  type ReadHandler,
  type ServerResponse,
} from "../generic/mod.ts";
import { digestFollowedRef } from "../../shared/hub/source_use/mod.ts";
import { addEqualRevisions, carryRevisions, type CommitLookup, readCarried } from "../../shared/hub/unaffected/mod.ts";

const KIND = "ReleaseSource";
const ALL_SOURCES = {
  isResourceRequest: true,
  path: "",
  verb: "get",
  group: GROUP,
  version: VERSION,
  resource: RELEASES.plural,
  subresource: "source",
};

/**
 * Serves `releases/source`. By default, it returns the Release's source object, such as a GitRepository. The response
 * has only the fields about this Release's artifact.
 *
 * The query parameter `part` selects another response. Below, an application is a Release or a ReleaseSet, and a parent
 * is a Release that applies other applications.
 * - `values`: like the default response, but for the repository of the Release's Helm values.
 * - `images`: like the default response, but for the image registry that `registry` names.
 * - `carried`: the default response, plus the status that the Release will record for fetched commits that do not
 *   affect it. Clients cannot compute that status, because the response omits the changed paths.
 * - `supply`: why the Release does not have its values from `revision` yet, if it reads them from an object that
 *   another Release applies, such as a ConfigMap. The label selector `releases` adds more Releases to the response.
 * - `commit`: the commit under which the application's status records the result of `revision`. It can differ from
 *   `revision`, for example if Convoy fetched `revision` only together with a later commit. With `step`, the response
 *   also has the result up to that step of a ReleaseSet. Step 0 means the whole application.
 * - `family`: for a parent, the result of the commit `revision` in the applications below it.
 * - `gaps`: for a parent, the applications below it that have not deployed `revision` to all their clusters.
 * - `changes`: the commits between `from` and `revision`.
 * - `report`: the state of `revision` in all applications that the user may read.
 * - `merge`: the commit that merged `revision` from another branch.
 * - `commits`: the recent commits that match `search`.
 */
export function releaseSourceRead(api: () => ApiHandler, authorizer: Authorizer, clock: Clock): ReadHandler {
  const connect = connectLazily(api);
  return {
    kind: { group: GROUP, version: VERSION, kind: KIND },
    async run({ object, query, user, signal = new AbortController().signal }) {
      const client = connect();
      const own = object as unknown as Release;
      const part = query.get("part");
      const asked = { revision: query.get("revision") ?? undefined, clock, signal };
      if (part === "commit" || part === "changes" || part === "merge") {
        return await respondAboutCommits(client, own, query, asked);
      }
      if (part === "report") {
        const { revision = "" } = asked;
        const mayRead = (namespace: string): Promise<unknown> =>
          ignoreForbidden(
            mapLimit([RELEASES, RELEASE_SETS], ({ plural }) =>
              authorize(authorizer, user, {
                ...ALL_SOURCES,
                verb: "list",
                resource: plural,
                subresource: "",
                namespace,
                name: "",
              })),
          );
        const answer = isHash(revision) &&
          await readCommitReport(client, { ...asked, revision, namespace: "", mayRead });
        return respond(answer || { report: null });
      }
      if (part === "commits") {
        const mayRead = async ({ metadata: { namespace = "", name } }: GitRepository): Promise<boolean> => {
          const access = { ...ALL_SOURCES, resource: GIT_REPOSITORIES.plural, subresource: "", namespace, name };
          return (await authorizer.authorize(user, access)).allowed;
        };
        const text = query.get("search") ?? "";
        return respond({ commits: await searchCommits(client, own, { ...asked, text, mayRead }) });
      }
      if (part === "family" || part === "gaps") {
        const mayRead = (namespace: string): Promise<unknown> =>
          ignoreForbidden(authorize(authorizer, user, { ...ALL_SOURCES, namespace, name: "" }).then(() => true));
        if (part === "gaps") {
          const gaps = await readCommitGaps(client, own, asked);
          return respond({ gaps: gaps ? await mapLimit(gaps, (gap) => redactGap(gap, own, mayRead)) : null });
        }
        const rows = await readFamily(client, own, asked);
        return respond({ family: await mapLimit(rows, (row) => redactRow(row, mayRead)) });
      }
      if (part === "supply") {
        const { namespace = "" } = own.metadata;
        const labelSelector = query.get("releases");
        if (labelSelector !== null) await authorize(authorizer, user, { ...ALL_SOURCES, namespace, name: "" });
        const selected = labelSelector === null
          ? []
          : (await client.list<Release>(RELEASES, { namespace, labelSelector, signal })).items;
        const readers = [own, ...selected.filter(({ metadata }) => metadata.name !== own.metadata.name)];
        return respond({
          lags: await readSupplyLags(client, readers, asked),
        });
      }
      const images = part === "images"
        ? own.spec.images?.filter(({ registry }) => registry === query.get("registry")) ?? []
        : undefined;
      const release = images
        ? listImageUses({ ...own, spec: { ...own.spec, images } })[0]
        : part === "values"
        ? getValuesUse(own)
        : own;
      if (!release) {
        const missing = images ? "image in that registry" : "values repository";
        throw failure(404, "NotFound", `Release "${own.metadata.name}" has no ${missing}`);
      }
      const ref = getSourceRef(release);
      const { resource, namespace, name } = ref;
      const source = await ignoreNotFound(client.get<GitRepository & HelmRegistry>(resource, ref));
      const { items } = await client.list<Grant>(GRANTS, { namespace });
      const denied = checkSourceGrant(() => items, release.metadata.namespace ?? "", ref, source);
      if (denied) throw failure(403, "Forbidden", denied);
      if (!source) throw notFound({ group: GROUP, resource: resource.plural }, name);
      const { metadata: { generation, annotations }, spec: { suspend, url }, status } = source;
      const requested = images?.map(requestedImage) ?? [requestedArtifact(release.spec)];
      const ready = status?.conditions?.find(({ type }) => type === "Ready");
      const original = annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
      const followed = original
        ? await ignoreNotFound(client.get<GitRepository>(resource, { namespace, name: original }))
        : source;
      const carried = part === "carried" ? await readCarried(client, own, {}, undefined, addUnaffectingCommits) : own;
      return respond({
        metadata: { namespace, name, generation, annotations: { [ORIGINAL_REPOSITORY_ANNOTATION]: original } },
        // The name of an image contains the URL, and the Release's own status reports its failure.
        spec: { suspend, ...images && { url } },
        ...followed && release.spec.source.git && { refDigest: digestFollowedRef(followed) },
        ...carried !== own && { carried: describeCarried(carried) },
        status: {
          observedGeneration: status?.observedGeneration,
          conditions: ready &&
            [{ type: ready.type, status: ready.status, observedGeneration: ready.observedGeneration }],
          artifact: status?.artifact && { revision: status.artifact.revision },
          changes: status?.changes?.map(({ revision }) => ({ revision })),
          artifacts: status?.artifacts?.filter((a) =>
            requested.some((one) => a.name === one?.name && a.reference === one.reference)
          )
            .map(({ name, reference, revision, reason, message }) => ({
              name,
              reference,
              revision,
              reason,
              ...images && { message },
            })),
        },
      });
    },
  };
}

/** Serves `releasesets/source`, which supports only `part=commit`, `part=gaps`, `part=changes` and `part=merge`. */
export function setSourceRead(api: () => ApiHandler, clock: Clock): ReadHandler {
  const connect = connectLazily(api);
  return {
    kind: { group: GROUP, version: VERSION, kind: KIND },
    run: ({ object, query, signal = new AbortController().signal }) =>
      respondAboutCommits(connect(), object as unknown as ReleaseSet, query, {
        revision: query.get("revision") ?? undefined,
        clock,
        signal,
      }),
  };
}

async function respondAboutCommits(
  client: KubeClient,
  application: Application,
  query: URLSearchParams,
  asked: RevisionQuery,
): Promise<ServerResponse> {
  // The controller reads no source without a Grant, and neither may the user.
  const isAllowed = application.status &&
    (findCondition(application.status.conditions, "Applied")?.reason !== "NotGranted" ||
      hasRefusedManifests(application.status as Release["status"]));
  if (query.get("part") === "merge") {
    return respond({ merge: (isAllowed && await readMerge(client, application, asked)) || null });
  }
  if (query.get("part") === "gaps") {
    return respond({ gaps: (isAllowed && await readCommitGaps(client, application, asked)) || null });
  }
  if (query.get("part") !== "changes") {
    const step = query.get("step");
    const result = step === null ? undefined : { now: asked.clock.now(), step: Number(step) || undefined };
    return respond({ standIn: (isAllowed && await readStandIn(client, application, { ...asked, result })) || null });
  }
  const range = { from: query.get("from") ?? "", to: asked.revision ?? "" };
  return respond({ changes: (isAllowed && await readCommitRange(client, application, range, asked.signal)) || null });
}

/** Keeps only the state of a row from a namespace that the user may not read. */
async function redactRow(row: CommitRow, mayRead: (namespace: string) => Promise<unknown>): Promise<CommitRow> {
  const { application, relation, state } = row;
  if (relation === "Root" || await mayRead(application.split(/[ /]/)[1]!)) return row;
  return {
    application: "",
    relation,
    state,
    message:
      `A Release or ReleaseSet that you may not read is in the state ${state}. For details, ask for the role view in its namespace`,
  };
}

/** Like {@link redactRow}. */
async function redactGap(
  gap: CommitGap,
  root: Release,
  mayRead: (namespace: string) => Promise<unknown>,
): Promise<CommitGap> {
  const { application, state } = gap;
  if (application === formatApplication(root) || await mayRead(application.split(/[ /]/)[1]!)) return gap;
  const summary =
    `A Release or ReleaseSet that you may not read has not deployed the commit, and is in the state ${state}`;
  return { application: "", state, summary, cause: "for details, ask for the role view in its namespace" };
}

function respond(fields: object): ServerResponse {
  const body = JSON.stringify({ apiVersion: API_VERSION, kind: KIND, ...fields });
  return { status: 200, headers: { "content-type": "application/json" }, body };
}

function addUnaffectingCommits(hub: CommitLookup, release: Release): Release {
  return addEqualRevisions(hub, carryRevisions(hub, release));
}

function describeCarried({ metadata: { resourceVersion }, status }: Release): object {
  const { source, next, sourceRender, attemptedRevision, attemptedValuesRevision, attemptedGenerators, history } =
    status!;
  return {
    resourceVersion,
    status: { source, next, sourceRender, attemptedRevision, attemptedValuesRevision, attemptedGenerators },
    equalRevisions: history?.at(-1)?.equalRevisions,
  };
}
