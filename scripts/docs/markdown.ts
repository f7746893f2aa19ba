/** Markdown formatting for generated pages. @module */
import { posix } from "node:path";

export function code(text: string): string {
  return `\`${text}\``;
}

export function codeBlock(language: string, text: string): string {
  return ["```" + language, text, "```"].join("\n");
}

/** Escapes characters that Markdown would interpret, except inside code spans. */
export function escapeText(text: string): string {
  return text.replace(/`[^`]*`|[<*]/g, (match) => match.length > 1 ? match : `\\${match}`);
}

/** Formats a table. Returns an empty string if there are no rows. */
export function table(header: string[], rows: string[][]): string {
  if (rows.length === 0) return "";
  const formatCell = (cell: string): string => escapeText(cell).replaceAll("|", "\\|").replaceAll("\n", " ");
  return [header, header.map(() => "---"), ...rows].map((row) => `| ${row.map(formatCell).join(" | ")} |`).join("\n");
}

/**
 * Returns the text of a page with each table between its two marker comments. Links in the tables start at the root of the
 * repository, and become relative to the page. Throws if a marker is missing.
 */
export function replaceTables(page: string, text: string, tables: Record<string, string>): string {
  for (const [name, content] of Object.entries(tables)) {
    const opening = `<!-- generated:${name} -->`;
    const closing = `<!-- /generated:${name} -->`;
    const start = text.indexOf(opening);
    const end = text.indexOf(closing, start);
    if (start < 0 || end < 0) throw new Error(`${page}: add the lines ${opening} and ${closing} for a generated table`);
    const linked = content.replace(/(?<=\]\()docs\/[\w/.-]+/g, (path) => posix.relative(posix.dirname(page), path));
    text = `${text.slice(0, start)}${opening}\n\n${linked}\n\n${text.slice(end)}`;
  }
  return text;
}
