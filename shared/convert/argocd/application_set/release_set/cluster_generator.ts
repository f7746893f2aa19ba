/** Converts the cluster generator to `spec.clusters`, or evaluates it on the cluster Secrets in the input. @module */
import { matchesLabels } from "../../../../api/mod.ts";
import type { Fields } from "../../../fields.ts";
import { IN_CLUSTER, type KnownCluster } from "../../clusters.ts";
import { SECRET_TYPE_LABEL } from "../../secret_data.ts";
import { flatten, type Parameters, type SetContext } from "./parameters.ts";
import { hasGeneratedValue, NeedsExpansion, quote, selectKey } from "../../placeholders.ts";
import { readSelector } from "../../selector.ts";
import { normalizeName } from "../parameters.ts";

export function generateFromClusters(generator: Fields, context: SetContext): Parameters[] {
  if (generator.boolean("flatList")) generator.fail("flatList", "Convoy cannot pass a list of clusters to one Release");
  const written = readSelector(generator.at("selector"));
  const { placeholders, clusters: { list, local } } = context;
  if (hasGeneratedValue(written)) throw new NeedsExpansion("a cluster selector depends on another generator");
  // With any selector, Argo CD skips its own cluster unless that has a Secret.
  const selector = written
    ? { ...written, matchLabels: { ...written.matchLabels, [SECRET_TYPE_LABEL]: "cluster" } }
    : {};
  const own = { name: local.name, argoName: IN_CLUSTER.name, server: IN_CLUSTER.server, labels: {}, annotations: {} };
  const known: KnownCluster[] = list.some(({ name }) => name === local.name) ? list : [...list, own];

  if (context.expand.includes("clusters")) {
    if (list.length === 0) throw new NeedsExpansion("the input has no cluster Secrets");
    return known.filter(({ labels }) => matchesLabels(selector, labels)).map((
      { argoName, server, labels, annotations },
    ) => ({
      values: flatten({
        name: argoName,
        nameNormalized: normalizeName(argoName),
        server,
        metadata: { labels, annotations },
      }),
    }));
  }
  const identify = (get: (cluster: KnownCluster) => string, isName: boolean): string => {
    const entries = known.filter((c) => get(c) !== c.name).map((c) => `${quote(c.name)}: ${quote(get(c))}`);
    const table = `{${entries.join(", ")}}`;
    const name = "cluster.name";
    const cel = !isName ? `${table}[${name}]` : entries.length > 0 ? `${table}[?${name}].orValue(${name})` : name;
    return placeholders.create({ cel, isCluster: true });
  };
  const values = flatten({
    name: identify((c) => c.argoName, true),
    nameNormalized: identify((c) => normalizeName(c.argoName), true),
    server: identify((c) => c.server, false),
  });
  const lookup = (name: string): string | undefined => {
    if (context.isGo && /^metadata(\.labels|\.annotations)?$/.test(name)) {
      throw new NeedsExpansion("the template reads all labels or annotations of a cluster");
    }
    const [, field, key] = /^metadata\.(labels|annotations)\.(.+)$/.exec(name) ?? [];
    return key && placeholders.create({
      ...selectKey(`cluster.${field}`, key),
      ...(field === "labels" ? { label: key } : { annotation: key }),
      evaluate: (cluster) => cluster[field as "labels" | "annotations"][key],
    });
  };
  return [{ values, lookups: [lookup], clusters: { selector } }];
}
