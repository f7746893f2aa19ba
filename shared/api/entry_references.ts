/**
 * Reads the annotation that names the Secret with a root Release's private values. A *root Release* converts an Argo CD
 * or Flux repository to Releases. A *private value*, such as a Helm parameter, is one that the repository does not
 * contain.
 *
 * Normally, `convoy bootstrap` replaces these values in the root's spec with placeholders (see entry_values.ts). That
 * does not work if the root is applied from a manifest that contains the values, because the next apply would restore
 * them. Such a root keeps the values and gets this annotation. The Releases that it generates contain only
 * placeholders.
 * @module
 */
import * as z from "zod";
import { unlessThrown } from "../base/errors/mod.ts";
import { ENTRY_VALUES_SUFFIX, getEntryValuesSecret, hasEntryValue } from "./entry_values.ts";
import type { Release } from "./kinds/types.ts";

export const ENTRY_REFERENCES = "convoy.kumodo.io/entry-references";

const entryReferences = z.object({
  /**
   * The digest of the Release's UID and `spec.render.convert.objects`, from when Convoy last searched these objects for
   * private values.
   */
  digest: z.string(),
  /**
   * The placeholder for a private value is a hash of this salt and the value. Plans show the placeholders, so without a
   * salt, a reader of a plan could confirm a guessed value.
   */
  salt: z.string(),
  /**
   * The name of the Secret with the private values. Each set of values gets a new Secret, because the controller has no
   * permission to update Secrets.
   */
  secret: z.string().endsWith(ENTRY_VALUES_SUFFIX),
  /** The keys of that Secret. */
  keys: z.array(z.string()),
  computed: z.array(z.object({ field: z.string(), digest: z.string() })).optional(),
});

export type EntryReferences = z.infer<typeof entryReferences>;

export function readEntryReferences({ metadata, spec }: Release): EntryReferences | undefined {
  const text = metadata.annotations?.[ENTRY_REFERENCES];
  if (!text || !spec.render.convert) return undefined;
  return entryReferences.safeParse(unlessThrown(SyntaxError, () => JSON.parse(text))).data;
}

/**
 * Lists the names of the Secrets with a root Release's private values. There are at most two:
 * - `ROOT-entry-values`, if `spec.render.convert.objects` contains placeholders for private values.
 * - The Secret that the annotation `convoy.kumodo.io/entry-references` names.
 */
export function listEntryValuesSecrets(root: Release): string[] {
  const hasReferences = hasEntryValue(root.spec.render.convert?.objects ?? null);
  return [hasReferences ? getEntryValuesSecret(root.metadata.name) : [], readEntryReferences(root)?.secret ?? []]
    .flat();
}
