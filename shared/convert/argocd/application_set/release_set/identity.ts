/** Derives what identifies a set's Releases from the name of its Applications, which identifies them in Argo CD. @module */
import type { Draft } from "./draft.ts";
import { lookUp } from "./parameters.ts";
import type { Placeholders } from "../../placeholders.ts";

interface Identity {
  /** The value of `spec.items.name`, or undefined for the default. */
  itemName: string | undefined;
  /** Why a change that keeps an Application can replace its Release. */
  problem?: string;
}

export function findIdentity(draft: Draft, drafts: readonly Draft[], placeholders: Placeholders): Identity {
  const identity = findItemIdentity(draft, placeholders);
  const isShared = drafts.some((other) =>
    other !== draft && other.title === draft.title && other.suffix === draft.suffix
  );
  return isShared ? { ...identity, problem: "several ReleaseSets share the generated names" } : identity;
}

/** Whether the Application's name changes with its cluster. */
export function namesCluster({ name }: Draft, placeholders: Placeholders): boolean {
  return placeholders.toCel(name).includes("cluster.name");
}

function findItemIdentity({ name, parameters, variables }: Draft, placeholders: Placeholders): Identity {
  const { git, items, layers = [] } = parameters;
  if (!git && !items) return { itemName: undefined };
  const reads = (text: string, variable: string): boolean =>
    new RegExp(`(?<![.\\w])(${variable})\\b`).test(placeholders.toCel(text).replace(/'(\\.|[^'\\])*'/g, ""));
  const variablesReadItem = [...variables].some((key) =>
    [lookUp(parameters, key), ...layers.map(({ values }) => values.get(key))].some((v) => reads(String(v), "item"))
  );
  let isMixed = false;
  // A Release is identified by its cluster too, so the cluster's part of the name is not needed.
  const text = placeholders.replace(name, (_, placeholder) => {
    if (!reads(placeholder, "cluster|vars")) return placeholder;
    isMixed ||= reads(placeholder, "item") || (variablesReadItem && reads(placeholder, "vars"));
    return "";
  });
  const varying = placeholders.trimText(text);
  if (isMixed) return { itemName: git?.name, problem: "one expression in it reads both the cluster and the item" };
  if (!varying) {
    const patterns = git?.patterns.directories ?? git?.patterns.files ?? [];
    if (patterns.length === 1 && !/[*?[]/.test(patterns[0]!)) return { itemName: undefined };
    return { itemName: git?.name, problem: "it does not depend on the directory, file or list element" };
  }
  const itemName = placeholders.toTemplate(varying) as string;
  return { itemName: itemName === "${{ item.name }}" ? undefined : itemName };
}
