/** An element of a pattern: a wildcard, or a predicate for one character. */
type Step = "*" | ((char: string) => boolean);

/**
 * Returns the length of the shortest or longest non-empty prefix that matches the pattern. Returns 0 if there is no
 * match or the pattern is invalid. Runs in O(text length × pattern length).
 * @param text the input, split into code points
 */
export function matchPrefix(text: readonly string[], pattern: string, mode: "shortest" | "longest"): number {
  const steps = parse([...pattern]);
  if (!steps) return 0;
  // Track every pattern position that can match next. A `*` can also match nothing.
  let active = new Uint8Array(steps.length + 1);
  let last = 0;
  const reach = (set: Uint8Array, at: number) => {
    set[at] = 1;
    while (steps[at] === "*") set[++at] = 1;
  };
  reach(active, 0);
  for (let i = 0; i < text.length; i++) {
    const next = new Uint8Array(steps.length + 1);
    let alive = false;
    for (let at = 0; at < steps.length; at++) {
      if (!active[at]) continue;
      const step = steps[at]!;
      if (step === "*") reach(next, at);
      else if (step(text[i]!)) reach(next, at + 1);
      else continue;
      alive = true;
    }
    if (next[steps.length]) {
      last = i + 1;
      if (mode === "shortest") return last;
    }
    if (!alive) break;
    active = next;
  }
  return last;
}

/** Parses a pattern. Returns undefined if it is invalid. */
function parse(pattern: readonly string[]): Step[] | undefined {
  const steps: Step[] = [];
  let at = 0;
  const character = () => {
    if (pattern[at] === "-" || pattern[at] === "]") return undefined;
    if (pattern[at] === "\\") at++;
    return pattern[at++];
  };
  while (at < pattern.length) {
    const char = pattern[at++]!;
    if (char === "*") {
      if (steps.at(-1) !== "*") steps.push("*");
    } else if (char === "?") steps.push(() => true);
    else if (char === "[") {
      const isNegated = pattern[at] === "^";
      if (isNegated) at++;
      const ranges: [number, number][] = [];
      while (pattern[at] !== "]" || ranges.length === 0) {
        const low = character();
        let high = low;
        if (pattern[at] === "-") {
          at++;
          high = character();
        }
        if (low === undefined || high === undefined || at >= pattern.length) return undefined;
        ranges.push([low.codePointAt(0)!, high.codePointAt(0)!]);
      }
      at++;
      steps.push((c) =>
        ranges.some(([low, high]) => low <= c.codePointAt(0)! && c.codePointAt(0)! <= high) !== isNegated
      );
    } else {
      const literal = char === "\\" ? pattern[at++] : char;
      if (literal === undefined) return undefined;
      steps.push((c) => c === literal);
    }
  }
  return steps;
}
