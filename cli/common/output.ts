/** Output formats and error types shared by all commands. @module */
import { stringifyJson } from "../../shared/base/json/mod.ts";
import { escapeControls } from "../../shared/base/format/mod.ts";
import { toYaml } from "../../shared/base/yaml/mod.ts";

export const FORMATS = ["table", "wide", "json", "yaml", "name"] as const;
export type Format = typeof FORMATS[number];

/** An invalid command line. It is printed without a stack trace and results in exit code 2. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** Exits a command with a specific code, for commands where 1 is a result and not a failure. Any `cause` is printed. */
export class ExitCodeError extends Error {
  override readonly name = "ExitCodeError";
  constructor(readonly code: 1 | 2 | 3, cause?: unknown) {
    super(`exit code ${code}`, { cause });
  }
}

/** Validates the value of `--output`. @throws UsageError */
export function parseFormat<T extends Format = Format>(
  value: string,
  allowed: readonly T[] = FORMATS as readonly Format[] as readonly T[],
): T {
  const found = allowed.find((f) => f === value);
  if (!found) throw new UsageError(`Cannot print as "${value}": -o takes ${allowed.join(", ")}`);
  return found;
}

/** The fields of a meta.k8s.io/v1 Table that the CLI prints. */
export interface Table {
  columnDefinitions: { name: string; priority?: number }[];
  rows: { cells: unknown[]; object?: { metadata?: { name: string; namespace?: string } } }[];
}

/** Formats a Table like kubectl, with uppercase headers and three spaces between columns. */
export function formatTable(
  table: Table,
  options: { wide?: boolean; namespaces?: boolean; head?: boolean } = {},
): string {
  const visible = table.columnDefinitions.map((c, i) => ({ ...c, i })).filter((c) => options.wide || !c.priority);
  const head = [...(options.namespaces ? ["NAMESPACE"] : []), ...visible.map((c) => c.name.toUpperCase())];
  const rows = table.rows.map((row) => [
    ...(options.namespaces ? [row.object?.metadata?.namespace ?? ""] : []),
    ...visible.map((c) => formatCell(row.cells[c.i])),
  ]);
  return formatRows(options.head === false ? rows : [head, ...rows]);
}

/** Aligns rows into columns, without trailing whitespace. Each row stays on one line. */
export function formatRows(cells: readonly (readonly string[])[]): string {
  const rows = cells.map((row) => row.map((text) => escapeControls(text.replace(/[\t\n\r]+/g, " "))));
  const widths: number[] = [];
  for (const row of rows) row.forEach((text, i) => widths[i] = Math.max(widths[i] ?? 0, text.length));
  return rows.map((row) =>
    row.map((text, i) => i === row.length - 1 ? text : text.padEnd(widths[i]! + 3)).join("").trimEnd()
  )
    .join("\n");
}

/** Breaks text between words so that lines fit the width. A longer word stays intact. */
export function wrapText(text: string, firstIndent = "", indent = firstIndent, width = 80): string {
  const [first, ...words] = escapeControls(text).trim().split(/\s+/);
  const lines = [firstIndent + first];
  for (const word of words) {
    if (lines.at(-1)!.length + word.length < width) lines[lines.length - 1] += ` ${word}`;
    else lines.push(indent + word);
  }
  return lines.join("\n");
}

function formatCell(value: unknown): string {
  return value === null || value === undefined || value === "" ? "<none>" : String(value);
}

/** Serializes an object or list as JSON or YAML. Like kubectl, it omits managedFields by default. */
export function serialize(value: unknown, format: "json" | "yaml", options: { managedFields?: boolean } = {}): string {
  const visible = options.managedFields ? value : withoutManagedFields(value);
  return format === "json" ? stringifyJson(visible, 4) : formatYaml(visible);
}

/** Serializes objects as a JSON List or as YAML documents. */
export function serializeManifests(items: readonly unknown[], format: "json" | "yaml"): string {
  if (format === "json") return stringifyJson({ apiVersion: "v1", kind: "List", metadata: {}, items }, 2);
  return items.map(formatYaml).join("\n---\n");
}

/** Omits only the last line break. Any others belong to a string. */
function formatYaml(value: unknown): string {
  return toYaml(value).slice(0, -1);
}

function withoutManagedFields(value: unknown): unknown {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  const object = value as { items?: unknown[]; metadata?: Record<string, unknown> };
  if (Array.isArray(object.items)) return { ...object, items: object.items.map(withoutManagedFields) };
  if (!object.metadata) return value;
  const { managedFields: _, ...metadata } = object.metadata;
  return { ...object, metadata };
}
