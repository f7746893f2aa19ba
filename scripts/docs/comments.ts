/** Reads the entries of a table in the source, with their doc comments. It relies on the layout of `deno fmt`. @module */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../repository.ts";

/** Matches a key of an object literal, or a member of a union on its own line, after an optional doc comment. */
const ENTRY = /(?:^ {2}\/\*\*((?:(?!\*\/).)*)\*\/\n)?^ {2}(?:\| )?"?([\w.][\w./-]*)/gms;

export interface Entry {
  key: string;
  /** The doc comment on one line, or an empty string. */
  comment: string;
  /** Names the entry in errors. */
  location: string;
}

/** Returns the source text of a top-level constant or type. */
export function readDeclaration(file: string, name: string): string {
  const pattern = new RegExp(String.raw`^(export )?(const|type) ${name}\b.*?;\n(?!\n* )`, "ms");
  const declaration = readFileSync(join(ROOT, file), "utf8").match(pattern);
  if (!declaration) throw new Error(`${file}: cannot find ${name}, from which a table of the manual is generated`);
  return declaration[0];
}

export function readEntries(file: string, name: string): Entry[] {
  const matches = [...readDeclaration(file, name).matchAll(ENTRY)];
  if (matches.length === 0) throw new Error(`${file}: put each entry of ${name} on its own line, with a doc comment`);
  return matches.map(([, comment = "", key]) => ({
    key: key!,
    comment: comment.replace(/\s*\n *\*?\s*/g, " ").trim(),
    location: `${file}: ${key} in ${name}`,
  }));
}

/** Returns the text of an entry's comment, followed by that of each tag. Throws if one of them is missing. */
export function readCells({ comment, location }: Entry, tags: string[] = []): string[] {
  const [text, ...tagged] = ` ${comment}`.split(" @");
  const cells = [text, ...tags.map((tag) => tagged.find((part) => part.startsWith(`${tag} `))?.slice(tag.length))];
  if (cells.some((cell) => !cell?.trim())) {
    const parts = ["a description", ...tags.map((tag) => `@${tag}`)].join(", ");
    throw new Error(`${location} needs a doc comment for the manual, with: ${parts}`);
  }
  return cells.map((cell) => cell!.trim());
}
