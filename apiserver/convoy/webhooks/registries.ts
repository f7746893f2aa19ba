/** Tracks the `oci://` registries of one kind that are not suspended, to match them against pushes. @module */
import type { HelmRegistry, OCIRegistry } from "../../../shared/api/mod.ts";
import { parseJson } from "../../../shared/base/json/mod.ts";
import { ANY_REGISTRY, normalizeRepository } from "./registry_push.ts";
import { SourceIndex } from "./source_index.ts";

interface Entry {
  namespace: string;
  name: string;
  address: string;
  /** The repositories that Releases request, as `host/path`. */
  requested: string[];
}

export class RegistryIndex extends SourceIndex<Entry> {
  constructor() {
    super(parseEntry);
  }

  /** A registry notifies of all its repositories, so a push to one that no Release requests is ignored. */
  findMatching(repositories: ReadonlySet<string>): Entry[] {
    const isPushed = (repository: string): boolean =>
      repositories.has(repository) ||
      repository.matchAll(/\//g).some(({ index }) => repositories.has(ANY_REGISTRY + repository.slice(index)));
    return this.list().filter(({ address, requested }) =>
      repositories.has(address) || requested.some(isPushed) ||
      // The first fetch may be running.
      (requested.length === 0 && repositories.values().some((repository) => repository.startsWith(`${address}/`)))
    );
  }
}

function parseEntry(value: string): Entry | undefined {
  const { metadata: { namespace = "", name }, spec, status } = parseJson(value) as unknown as
    | HelmRegistry
    | OCIRegistry;
  if (spec.suspend || !spec.url.startsWith("oci://")) return undefined;
  const address = normalizeRepository(spec.url);
  return { namespace, name, address, requested: (status?.artifacts ?? []).map(({ name }) => `${address}/${name}`) };
}
