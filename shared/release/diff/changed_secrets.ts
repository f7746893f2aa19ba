/** Names the Secrets whose values differ between two Renders, without revealing a value. @module */
import { equalJson } from "../../base/json/mod.ts";
import { mapLimit } from "../../base/runtime/mod.ts";
import type { KubeClient, Unstructured } from "../../kube/client/mod.ts";
import { isSecret } from "../../masking/mod.ts";
import { decodePinnedReferences } from "../../render/inputs/mod.ts";
import { secretData, tryGetRender } from "../../render/pipeline/mod.ts";

/** Takes the Renders of a Release, or those in which a ReleaseSet stores referenced data. */
export async function listChangedSecrets(
  client: KubeClient,
  owner: { namespace?: string },
  renderRefs: readonly [string | undefined, string | undefined],
): Promise<string[]> {
  if (renderRefs[0] === renderRefs[1] || renderRefs.includes(undefined)) return [];
  const [before, after] = await mapLimit(
    renderRefs,
    async (ref) => (await tryGetRender(client, owner, ref!))?.objects ?? [],
  );
  return compareSecrets(before!, after!);
}

export function compareSecrets(from: readonly Unstructured[], to: readonly Unstructured[]): string[] {
  const after = indexSecrets(to);
  const changed = [...indexSecrets(from)].filter(([id, { data }]) =>
    after.has(id) && !equalJson(data, after.get(id)!.data)
  );
  return [...new Set(changed.map(([, { name }]) => name))];
}

function indexSecrets(objects: readonly Unstructured[]): Map<string, { name: string; data: unknown }> {
  const referenced = Object.entries(decodePinnedReferences(objects)?.entries ?? {}).filter(([id]) =>
    id.startsWith("Secret/")
  );
  return new Map<string, { name: string; data: unknown }>([
    ...referenced.map(([id, data]) => [id, { name: id.split("/")[1]!, data }] as const),
    ...objects.filter(isSecret).map((secret) => {
      const { namespace, name } = secret.metadata;
      return [`${namespace}/${name}`, { name, data: Object.fromEntries(secretData(secret)) }] as const;
    }),
  ]);
}
