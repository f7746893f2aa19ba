/** Matches a user's input against source revisions such as `main@sha1:HEX` and `1.2.0@sha256:HEX`. @module */
import { removeImageName } from "./images.ts";

/** Git's default abbreviation. A shorter prefix could match the previous commit by chance. */
export const MIN_HASH_LENGTH = 7;

/** Whether `revision` is the full revision, hash, hash prefix or version given as `expected`. */
export function matchesRevision(revision: string | undefined, expected: string): boolean {
  if (revision === expected) return true;
  const [, name, algorithm, hash] = /^(?:(.*)@)?(sha\d+):([0-9a-f]+)$/.exec(removeImageName(revision ?? "")) ?? [];
  if (!hash) return false;
  // A ReleaseSet's Releases report a commit without its branch.
  const prefix = expected.toLowerCase().replace(new RegExp(`^(.*@)?${algorithm}:`), "");
  if (prefix.length >= MIN_HASH_LENGTH && hash.startsWith(prefix)) return true;
  return name !== undefined && withoutV(name) === withoutV(expected);
}

/** Abbreviates each hash in the text as far as {@link matchesRevision} accepts it. */
export function shortenRevisions(text: string): string {
  return text.replace(/(?<=\bsha\d+:)[0-9a-f]+/g, (hash) => hash.slice(0, MIN_HASH_LENGTH));
}

/** Returns the hash at the end of a revision, which for a Git source is the commit. */
export function parseCommit(revision: string | undefined): string | undefined {
  return /(?:^|@)sha(?:1|256):([0-9a-f]+)$/.exec(removeImageName(revision ?? ""))?.[1];
}

/** Whether the text names a revision by its hash. */
export function isHash(text: string): boolean {
  return new RegExp(`^((.*@)?sha\\d+:)?[0-9a-f]{${MIN_HASH_LENGTH},}$`, "i").test(text);
}

/** Whether the text is the full name of a Render. */
export function isRenderName(text: string): boolean {
  return /^sha256-[0-9a-f]+$/.test(text);
}

function withoutV(version: string): string {
  return version.replace(/^v(?=\d)/, "");
}
