/**
 * Reads the annotation that says which Secret holds a root Release's private values. entry_values.ts explains root
 * Releases, private values and the references that stand in for them.
 *
 * Normally the references replace the values in the root's spec. That is impossible if the root is itself applied from
 * a manifest that contains the values, because the next apply would restore them. The root then keeps the values and
 * gets this annotation, and the Releases that it generates still contain only references.
 * @module
 */
import * as z from "zod";
import { unlessThrown } from "../base/errors/mod.ts";
import { ENTRY_VALUES_SUFFIX, getEntryValuesSecret, hasEntryValue } from "./entry_values.ts";
import type { Release } from "./kinds/types.ts";

export const ENTRY_REFERENCES = "convoy.kumodo.io/entry-references";

const entryReferences = z.object({
  /** The digest of the Release's UID and `spec.render.convert.objects` when these were checked for private values. */
  digest: z.string(),
  /**
   * Hashed together with each private value to form the placeholder that replaces it. Plans show the placeholders, and
   * without a salt their readers could test a guessed value.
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
 * Lists the names of the Secrets with a root Release's private values. There are two if `spec.render.convert.objects`
 * has both references and plain values: the default Secret, and the one that the annotation names.
 */
export function listEntryValuesSecrets(root: Release): string[] {
  const hasReferences = hasEntryValue(root.spec.render.convert?.objects ?? null);
  return [hasReferences ? getEntryValuesSecret(root.metadata.name) : [], readEntryReferences(root)?.secret ?? []]
    .flat();
}
