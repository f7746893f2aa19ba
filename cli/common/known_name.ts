/** Finds converted Releases by the name of their Argo CD or Flux object. @module */
import { formatOrigin, type Release, RELEASE_SETS, RELEASES } from "../../shared/api/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { hasReason, ignoreForbidden, type KubeClient, type Resource } from "../../shared/kube/client/mod.ts";
import { listAll } from "./list_all.ts";

interface Api {
  client: KubeClient;
  namespace: string;
}

/** No Release or set has the name, but the origins of these Releases do. The message applies if there are several. */
export class KnownNameError extends Error {
  constructor(readonly text: string, readonly matches: readonly Release[]) {
    const choices = matches.map(({ metadata, spec }) =>
      `${metadata.name} (${formatOrigin(spec.convertedFrom!)} on ${spec.cluster.name})`
    );
    super(`"${text}" is the name of ${matches.length} applications. Name one Release: ${formatNames(choices, 10)}`);
  }
}

/** @param text NAME, or NAMESPACE/NAME with the namespace of the other tool's object */
export async function findKnownName({ client, namespace }: Api, text: string): Promise<KnownNameError | undefined> {
  const matches: Release[] = [];
  const search = async (): Promise<void> => {
    for await (const release of listAll<Release>(client, RELEASES, { namespace })) {
      const from = release.spec.convertedFrom;
      if (from && [from.name, `${from.namespace}/${from.name}`].includes(text)) matches.push(release);
    }
  };
  await ignoreForbidden(search());
  return matches.length > 0 ? new KnownNameError(text, matches) : undefined;
}

/** For a command that would not notice in time that the Release is missing. @throws KnownNameError */
export async function rejectKnownName(api: Api, name: string): Promise<void> {
  const isMissing = (resource: Resource): Promise<boolean> =>
    api.client.get(resource, { namespace: api.namespace, name })
      .then(() => false, (error) => hasReason(error, "NotFound"));
  const isFree = name.includes("/") || (await isMissing(RELEASES) && await isMissing(RELEASE_SETS));
  const error = isFree && await findKnownName(api, name);
  if (error) throw error;
}
