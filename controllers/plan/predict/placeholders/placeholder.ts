/** The text that stands for Secret data in the objects of a plan. @module */

/** The result is valid as a DNS label, as a label value and as base64. */
export function formatPlaceholder(digest: string): string {
  return `placeholder${digest.slice(0, 13)}`;
}

/** Does not find a placeholder that a template has transformed, or one for a number. */
export function hasPlaceholder(text: string): boolean {
  return /placeholder[0-9a-f]{13}/i.test(text);
}
