/** Describes how the result of a template expression relates to the replaced values. @module */

/** An empty object stands for a result that does not depend on them. */
export interface Flow {
  /** The key of a replaced value from which the result may be computed. */
  key?: string | undefined;
  /** The key of a replaced value that this part of the values or of a lookup may contain. */
  holds?: string | undefined;
  /** Whether the result is parsed from a text, so that its structure depends on `key` too. */
  isParsed?: boolean | undefined;
  /** The entries of a dictionary that a template builds. `*` stands for any name. */
  fields?: [name: string, flow: Flow][];
  /** Whether the result may be such a dictionary. */
  isBuilt?: boolean | undefined;
  literal?: string;
  /** Whether the result is a computed path of a file. */
  isPath?: boolean;
}

/** Fields are matched by name, because subcharts and globals see the same value at other paths. */
export interface ReplacedNames {
  keys: Set<string>;
  /** The fields that lead to a replaced value, each with that value's key. */
  parents: Map<string, string>;
}

export function findKey({ key, holds, fields = [] }: Flow): string | undefined {
  return key ?? holds ?? fields.values().map(([, flow]) => findKey(flow)).find(Boolean);
}

/** Returns a result that may be any of the given ones. */
export function join(...flows: Flow[]): Flow {
  const fields = Map.groupBy(flows.flatMap(({ fields = [] }) => fields), ([name]) => name);
  return {
    key: flows.find(({ key }) => key)?.key,
    holds: flows.find(({ holds }) => holds)?.holds,
    isParsed: flows.some(({ isParsed }) => isParsed),
    isBuilt: flows.some(({ isBuilt }) => isBuilt),
    fields: [...fields].map(([name, entries]) => [name, join(...entries.map(([, flow]) => flow))]),
  };
}

/** @param name unset for an index, or for a name that is computed */
export function select(names: ReplacedNames, { key, holds, isParsed, fields = [] }: Flow, name?: string): Flow {
  const found = fields.filter(([field]) => field === "*" || field === (name ?? field)).map(([, flow]) => flow);
  if (name === undefined) return join({ key: key ?? holds, holds, isParsed }, ...found);
  if (isParsed) found.push({ key, isParsed });
  if (holds) found.push({ key: names.keys.has(name) ? name : undefined, holds: names.parents.get(name) });
  return found.length === 1 ? found[0]! : join(...found);
}
