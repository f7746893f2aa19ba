/**
 * Resolves a resource argument such as `rel`, `Release` or `clusters.convoy.kumodo.io` through API discovery.
 * @module
 */
import { GROUP } from "../../shared/api/mod.ts";
import { type KubeClient, parseApiVersion, type Resource } from "../../shared/kube/client/mod.ts";
import { suggestKubeconfig } from "./data_directory.ts";
import { UsageError } from "./output.ts";
import { matchesQualifier } from "./targets.ts";

interface ApiResourceList {
  groupVersion: string;
  resources: {
    name: string;
    singularName?: string;
    kind: string;
    namespaced: boolean;
    shortNames?: string[];
    verbs: string[];
  }[];
}

/** Returns all served resources, with Convoy's group first. `listed` is true if the resource supports the list verb. */
async function discoverResources(
  client: KubeClient,
): Promise<(Resource & { names: Set<string>; listed: boolean })[]> {
  const groups = await client.raw<{ groups: { preferredVersion: { groupVersion: string } }[] }>({
    method: "GET",
    path: "/apis",
  });
  const paths = [...groups.groups.map((g) => `/apis/${g.preferredVersion.groupVersion}`), "/api/v1"];
  // An unavailable extension of the host, such as the metrics server, must not hide the other groups.
  const read = (path: string) =>
    client.raw<ApiResourceList>({ method: "GET", path })
      .catch((error) => path.startsWith(`/apis/${GROUP}/`) ? Promise.reject(error) : []);
  const lists = (await Promise.all(paths.map(read))).flat();
  const found = lists.flatMap((list) =>
    list.resources.filter((r) => !r.name.includes("/")).map((r) => ({
      ...parseApiVersion(list.groupVersion),
      plural: r.name,
      kind: r.kind,
      listed: r.verbs.includes("list"),
      namespaced: r.namespaced,
      names: new Set([r.name, r.singularName ?? "", r.kind.toLowerCase(), ...(r.shortNames ?? [])].filter(Boolean)),
    }))
  );
  return found.sort((a, b) => Number(b.group.startsWith("convoy.")) - Number(a.group.startsWith("convoy.")));
}

/** Finds a resource by plural, singular, kind or short name. @throws UsageError listing Convoy's resources */
export async function resolveResource(client: KubeClient, input: string): Promise<Resource> {
  const all = await discoverResources(client);
  const [name, ...group] = input.toLowerCase().split(".");
  const qualifier = group.length > 0 ? group.join(".") : undefined;
  const found = all.find((r) => r.names.has(name!) && r.group === qualifier) ??
    all.find((r) => r.names.has(name!) && matchesQualifier(qualifier ?? "", r));
  if (found) {
    const { names: _n, listed: _l, ...resource } = found;
    return resource;
  }
  if (!all.some((r) => r.group.startsWith("convoy."))) {
    throw new UsageError(
      `Cannot find the resource "${input}": this is not Convoy's API server; ${suggestKubeconfig()}`,
    );
  }
  const listed = all.filter((r) => r.listed && r.group === GROUP).map((r) => r.plural);
  throw new UsageError(
    `Cannot find the resource "${input}": in addition to Kubernetes' types, the server has ${
      listed.join(", ")
    }. For an application, run "convoy status ${input}"`,
  );
}

/** A resource of any group, and the names given for it. Without names, it stands for the whole collection. */
export interface ResourceArgument {
  resource: Resource;
  names: string[];
}

/** Resolves `KIND[,KIND] [NAME...]` or `KIND/NAME...`, with one entry for each resource. @throws UsageError */
export async function resolveArguments(client: KubeClient, args: readonly string[]): Promise<ResourceArgument[]> {
  const [first = "", ...rest] = args;
  const hasSlash = first.includes("/");
  const pairs = hasSlash
    ? args.map((text) => text.split("/"))
    : first.split(",").flatMap((kind) => rest.length > 0 ? rest.map((n) => [kind, ...n.split("/")]) : [[kind]]);
  if (pairs.some((pair) => pair.includes("") || pair.length > 2 || (hasSlash && pair.length < 2))) {
    throw new UsageError(`Cannot select "${args.join(" ")}": use KIND, KIND NAME... or KIND/NAME...`);
  }
  const found = new Map<string, ResourceArgument>();
  for (const [kind, group] of Map.groupBy(pairs, (pair) => pair[0]!)) {
    const resource = await resolveResource(client, kind);
    const key = `${resource.plural}.${resource.group}`;
    const names = new Set([...found.get(key)?.names ?? [], ...group.flatMap((pair) => pair.slice(1))]);
    found.set(key, { resource, names: [...names] });
  }
  return [...found.values()];
}
