/** Matches the text of a search box, which has words and label selectors. @module */

export type Labels = Readonly<Record<string, string>> | undefined;

/** `KEY in (A,B)`, `KEY notin (A,B)`, `KEY=VALUE`, `KEY==VALUE`, `KEY!=VALUE` or `!KEY`. */
const REQUIREMENT = /(?<=^|[\s,])(?:([\w./-]+)(?:\s+(not)?in\s*\(([^)]*)\)|(!)?==?([\w.-]*))|!([\w./-]+)),?/g;

/**
 * Returns a function that tests an item against the query. The item's text must contain every word, ignoring case, and
 * its labels must match every selector.
 */
export function createMatcher(query: string): (text: string, labels?: Labels) => boolean {
  const tests = [...query.matchAll(REQUIREMENT)].map(([, key = "", not, list, bang, value = "", absent]) => {
    const values = list?.split(",").map((one) => one.trim()) ?? [value];
    return absent
      ? (labels: Labels): boolean => labels?.[absent] === undefined
      : (labels: Labels): boolean => values.includes(labels?.[key]!) !== Boolean(not ?? bang);
  });
  const words = query.replace(REQUIREMENT, " ").toLowerCase().split(/\s+/).filter(Boolean);
  return (text, labels) => {
    const lower = words.length > 0 ? text.toLowerCase() : "";
    return words.every((word) => lower.includes(word)) && tests.every((test) => test(labels));
  };
}
