/** Checks that commands can be pasted into an interactive zsh, the default shell of macOS, which has no comments. */
import assert from "node:assert/strict";
import { findFiles, isProductSource } from "../../scripts/repository.ts";
import { fencedBlocks, readPage } from "../support/docs/markdown.ts";

const PAGES = findFiles(/\.md$/).filter((page) => !page.startsWith("tests/inputs/"));
/** A variable can have the name of a program, and is then followed by a keyword. */
const COMMAND = String.raw`\b(?:convoy|kubectl|helm|git|deno|npx|npm|curl) (?!(?:of|in|as|instanceof) )[a-z-]`;

/** Returns the lines with a comment, a history expansion, a variable modifier, or a pattern that zsh rejects if no file matches. */
function findMisreadLines(script: string): string[] {
  const blank = (text: string): string => text.replace(/./g, "_");
  const quoted = /(?<=<<-?'?EOF'?.*\n)[^]*?^EOF$|\\.|'[^']*'|"(?:\\.|[^"\\])*"|\$[?#!*]/gm;
  // Double quotes do not protect `!` and variables.
  const expanded = script.replace(quoted, (text) => text.startsWith('"') ? text : blank(text)).split("\n");
  const unquoted = script.replace(quoted, blank).split("\n");
  return script.split("\n").filter((_, i) =>
    /![^\s="]|\$\w+(:[a-zA-Z]|\[)/.test(expanded[i]!) || /(^|\s)(#|=\w)|[*?]|\[\S*\]/.test(unquoted[i]!)
  );
}

Deno.test("the check finds what an interactive zsh misreads, and accepts it in quotes", () => {
  const misread = ["a  # b", "# b", "a -o jsonpath={.b[0]}", "a /b?c=d", "a *.b", "a -l !b", 'a "b!c"', 'a "$b:h"'];
  assert.deepEqual(findMisreadLines(misread.join("\n")), misread);
  const safe = ["a '# b[0]?!'", 'a "b*" c#d', "a || b=$?", "[ a != b ]", "a <<EOF > b\n# c: [d]\nEOF", 'a "${b}:h"'];
  assert.deepEqual(findMisreadLines(safe.join("\n")), []);
});

Deno.test("the commands in Markdown files, including the examples of --help, can be pasted", () => {
  const misread = PAGES.flatMap((page) => {
    const text = readPage(page);
    const blocks = fencedBlocks(text);
    const scripts = [
      ...blocks.filter(({ language }) => language === "sh").map(({ text }) => text),
      ...blocks.filter(({ language }) => language === "text")
        .flatMap(({ text }) => text.match(new RegExp(`(?<=^ +(\\w+: )?)${COMMAND}.*`, "gm")) ?? []),
      ...text.match(new RegExp(`(?<=\`)${COMMAND}[^\`\n]*(?=\`)`, "g")) ?? [],
    ];
    return scripts.flatMap(findMisreadLines).map((line) => `${page}: ${line}`);
  });
  assert.deepEqual(misread, [], "quote the argument, or move the comment into the text");
});

Deno.test("the commands in messages, the web UI and the chart's notes can be pasted", () => {
  const sources = findFiles(/\.tsx?$/).filter((file) => isProductSource(file) && !file.includes("/gen/"));
  const misread = [...sources, "deploy/chart/templates/NOTES.txt"].flatMap((file) => {
    // This omits comments and regular expressions.
    const text = readPage(file).replace(/^\s*(\/?\*|\/\/).*|[([]\/.*/gm, "").replaceAll(
      "{{ $kubectl }}",
      "kubectl -n a",
    )
      .replace(/\$\{[^{}]*\}|\{\{.*?\}\}/g, "value");
    // A command ends with its string or its element, or where a nested expression starts.
    const commands = text.match(new RegExp(`${COMMAND}(?:'[^'\n]*'|(?!\\$\\{)[^"\`<\n])*`, "g")) ?? [];
    return commands.flatMap(findMisreadLines).map((line) => `${file}: ${line}`);
  });
  assert.deepEqual(misread, []);
});
