/** Finds the texts into which Flux's YAML library inserts a blank line. @module */
import { stringifyJson } from "../../base/json/mod.ts";
import { tryDecodeText } from "../../base/text/mod.ts";
import { posix } from "node:path";
import { KUSTOMIZATION_NAMES, listFolded } from "../../render/pipeline/mod.ts";
import type { BuiltFolder, Checkout } from "../checkout.ts";
import { getNamespacedName } from "../objects.ts";
import type { Substituted } from "./variables.ts";

const MAX_TEXTS = 100;

/**
 * Adds a warning to the `notes` of each object that has a folded YAML scalar (`>`) with indented lines. Flux adds a
 * blank line before those lines, but a Release from `convoy import` does not. The value on the cluster therefore
 * changes when Convoy takes over.
 */
export async function noteFoldedText(
  { objects, files = new Set() }: BuiltFolder,
  checkout: Checkout,
): Promise<Substituted[]> {
  const texts = new Set<string>();
  for (const path of files) {
    const data = await checkout.file(posix.relative(checkout.root, path))?.read();
    const isKustomization = KUSTOMIZATION_NAMES.includes(posix.basename(path));
    for (const text of listFolded((data && tryDecodeText(data)) ?? "", isKustomization)) texts.add(text);
  }
  const needles = [...texts].slice(0, MAX_TEXTS).map((text) => JSON.stringify(text).slice(1, -1));
  return objects.map((input) => {
    const text = needles.length > 0 ? stringifyJson(input.object) : "";
    if (!needles.some((needle) => text.includes(needle))) return input;
    const subject = `${input.object.kind} ${getNamespacedName(input.object).name}`;
    const note =
      `Flux adds a blank line before the indented lines of a folded text (>) in ${subject}, and Convoy does not: write it with |`;
    return { ...input, notes: [note] };
  });
}
