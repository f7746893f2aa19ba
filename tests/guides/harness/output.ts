/** Compares the output that a page shows with the actual output. @module */

function normalize(text: string): string {
  return text
    .replace(/\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?Z?/g, "<time>")
    .replace(/\b[0-9a-f]{7,}\b/g, "<hash>")
    .replace(/\b(\d+(\.\d+)?(ms|[smhd]))+\b/g, "<age>")
    .replace(/\s+/g, " ");
}

/** Whether `output` contains `shown`, in which `…` matches anything. Ignores spacing, hashes, times and ages. */
export function containsOutput(output: string, shown: string): boolean {
  const actual = normalize(output);
  let position = 0;
  for (const part of normalize(shown).split("…").map((text) => text.trim())) {
    const found = actual.indexOf(part, position);
    if (found < 0) return false;
    position = found + part.length;
  }
  return true;
}
