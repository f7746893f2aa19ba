/** Describes the one edit with which a running parent leaves the stop of its children alone. No root converts it. @module */
import {
  ANNOTATION_POINTERS,
  DESTINATION_EXPRESSION,
  RESPECT,
  STOP_ANNOTATIONS,
  SYNC_POINTERS,
} from "../../../shared/convert/argocd/stop_fields.ts";
import { formatTitle } from "../../../shared/kube/client/mod.ts";
import {
  type Application,
  APPLICATIONS,
  findUnusedDestinationField,
  type IgnoreRule,
  SYNC_OPTIONS,
} from "./application.ts";
import { type Family, isSet, type Member } from "./family.ts";
import { describeSource } from "./parents.ts";

/** What to append to a list in the parent's spec. */
interface Addition {
  path: [string] | [string, string];
  existing: readonly unknown[];
  items: readonly (string | IgnoreRule)[];
}

/**
 * Returns the edit if the parent still needs it. The text is the same for all its children.
 * @param file where the followed repository defines the parent
 */
export function describeParentEdit(
  family: Family,
  parent: Member,
  child: Application,
  file: string | undefined,
): string | undefined {
  const additions = listAdditions(family, parent, child).filter(({ items }) => items.length > 0);
  if (additions.length === 0) return undefined;
  const title = formatTitle(parent);
  const purpose =
    `Make ${title} ignore the stop of a switched Application, that is, the fields that the switch changes on it. This edit changes no Release.`;
  const [owner] = family.listParents(parent);
  const place = file ?? (owner && (isSet(owner) ? "the cluster" : describeSource(owner)));
  if (!place) {
    return `${purpose} Run this command, and make the same edit in any tool that installs that object:\n${
      formatCommand(parent, additions)
    }`;
  }
  const subject = owner && isSet(owner) ? `the template of ${formatTitle(owner)}` : "it";
  const lines = additions.flatMap(({ path, items }) => [
    ...path.map((key, depth) => `${"  ".repeat(depth + 1)}${key}:`),
    ...items.map((item) => `${"  ".repeat(path.length + 1)}- ${formatItem(item)}`),
  ]);
  return `${purpose} Add these entries to ${subject} in ${place}, and wait until Argo CD has synced the change:\n` +
    ["spec:", ...lines].map((line) => `      ${line}`).join("\n");
}

function listAdditions(family: Family, parent: Member, child: Application): Addition[] {
  if (isSet(parent)) {
    const { ignoreApplicationDifferences: rules = [], preservedFields: { annotations = [] } = {} } = parent.spec;
    const items = STOP_ANNOTATIONS.filter((key) => !annotations.includes(key));
    return [
      { path: ["preservedFields", "annotations"], existing: annotations, items },
      {
        path: ["ignoreApplicationDifferences"],
        existing: rules,
        items: ignoresStop(rules, child, SYNC_POINTERS) ? [] : [createRule(family, parent, SYNC_POINTERS)],
      },
    ];
  }
  const { ignoreDifferences: rules = [], syncPolicy: { syncOptions = [] } = {} } = parent.spec;
  // A replacement also removes the annotations that the manifest lacks.
  const listPointers = (children: readonly Member[]): readonly string[] =>
    [syncOptions, children.map(({ metadata }) => metadata.annotations?.[SYNC_OPTIONS])].join().includes("Replace=true")
      ? [...SYNC_POINTERS, ...ANNOTATION_POINTERS]
      : SYNC_POINTERS;
  const { group, kind } = APPLICATIONS;
  const own = rules.filter((rule) => [group, "*"].includes(rule.group!) && [kind, "*"].includes(rule.kind!));
  return [
    {
      path: ["ignoreDifferences"],
      existing: rules,
      items: ignoresStop(own, child, listPointers([child]))
        ? []
        : [{ group, kind, ...createRule(family, parent, listPointers(family.listChildren(parent))) }],
    },
    {
      path: ["syncPolicy", "syncOptions"],
      existing: syncOptions,
      items: syncOptions.includes(RESPECT) ? [] : [RESPECT],
    },
  ];
}

function ignoresStop(rules: readonly IgnoreRule[], child: Application, pointers: readonly string[]): boolean {
  const { metadata } = child;
  const own = rules.filter(({ name, namespace }) =>
    (!name || name === metadata.name) && (!namespace || namespace === metadata.namespace)
  );
  const ignored = own.flatMap(({ jsonPointers = [] }) => jsonPointers);
  const covers = (path: string): boolean => ignored.some((other) => `${path}/`.startsWith(`${other}/`));
  return pointers.every(covers) && (covers(`/spec/destination/${findUnusedDestinationField(child)}`) ||
    own.some(({ jqPathExpressions }) => jqPathExpressions?.includes(DESTINATION_EXPRESSION)));
}

function createRule(family: Family, parent: Member, pointers: readonly string[]): IgnoreRule {
  const children = family.listChildren(parent).filter((child): child is Application => !isSet(child));
  const fields = [...new Set(children.map(findUnusedDestinationField))];
  return fields.length === 1
    ? { jsonPointers: [...pointers, `/spec/destination/${fields[0]}`] }
    : { jsonPointers: [...pointers], jqPathExpressions: [DESTINATION_EXPRESSION] };
}

function formatItem(item: string | IgnoreRule): string {
  if (typeof item === "string") return item === DESTINATION_EXPRESSION ? `'${item}'` : item;
  const entries = Object.entries(item)
    .map(([key, value]) => `${key}: ${Array.isArray(value) ? `[${value.map(formatItem).join(", ")}]` : value}`);
  return `{${entries.join(", ")}}`;
}

/** A merge patch replaces a list, so it repeats the existing entries. */
function formatCommand({ kind, metadata: { namespace, name } }: Member, additions: readonly Addition[]): string {
  const entries = additions.map(({ path: [key, inner], existing, items }) => {
    const list = [...existing, ...items];
    return [key, inner ? { [inner]: list } : list];
  });
  const patch = JSON.stringify({ spec: Object.fromEntries(entries) }).replaceAll("'", "'\\''");
  return `      kubectl -n ${namespace} patch ${kind.toLowerCase()}s.argoproj.io ${name} --type=merge -p '${patch}'`;
}
