/** Reads the source objects of a Release, also for a user who may use them but not read them. @module */
import { API_VERSION, getSourceRef, listImageUses, type OCIRegistry, type Release } from "../../shared/api/mod.ts";
import type { Input } from "../../shared/api/state/mod.ts";
import { ifReadable, type KubeClient } from "../../shared/kube/client/mod.ts";

/** Returns undefined if the source does not exist or the user may not read it. */
export async function readSource<T>(
  client: KubeClient,
  { kind, use }: Pick<Input, "kind" | "use">,
  signal: AbortSignal,
): Promise<T | undefined> {
  const { resource, namespace, name } = getSourceRef(use);
  const query = { Source: "", Generator: "", Values: "?part=values", Image: `?part=images&registry=${name}` }[kind];
  const path = `/apis/${API_VERSION}/namespaces/${use.metadata.namespace}/releases/${use.metadata.name}/source${query}`;
  return await ifReadable(client.get(resource, { namespace, name }, { signal })) as T | undefined ??
    await ifReadable(client.raw<T>({ method: "GET", path, signal }));
}

/** Returns the registries of `spec.images` by name, without those that cannot be read. */
export async function readImageRegistries(client: KubeClient, release: Release): Promise<Map<string, OCIRegistry>> {
  const { signal } = new AbortController();
  const registries = new Map<string, OCIRegistry>();
  for (const [name, [use]] of Map.groupBy(listImageUses(release), (use) => getSourceRef(use).name)) {
    const registry = await readSource<OCIRegistry>(client, { kind: "Image", use: use! }, signal);
    if (registry) registries.set(name, registry);
  }
  return registries;
}
