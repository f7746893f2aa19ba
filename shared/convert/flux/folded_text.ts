/** Finds the texts into which Flux's YAML library inserts a blank line. @module */
import { stringifyJson } from "../../base/json/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { posix } from "node:path";
import type { BuiltFolder, Checkout } from "../checkout.ts";
import { getNamespacedName } from "../objects.ts";
import type { Substituted } from "./variables.ts";

const MAX_LINES = 100;

/**
 * Adds a note to each object with a folded text (`>`) in which an indented line follows another. When Kustomize writes
 * such a text as YAML, it doubles that line break. An imported Release keeps the text as it is.
 */
export async function noteFoldedText(
  { objects, files = new Set() }: BuiltFolder,
  checkout: Checkout,
): Promise<Substituted[]> {
  const lines = new Set<string>();
  for (const path of files) {
    const data = await checkout.file(posix.relative(checkout.root, path))?.read();
    for (const line of listIndentedLines((data && tryDecodeText(data)) ?? "")) lines.add(line);
  }
  const needles = [...lines].slice(0, MAX_LINES).map((line) => JSON.stringify(`\n${line}`).slice(1, -1));
  return objects.map((input) => {
    const text = needles.length > 0 ? stringifyJson(input.object) : "";
    if (!needles.some((needle) => text.includes(needle))) return input;
    const subject = `${input.object.kind} ${getNamespacedName(input.object).name}`;
    const note =
      `Flux adds a blank line before the indented lines of a folded text (>) in ${subject}, and Convoy does not: write it with |`;
    return { ...input, notes: [note] };
  });
}

/** Yields the first indented line of each folded text, without the indentation of the text. */
function* listIndentedLines(text: string): Generator<string> {
  if (!/ >[-+]?\r?$/m.test(text)) return;
  /** The open block of text. */
  let block: { isFolded: boolean; outer: number; depth?: number } | undefined;
  for (const line of text.split(/\r?\n/).filter((line) => line.trim() !== "")) {
    const depth = line.search(/\S/);
    if (block && depth > block.outer && depth >= (block.depth ??= depth)) {
      if (!block.isFolded || depth === block.depth) continue;
      block.isFolded = false;
      yield line.slice(block.depth);
    } else {
      const style = /[:-] ([>|])[-+]?$/.exec(line)?.[1];
      block = style ? { isFolded: style === ">", outer: depth } : undefined;
    }
  }
}
