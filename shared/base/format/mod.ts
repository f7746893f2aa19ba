/** Formats counts, lists and names for messages. The web UI uses this module, so it imports no other. @module */
export { findCommitUrl } from "./commit_url.ts";
export { escapeControls } from "./escape_controls.ts";
export { findClosest } from "./find_closest.ts";
export { parseWarnings } from "./warning_header.ts";

/** Returns "1 object" or "2 objects". */
export function formatCount(count: number, noun: string): string {
  return `${count} ${count === 1 ? noun : `${noun.replace(/(?<=[^aeiou])y$/, "ie")}s`}`;
}

/**
 * Returns "a, b and 3 more".
 * @param total the size of the complete list, if `names` has only its first items
 */
export function formatNames(names: readonly string[], max = 5, total: number = names.length): string {
  const shown = names.slice(0, max);
  return shown.join(", ") + (total > shown.length ? ` and ${total - shown.length} more` : "");
}

/** Returns "a; b; and 3 more", for texts that can contain commas. */
export function formatList(texts: readonly string[], max = 3): string {
  return [...texts.slice(0, max), ...texts.length > max ? [`and ${texts.length - max} more`] : []].join("; ");
}

/** Returns "10,000". */
export function formatNumber(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ",");
}

/** Returns `Kind namespace/name`, with the group for custom kinds. */
export function formatObjectRef(
  { group, kind, namespace, name }: Record<"group" | "kind" | "namespace" | "name", string>,
): string {
  const isBuiltIn = !group || group.endsWith("k8s.io") || group === "apps" || group === "batch";
  return `${isBuiltIn ? kind : `${kind}.${group}`} ${namespace ? `${namespace}/` : ""}${name}`;
}

/** Omits the middle of a long message, because a nested error has its location first and its cause last. */
export function shortenMessage(text: string, max: number): string {
  if (text.length <= max) return text;
  const half = Math.floor((max - 3) / 2);
  return `${text.slice(0, half)} … ${text.slice(-half)}`.toWellFormed();
}

/** Shortens only commits. The digest of an image or a chart may be needed to fix a failure. */
export function shortenCommits(text: string): string {
  return text.replace(/\bsha1:([0-9a-f]{7})[0-9a-f]*/g, "$1");
}

/** Quotes an argument of a suggested command, unless every shell reads it literally. zsh expands a leading `=`. */
export function quoteForShell(text: string): string {
  return /^(?!=)[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Replaces the occurrences that are not part of a longer word. */
export function replaceWord(text: string, word: string | undefined, replacement: string): string {
  if (!word) return text;
  const isInsideWord = (index: number): boolean => /\w/.test(text.charAt(index - 1) + text.charAt(index + word.length));
  return text.replaceAll(word, (found, index: number) => isInsideWord(index) ? found : replacement);
}
