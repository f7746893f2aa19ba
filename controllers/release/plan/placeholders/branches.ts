/**
 * Looks for templates whose result depends on the content of a replaced value. Rendering the change with the real value
 * would answer that exactly, but would let its author test guesses.
 * @module
 */

/** The functions that compare or parse their argument. A test for emptiness has the same result with a placeholder. */
const INSPECTS =
  /(?<![\w.$"-])(eq|ne|lt|le|gt|ge|contains|has|hasPrefix|hasSuffix|deepEqual|semverCompare|until\w*|split\w*|(must)?([rR]egex(Match|Find|Split)|[fF]rom(Json|Yaml|Toml))\w*)(?![\w"-])/;
/** A variable, the last field of a path, a quoted key, or the dot itself. */
const OPERAND = /\$\w+(?![\w.])|(?<=\.)\w+(?![\w.])|(?<=")[\w.-]+(?=")|(?<!\S)\.(?!\S)/g;
const TESTS_EMPTINESS = /\b(eq|ne) (\S+ ""|"" \S+)[\s-]*$/;

/** Returns one of the keys whose value a template inspects, directly or through variables. */
export function findInspectedKey(sources: Iterable<string>, keys: ReadonlySet<string>): string | undefined {
  for (const text of sources) {
    const variables = new Map<string, string>();
    for (const part of text.split("{{").slice(1)) {
      const action = part.split("}}", 1)[0]!.replace(/^-?\s*/, "");
      if (action.startsWith("/*")) continue;
      if (action.startsWith("define ")) variables.clear();
      const { key, isInspected } = traceAction(
        action,
        (operand) => variables.get(operand) ?? (keys.has(operand) ? operand : undefined),
      );
      if (isInspected) return key;
      const isScope = /^(with|range) /.test(action);
      if (isScope) variables.delete(".");
      const assigned = /(\$\w+)\s*:?=/.exec(action)?.[1] ?? (isScope ? "." : undefined);
      if (assigned && key) variables.set(assigned, key);
    }
  }
  return undefined;
}

/** Finds the key from which an action's result comes. A function sees only what is within its own parentheses. */
function traceAction(
  action: string,
  findKey: (operand: string) => string | undefined,
): { key?: string; isInspected?: true } {
  const groups: { text: string; key?: string }[] = [{ text: "" }];
  for (const token of `(${action})`.split(/([()])/)) {
    if (token === "(") groups.push({ text: "" });
    else if (token !== ")" || groups.length === 1) groups.at(-1)!.text += token;
    else {
      const { text, key = text.match(OPERAND)?.map(findKey).find(Boolean) } = groups.pop()!;
      if (!key) continue;
      if (INSPECTS.test(text) && !TESTS_EMPTINESS.test(text)) return { key, isInspected: true };
      groups.at(-1)!.key = key;
    }
  }
  return groups[0]!;
}
