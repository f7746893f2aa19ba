/** Finds the HelmRegistry that provides credentials and verification for a chart dependency. @module */
import type { HelmRegistry } from "../../../shared/api/mod.ts";
import { trimTrailing } from "../../../shared/base/runtime/mod.ts";
import { SourceFailure } from "../common/mod.ts";

/** The HelmRegistry to fetch a dependency from, or the reason why none can be used. A suspended one has both. */
export interface RegistryMatch {
  /** The HelmRegistry, with `spec.url` set to the dependency's repository URL. */
  registry?: HelmRegistry;
  failure?: SourceFailure;
  /** Identifies the HelmRegistry and its generation. Empty if no HelmRegistry matches. */
  id: string;
}

/**
 * Finds a HelmRegistry by URL or `@NAME` alias. An `oci://` HelmRegistry also matches paths below its URL. A URL
 * without a match is fetched anonymously, and only from a public host.
 * @param registries The HelmRegistries in the source's namespace.
 */
export function matchRegistry(
  repository: string,
  namespace: string,
  registries: readonly HelmRegistry[],
): RegistryMatch {
  const name = repository.startsWith("@") ? repository.slice(1) : undefined;
  const found = name === undefined
    ? findLongestMatch(repository, registries)
    : registries.find((registry) => registry.metadata.name === name);
  if (!found) {
    if (name === undefined) return { registry: anonymousRegistry(repository, namespace), id: "" };
    const hint = `create it with the URL that was passed to \`helm repo add ${name}\``;
    return { failure: failure("NotFound", `there is no HelmRegistry "${name}" in ${namespace}; ${hint}`), id: "" };
  }
  const { metadata, spec } = found;
  const id = `${metadata.name}/${metadata.uid}/${metadata.generation}`;
  const registry = name === undefined ? { ...found, spec: { ...spec, url: repository } } : found;
  if (spec.suspend) {
    const detail = `HelmRegistry ${namespace}/${metadata.name} is suspended; set its spec.suspend to false`;
    return { registry, failure: failure("FetchFailed", detail), id };
  }
  return { registry, id };
}

function failure(reason: SourceFailure["reason"], detail: string): SourceFailure {
  return new SourceFailure(reason, `Cannot fetch: ${detail}`);
}

function findLongestMatch(repository: string, registries: readonly HelmRegistry[]): HelmRegistry | undefined {
  const target = normalizeUrl(repository);
  const matches = (url: string) => target === url || (url.startsWith("oci://") && target.startsWith(`${url}/`));
  const longer = (a: HelmRegistry, b: HelmRegistry) =>
    normalizeUrl(b.spec.url).length - normalizeUrl(a.spec.url).length || (a.metadata.name! < b.metadata.name! ? -1 : 1);
  return registries.filter((r) => matches(normalizeUrl(r.spec.url))).sort(longer)[0];
}

/** Normalizes a URL so that equivalent spellings compare equal. */
function normalizeUrl(url: string): string {
  const parsed = URL.parse(url);
  if (!parsed) return url;
  return `${parsed.protocol}//${parsed.host.toLowerCase()}${trimTrailing(parsed.pathname, "/")}${parsed.search}`;
}

function anonymousRegistry(url: string, namespace: string): HelmRegistry {
  return {
    apiVersion: "",
    kind: "HelmRegistry",
    // Indexes are cached by UID. Using the URL lets all namespaces share the index of a public repository.
    metadata: { name: "", namespace, uid: url, generation: 0 },
    spec: { url, insecure: false, interval: "1m", timeout: "60s", suspend: false },
  };
}
