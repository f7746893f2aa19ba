/** The `releases/source` subresource, through which a team sees the state of a source that it may use but not read. @module */
import {
  API_VERSION,
  checkSourceGrant,
  getSourceRef,
  getValuesUse,
  type GitRepository,
  type Grant,
  GRANTS,
  GROUP,
  type HelmRegistry,
  ORIGINAL_REPOSITORY_ANNOTATION,
  type Release,
  requestedArtifact,
  VERSION,
} from "../../shared/api/mod.ts";
import { createKubeClient, failure, ignoreNotFound } from "../../shared/kube/client/mod.ts";
import { type ApiHandler, inProcessTransport, notFound, type ReadHandler } from "../generic/mod.ts";
import { LOOPBACK_USER } from "../serving/mod.ts";

const KIND = "ReleaseSource";

/** Responds with the fields of the source that describe the Release's own artifact. `part=values` selects its values repository. */
export function releaseSourceRead(api: () => ApiHandler): ReadHandler {
  return {
    kind: { group: GROUP, version: VERSION, kind: KIND },
    async run({ object, query }) {
      const client = createKubeClient(inProcessTransport(api(), LOOPBACK_USER));
      const own = object as unknown as Release;
      const release = query.get("part") === "values" ? getValuesUse(own) : own;
      if (!release) throw failure(404, "NotFound", `Release "${own.metadata.name}" has no values repository`);
      const ref = getSourceRef(release);
      const { resource, namespace, name } = ref;
      const source = await ignoreNotFound(client.get<GitRepository & HelmRegistry>(resource, ref));
      const { items } = await client.list<Grant>(GRANTS, { namespace });
      const denied = checkSourceGrant(() => items, release.metadata.namespace ?? "", ref, source);
      if (denied) throw failure(403, "Forbidden", denied);
      if (!source) throw notFound({ group: GROUP, resource: resource.plural }, name);
      const { metadata: { generation, annotations }, spec: { suspend }, status } = source;
      const requested = requestedArtifact(release.spec);
      const original = annotations?.[ORIGINAL_REPOSITORY_ANNOTATION];
      const body = {
        apiVersion: API_VERSION,
        kind: KIND,
        metadata: { namespace, name, generation, annotations: { [ORIGINAL_REPOSITORY_ANNOTATION]: original } },
        spec: { suspend },
        status: {
          observedGeneration: status?.observedGeneration,
          artifact: status?.artifact && { revision: status.artifact.revision },
          artifacts: status?.artifacts?.filter((a) => a.name === requested?.name && a.reference === requested.reference)
            .map(({ name, reference, revision }) => ({ name, reference, revision })),
        },
      };
      return { status: 200, headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    },
  };
}
