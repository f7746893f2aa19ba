/** Makes a Release follow the ConfigMaps and Secrets that Kustomize generates with a hash in their names. @module */
import { isObject, type JsonValue, stringifyJson } from "../../base/json/mod.ts";
import { hasHashSuffix, removeHashSuffix } from "../../render/inputs/mod.ts";
import type { Spec } from "../conversion.ts";
import { getNamespacedName } from "../objects.ts";
import type { FindRelease } from "./dependencies.ts";
import type { FluxNode } from "./objects.ts";
import type { ReleaseContext } from "./release.ts";

const MAX_ENTRIES = 50;
const MAX_TARGET_PATH = 250;

interface Entry {
  kind: string;
  name: string;
  clusterNamespace?: string | undefined;
  generatedBy?: string;
  useName?: boolean;
  targetPath?: string;
  variable?: string;
  optional?: boolean | undefined;
}

interface Render {
  helm?: { valuesFrom?: Entry[]; values?: JsonValue };
  substitute?: { variablesFrom?: Entry[]; variables?: Record<string, string> };
  kustomize?: JsonValue;
}

/** Edits the spec of a Release, so that entries with a hash have `generatedBy`. The others are reported and required. */
export async function followGeneratedNames(
  context: ReleaseContext,
  release: Spec,
  findRelease: FindRelease,
): Promise<void> {
  const { node, spec } = context;
  const render = (release.render ?? {}) as Render;
  const { helm, substitute } = render;
  const lists = { "spec.valuesFrom": helm?.valuesFrom, "postBuild.substituteFrom": substitute?.variablesFrom };
  for (const [path, entries = []] of Object.entries(lists)) {
    for (const entry of entries.filter(({ name }) => hasHashSuffix(name))) {
      const generator = entry.clusterNamespace === undefined ? undefined : findGenerator(node, entry);
      const generatedBy = generator && await findRelease(generator);
      if (generatedBy) {
        Object.assign(entry, { name: removeHashSuffix(entry.name), generatedBy });
        context.conversion.remind(
          "a generated ConfigMap or Secret is named without its hash, and follows Git through the Release in generatedBy",
        );
        continue;
      }
      entry.optional = undefined;
      if (node.cluster.isFollowed) continue;
      const cause = generator
        ? `${generator.key}, which generates it, has no Release that is rolled out`
        : "no Release of its cluster is known to generate it";
      spec.report(
        path,
        `${entry.kind} ${entry.name} does not follow Git and is now required, because ${cause}: ` +
          "remove the hash from its name, and set generatedBy to the Release that generates it",
      );
    }
  }
  await followNames(context, render, findRelease);
  reportFixedNames(context, render);
}

/** A `nameReference` can also write a generated name into values or variables. Each becomes an entry with `useName`. */
async function followNames({ node, spec }: ReleaseContext, render: Render, findRelease: FindRelease): Promise<void> {
  const { helm, substitute } = render;
  // With kubeConfig, the generated object is not on the Release's cluster.
  if (spec.has("kubeConfig")) return;
  const createEntry = async (text: JsonValue | undefined): Promise<Entry | undefined> => {
    const found = typeof text === "string" && findGenerated(node, text);
    const generatedBy = found && await findRelease(found.generator);
    if (!found || !generatedBy) return undefined;
    const { kind, clusterNamespace } = found;
    return { kind, name: removeHashSuffix(text), clusterNamespace, generatedBy, useName: true };
  };
  /** Returns the value without the names that follow. A list has to keep its items, so they only lose the hash. */
  const extract = async (value: JsonValue, targetPath: string): Promise<JsonValue | undefined> => {
    if (Array.isArray(value)) {
      const items: JsonValue[] = [];
      for (const [i, item] of value.entries()) {
        const rest = await extract(item, `${targetPath}[${i}]`);
        items.push(rest === undefined ? removeHashSuffix(item as string) : rest);
      }
      return items;
    }
    if (isObject(value)) {
      const fields: [string, JsonValue][] = [];
      for (const [key, field] of Object.entries(value)) {
        const path = `${targetPath && `${targetPath}.`}${key.replace(/[\\.[=,]/g, "\\$&")}`;
        const rest = key ? await extract(field as JsonValue, path) : field as JsonValue;
        if (rest !== undefined) fields.push([key, rest]);
      }
      return Object.fromEntries(fields);
    }
    const entry = hasRoom(helm!.valuesFrom) && targetPath.length <= MAX_TARGET_PATH && await createEntry(value);
    if (!entry) return value;
    helm!.valuesFrom = [...helm!.valuesFrom ?? [], { ...entry, targetPath }];
    return undefined;
  };
  if (helm?.values) helm.values = (await extract(helm.values, ""))!;
  for (const [variable, value] of Object.entries(substitute?.variables ?? {})) {
    const entry = hasRoom(substitute!.variablesFrom) && await createEntry(value);
    if (!entry) continue;
    const { [variable]: _, ...variables } = substitute!.variables!;
    Object.assign(substitute!, {
      variables,
      variablesFrom: [...substitute!.variablesFrom ?? [], { ...entry, variable }],
    });
  }
}

function hasRoom(entries: readonly Entry[] = []): boolean {
  return entries.length < MAX_ENTRIES;
}

/** Reports the generated names that remain, such as those in a patch or inside a longer text. */
function reportFixedNames({ node, spec }: ReleaseContext, { helm, substitute, kustomize }: Render): void {
  // A root writes the current names at every commit.
  if (node.cluster.isFollowed) return;
  for (
    const name of new Set(
      stringifyJson([helm?.values, substitute?.variables, kustomize]).replace(/\\./g, " ").match(/[\w.-]+/g),
    )
  ) {
    const found = findGenerated(node, name);
    if (!found) continue;
    spec.report(
      node.kind === "HelmRelease" ? "spec.values" : "spec",
      `the generated name of ${found.kind} ${name} is fixed in the Release. An edit of its data does not arrive, and ` +
        "pruning then deletes the object that is in use: set disableNameSuffixHash for this generator, and import again",
      "DataLoss",
    );
  }
}

/** Finds the generated object with this name in the closest Kustomization above the node, preferably in its namespace. */
function findGenerated(
  node: FluxNode,
  name: string,
): { generator: FluxNode; kind: string; clusterNamespace: string } | undefined {
  if (!hasHashSuffix(name)) return undefined;
  for (let generator = node.parent; generator; generator = generator.parent) {
    const objects = (generator.content?.objects ?? [])
      .filter((object) =>
        ["ConfigMap", "Secret"].includes(object.kind as string) && getNamespacedName(object).name === name
      )
      .map((object) => ({
        kind: object.kind as string,
        clusterNamespace: getNamespacedName(object).namespace || node.namespace,
      }));
    const found = objects.find(({ clusterNamespace }) => clusterNamespace === node.namespace) ?? objects[0];
    if (found) return { generator, ...found };
  }
  return undefined;
}

/**
 * Returns the closest Kustomization above the object that applies the entry's object, according to its folder or its
 * inventory. Kustomize rewrites a name only within one build, so no other Kustomization can be the generator.
 */
function findGenerator({ parent }: FluxNode, entry: Entry): FluxNode | undefined {
  const hasObject = parent?.content?.objects.some((object) => {
    const { namespace, name } = getNamespacedName(object);
    return object.kind === entry.kind && name === entry.name && (!namespace || namespace === entry.clusterNamespace);
  });
  return hasObject ? parent : parent && findGenerator(parent, entry);
}
