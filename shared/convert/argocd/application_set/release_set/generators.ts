/** Evaluates an ApplicationSet's generators, with placeholders for what a ReleaseSet can determine itself. @module */
import { matchesLabels } from "../../../../api/mod.ts";
import { canonicalJson, isObject, type JsonValue } from "../../../../base/json/mod.ts";
import { parseYaml } from "../../../../base/yaml/mod.ts";
import { Fields } from "../../../fields.ts";
import { readSelector, type Selector } from "../../selector.ts";
import { getGeneratorType } from "../generators.ts";
import { generateFromClusters } from "./cluster_generator.ts";
import { generateFromGit } from "./git_generator.ts";
import { flatten, lookUp, mergeFlattened, type Parameters, type SetContext } from "./parameters.ts";
import { hasGeneratedValue, NeedsExpansion, quote, selectKey } from "../../placeholders.ts";
import { generateFromPullRequests } from "./pull_request_generator.ts";
import { formatScalar, normalizeName } from "../parameters.ts";

const GENERATORS: Record<string, (generator: Fields, context: SetContext, outer?: Parameters) => Parameters[]> = {
  list: generateFromList,
  clusters: generateFromClusters,
  git: generateFromGit,
  pullRequest: generateFromPullRequests,
  matrix: generateMatrix,
  merge: generateMerge,
};
const MAX_PARAMETER_SETS = 10_000;

/** Returns the field that holds an entry's generator, such as `list`. */
function findGenerator(entry: Fields): Fields {
  const type = getGeneratorType(entry);
  if (Object.hasOwn(GENERATORS, type)) return entry.key(type);
  return entry.key(type).fail(
    "",
    "Convoy has no such generator: import the generated Applications from a live cluster, or write spec.items.list from CI",
  );
}

/** @param outer the parameters of a matrix's first generator, which the second one can use */
export function generate(entry: Fields, context: SetContext, outer?: Parameters): Parameters[] {
  const written = findGenerator(entry);
  const type = written.path.slice(written.path.lastIndexOf(".") + 1);
  const { renderer } = context;
  const isLeaf = type !== "matrix" && type !== "merge";
  let generator = written;
  if (outer && isLeaf && isObject(written.peek())) {
    const { values: _, template: __, ...settings } = written.peek() as Record<string, JsonValue>;
    const interpolated = renderer.render(settings, (name) => lookUp(outer, name));
    if (canonicalJson(interpolated) !== canonicalJson(settings)) {
      generator = new Fields(interpolated, written.path);
      written.ignore("");
    }
  }
  // A template is valid only on a top-level generator, where the caller reads it.
  written.ignore("template");
  const all = GENERATORS[type]!(generator, context, outer);
  if (generator !== written) {
    for (const { path, reason, impact } of generator.listDropped()) written.report(path, reason, impact);
  }
  const values = isLeaf ? written.stringMap("values") : undefined;
  for (const parameters of values ? all : []) {
    const lookup = (name: string) => lookUp(parameters, name) ?? (outer && lookUp(outer, name));
    flatten(renderer.render(values!, lookup), "values", parameters.values);
  }
  const selector = readSelector(entry.at("selector"));
  if (!selector) return all;
  return all.filter((parameters) => applySelector(selector, parameters, context));
}

/** Returns whether the selector may match. A requirement on a placeholder is added to the parameters' conditions. */
function applySelector(selector: Selector, parameters: Parameters, { placeholders }: SetContext): boolean {
  const labels = Object.entries(selector.matchLabels ?? {});
  const requirements = labels.map(([key, value]) => ({ key, operator: "In" as const, values: [value] }));
  return [...requirements, ...selector.matchExpressions ?? []].every((requirement) => {
    const { key, operator, values } = requirement;
    const value = lookUp(parameters, key);
    if (parameters.layers?.some((layer) => layer.values.has(key))) {
      throw new NeedsExpansion("a generator's selector reads a merged value");
    }
    if (!hasGeneratedValue(value)) {
      return matchesLabels({ matchExpressions: [requirement] }, value === undefined ? {} : { [key]: String(value) });
    }
    const optional = placeholders.find(value)?.optional;
    const terms = [
      ...optional ? [`${optional}.hasValue()`] : [],
      ...values ? [`${placeholders.toCel(String(value))} in [${values.map(quote).join(", ")}]`] : [],
    ];
    const test = terms.join(" && ") || "true";
    parameters.where = [...parameters.where ?? [], operator === "In" || operator === "Exists" ? test : `!(${test})`];
    return true;
  });
}

function generateFromList(list: Fields): Parameters[] {
  const text = list.string("elementsYaml") ?? "";
  if (hasGeneratedValue(text)) throw new NeedsExpansion("elementsYaml depends on another generator");
  let more: JsonValue;
  try {
    more = parseYaml(text).value ?? [];
  } catch {
    list.fail("elementsYaml", "is not valid YAML");
  }
  return [...list.items("elements"), ...new Fields(more, `${list.path}.elementsYaml`).items()]
    .map((element) => ({ values: flatten(element.object() ?? {}) }));
}

function generateMatrix(matrix: Fields, context: SetContext, outer?: Parameters): Parameters[] {
  const [first, second, ...others] = matrix.items("generators");
  if (!first || !second || others.length > 0) matrix.fail("generators", "must have two entries");
  let count = 0;
  const left = generate(first, context, outer);
  if (left.length === 0) second.ignore("");
  return left.flatMap((a) =>
    generate(second, context, outer ? combine(outer, a, context) : a).map((b) => {
      if (++count > MAX_PARAMETER_SETS) matrix.fail("", `generates more than ${MAX_PARAMETER_SETS} Applications`);
      return combine(a, b, context);
    })
  );
}

/** The first generator's values take precedence. */
function combine(a: Parameters, b: Parameters, context: SetContext): Parameters {
  if ((a.git && b.git) || (a.clusters && b.clusters)) {
    throw new NeedsExpansion("a matrix has two generators of one type");
  }
  if ((a.pullRequests ?? a.git) && (b.pullRequests ?? b.git)) {
    throw new NeedsExpansion("a ReleaseSet cannot combine pull requests with other items");
  }
  // A file's fields can have any name, so they are tried last.
  const lookups = (a.git ? [b, a] : [a, b]).flatMap((parameters) => parameters.lookups ?? []);
  return {
    ...a,
    ...b,
    git: a.git ?? b.git,
    clusters: a.clusters ?? b.clusters,
    values: mergeFlattened(b, a, context),
    lookups,
    where: [...a.where ?? [], ...b.where ?? []],
  };
}

function generateMerge(merge: Fields, context: SetContext, outer?: Parameters): Parameters[] {
  const keys = merge.strings("mergeKeys");
  if (keys.length === 0) merge.fail("mergeKeys", "is required");
  const [base = [], ...rest] = merge.items("generators").map((entry) => generate(entry, context, outer));
  const getKey = (parameters: Parameters) => keys.map((key) => lookUp(parameters, key));
  const isByCluster = (parameters: Parameters) =>
    getKey(parameters).every((v) => context.placeholders.find(v)?.isCluster);
  for (const other of rest.flat()) {
    if (other.pullRequests) merge.fail("generators", "only the first one can list pull requests");
    for (const parameters of base) {
      if (!hasGeneratedValue([getKey(parameters), getKey(other)]) && !other.git && !other.clusters) {
        if (canonicalJson(getKey(parameters)) !== canonicalJson(getKey(other))) continue;
        parameters.values = mergeFlattened(parameters, other, context);
        continue;
      }
      const isListed = keys.length === 1 && !hasGeneratedValue(getKey(other)) && !other.clusters;
      if (
        !isByCluster(parameters) || other.git || other.layers || other.where?.length ||
        !(isListed || isByCluster(other))
      ) {
        throw new NeedsExpansion("a merge generator joins on a generated value other than the cluster");
      }
      if (isListed && getKey(other)[0] === undefined) continue;
      const clusters = other.clusters ?? { names: [findCluster(keys[0]!, String(getKey(other)[0]), merge, context)] };
      const values = [...other.values].filter(([key, v]) =>
        !keys.includes(key) && !context.placeholders.find(v)?.isCluster
      );
      parameters.layers = [...parameters.layers ?? [], { clusters, values: new Map(values) }];
    }
  }
  return base;
}

function findCluster(key: string, value: string, merge: Fields, { clusters }: SetContext): string {
  const name = clusters.list.find(({ argoName }) => normalizeName(argoName) === value)?.argoName ?? value;
  // An entry for a cluster that does not exist is harmless, so it needs no note.
  return clusters.resolve(key === "server" ? { server: value } : { name }, new Fields({}, merge.path)).name;
}

/** Combines parameter sets that differ only in plain values to one with `items`. Returns undefined if they do not. */
export function toItems(all: readonly Parameters[], context: SetContext): Parameters | undefined {
  const [first] = all;
  const { placeholders } = context;
  const shape = ({ clusters, where, layers, git }: Parameters) =>
    canonicalJson([clusters, where, Boolean(layers), Boolean(git)]);
  if (!first || all.length < 2 || all.length > 1000 || first.git || first.layers) return undefined;
  if (all.some((parameters) => parameters.pullRequests || shape(parameters) !== shape(first))) return undefined;
  const text = (parameters: Parameters, key: string) =>
    canonicalJson(placeholders.toTemplate(parameters.values.get(key) ?? null));
  const keys = [...new Set(all.flatMap(({ values }) => [...values.keys()]))]
    .filter((key) => all.some((parameters) => text(parameters, key) !== text(first, key)));
  const isPlain = (key: string) =>
    all.every(({ values }) =>
      ["string", "number", "boolean"].includes(typeof values.get(key)) && !hasGeneratedValue(values.get(key))
    );
  const plain = keys.filter(isPlain);
  const read = (key: string) => all.map(({ values }) => String(values.get(key)));
  const isName = (key: string) =>
    new Set(read(key).map(normalizeName)).size === all.length &&
    read(key).every((v) => /^[a-z0-9][\w-]{0,62}$/i.test(v));
  const nameKey = plain.includes("name") ? ["name"].find(isName) : plain.find(isName);
  if (!nameKey) return undefined;
  const values = new Map([...first.values].filter(([key]) => !keys.includes(key)));
  for (const key of plain) {
    const expression = selectKey("item", key === nameKey ? "name" : key);
    const nonZero = [false, 0].filter((zero) => all.some(({ values }) => typeof values.get(key) === typeof zero))
      .map((zero) => `${expression.cel} != '${zero}'`);
    values.set(key, placeholders.create({ ...expression, nonZero }));
  }
  const rejectOthers = (name: string): undefined => {
    if (keys.includes(name)) throw new NeedsExpansion(`the elements differ in the structure of ${name}`);
  };
  const items = all.map(({ values }, i) =>
    Object.fromEntries(
      plain.map((key) => key === nameKey ? ["name", read(key)[i]!] : [key, formatScalar(values.get(key)!)]),
    )
  );
  return { ...first, values, lookups: [rejectOthers, ...first.lookups ?? []], items };
}
