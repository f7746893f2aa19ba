/** Extracts examples from the manual. @module */
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";

/** Reads a file by its path relative to the repository root. */
export function readPage(path: string): string {
  return Deno.readTextFileSync(join(ROOT, path));
}

export interface FencedBlock {
  language: string;
  /** The content, without the indentation of the fence. */
  text: string;
  /** The line of the opening fence, from 1. */
  line: number;
}

/** Returns all fenced code blocks in order. */
export function fencedBlocks(markdown: string): FencedBlock[] {
  return [...markdown.matchAll(/^( *)```([^\n]*)\n(.*?)^ *```$/gms)].map((
    { 1: indent, 2: language, 3: text, index },
  ) => ({
    language: language!,
    text: text!.replace(new RegExp(`^${indent}`, "gm"), ""),
    line: markdown.slice(0, index).split("\n").length,
  }));
}

/** Returns the contents of the fenced code blocks of one language. */
export function codeBlocks(markdown: string, language: string): string[] {
  return fencedBlocks(markdown).filter((block) => block.language === language).map((block) => block.text);
}

/** Returns the YAML blocks, and the manifests in here-documents of shell blocks. */
export function yamlExamples(markdown: string): string[] {
  const shell = codeBlocks(markdown, "sh").join("\n");
  return [...codeBlocks(markdown, "yaml"), ...shell.match(/(?<=<<'?EOF'?\n)apiVersion:.*?(?=^EOF$)/gms) ?? []];
}

/** Returns the section of a page whose heading of the second level starts with the text. */
export function readSection(page: string, title: string): string {
  const section = readPage(page).split(/^## /m).find((text) => text.startsWith(title));
  if (!section) throw new Error(`${page} has no section "${title}"`);
  return section;
}
