/**
 * Reads the annotation that says which Secret holds the private values of a following root's entry point (see
 * entry_values.ts). The annotation is needed if the root's manifest contains the values: the spec cannot hold
 * references then, because the next apply would restore the values. The conversion still treats them as references.
 * @module
 */
import * as z from "zod";
import { unlessThrown } from "../base/errors/mod.ts";
import { ENTRY_VALUES_SUFFIX, getEntryValuesSecret, hasEntryValue } from "./entry_values.ts";
import type { Release } from "./kinds/types.ts";

export const ENTRY_REFERENCES = "convoy.kumodo.io/entry-references";

const entryReferences = z.object({
  /** The digest of the root's UID and `convert.objects` at the time when they were checked for private values. */
  digest: z.string(),
  /**
   * Hashed together with each value to form its reference, so that the reader of a plan cannot test a guessed value.
   */
  salt: z.string(),
  /** The name of the Secret. Each set of values gets a new one, because the controller may not update Secrets. */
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

/** Lists the Secrets with the values of a root's entry point. A manifest can have both references and values. */
export function listEntryValuesSecrets(root: Release): string[] {
  const hasReferences = hasEntryValue(root.spec.render.convert?.objects ?? null);
  return [hasReferences ? getEntryValuesSecret(root.metadata.name) : [], readEntryReferences(root)?.secret ?? []]
    .flat();
}
