/** Lists the imports of Jsonnet code. The language allows only a string literal as the path, so the list is exact. @module */

/** The start of a comment, a text block, a string or a word. */
const TOKEN = /\/\/|#|\/\*|\|\|\||@?["']|\w+/g;
const KEYWORDS: readonly string[] = ["import", "importstr", "importbin"];
const ESCAPES: Readonly<Record<string, string>> = { b: "\b", f: "\f", n: "\n", r: "\r", t: "\t" };

/** Yields each `import`, `importstr` and `importbin`. Invalid code is left to the engine to report. */
export function* listImports(code: string): Generator<{ keyword: string; name: string }> {
  const tokens = new RegExp(TOKEN);
  let word = "";
  for (let match = tokens.exec(code); match; match = tokens.exec(code)) {
    const [token] = match;
    const start = tokens.lastIndex;
    if (token === "//" || token === "#") tokens.lastIndex = findEnd(code, "\n", start);
    else if (token === "/*") tokens.lastIndex = findEnd(code, "*/", start);
    else if (token === "|||") tokens.lastIndex = findBlockEnd(code, start);
    else if (/["']/.test(token)) {
      const end = findClosingQuote(code, token, start);
      if (KEYWORDS.includes(word)) yield { keyword: word, name: unescape(code.slice(start, end), token) };
      tokens.lastIndex = end + 1;
      word = "";
    } else word = token;
  }
}

function findEnd(code: string, terminator: string, from: number): number {
  const at = code.indexOf(terminator, from);
  return at < 0 ? code.length : at + terminator.length;
}

/** A text block ends at the first line that is not empty and lacks the indentation of its first line. */
function findBlockEnd(code: string, from: number): number {
  let indent: string | undefined;
  for (let at = findEnd(code, "\n", from); at < code.length; at = findEnd(code, "\n", at)) {
    if (code[at] === "\n") continue;
    indent ??= /^[ \t]*/.exec(code.slice(at, findEnd(code, "\n", at)))![0];
    if (!indent || !code.startsWith(indent, at)) return findEnd(code, "|||", at);
  }
  return code.length;
}

function findClosingQuote(code: string, opening: string, from: number): number {
  const quote = opening.at(-1);
  const isVerbatim = opening.startsWith("@");
  let at = from;
  for (; at < code.length; at++) {
    if (isVerbatim ? code[at] === quote && code[at + 1] === quote : code[at] === "\\") at++;
    else if (code[at] === quote) break;
  }
  return at;
}

function unescape(text: string, opening: string): string {
  if (opening.startsWith("@")) return text.replaceAll(opening[1]!.repeat(2), opening[1]!);
  return text.replace(
    /\\(?:u([0-9a-fA-F]{4})|(.))/g,
    (_, hex: string | undefined, char: string) => hex ? String.fromCharCode(parseInt(hex, 16)) : ESCAPES[char] ?? char,
  );
}
