/** Converts Argo CD's `ignoreDifferences` to the rules of `spec.drift.ignore`. @module */
import type { JsonObject } from "../../../base/json/mod.ts";
import type { Fields } from "../../fields.ts";
import { compact } from "../values.ts";

/** Converts one entry. Returns no rule if nothing in it can be carried over. */
export function convertIgnoreRule(entry: Fields): JsonObject[] {
  // An omitted group is the core group in Argo CD, and any group in Convoy.
  const group = entry.string("group") ?? "";
  const kind = entry.string("kind");
  const paths = entry.strings("jsonPointers").filter((pointer) => {
    if (!pointer.startsWith("/")) {
      entry.note("jsonPointers", `omitted ${pointer}, which has no effect without a leading /`, "Minor");
    }
    return pointer.startsWith("/");
  });
  for (const expression of entry.items("jqPathExpressions")) {
    const path = convertJqPath(expression.string() ?? "");
    if (path) paths.push(path);
    else expression.drop("", "only paths and select(.KEY == VALUE) are converted: add a rule to spec.drift.ignore");
  }
  const fieldManagers = entry.strings("managedFieldsManagers");
  const rule = compact({ group, kind, namespace: entry.string("namespace"), name: entry.string("name") });
  if (!kind || [group, kind].some((text) => text !== "*" && /[*?[{]/.test(text))) {
    entry.report(entry.path, "a rule needs an exact group and kind, or *: add one to spec.drift.ignore");
    return [];
  }
  return paths.length + fieldManagers.length > 0 ? [{ ...rule, ...compact({ paths, fieldManagers }) }] : [];
}

const STRING = String.raw`"[^"\\]*"`;
const STEP = new RegExp(
  String.raw`\s*(?:\|\s*)?(?:\.(?<key>[A-Za-z_]\w*)|\.(?<quoted>${STRING})|\.?\[(?<index>${STRING}|\d*)\]|` +
    String.raw`select\(\s*\.(?<field>\w+)\s*==\s*(?<value>${STRING}|\d+)\s*\))\??`,
  "gy",
);

/** Converts a jq expression such as `.spec.containers[] | select(.name == "web") | .image`, if it is that simple. */
function convertJqPath(expression: string): string | undefined {
  const text = expression.trim();
  let path = "";
  let end = 0;
  for (const match of text.matchAll(STEP)) {
    const { key, quoted, index, field, value } = match.groups!;
    end += match[0].length;
    if (field === undefined) {
      const name = (key ?? quoted ?? (index || "*")).replace(/^"|"$/g, "");
      path += `/${name.replaceAll("~", "~0").replaceAll("/", "~1")}`;
    } else if (path.endsWith("/*")) path = `${path.slice(0, -2)}[${field}=${value}]`;
    else return undefined;
  }
  return path && end === text.length ? path : undefined;
}
