/**
 * The texts of a following root's entry point that are not in its repository. `convoy bootstrap` stores them in a Secret,
 * and leaves references in the root's spec. The conversion passes those on, and each Release resolves its own.
 * @module
 */

/** Starts a reference, which is also the key in the Secret. Its length is a multiple of 3, so its base64 is constant. */
export const ENTRY_VALUE_PREFIX = "convoy_private_";
export const ENTRY_VALUES_SUFFIX = "-entry-values";
/** The fields of `spec.render` in which references are resolved. Nothing else in a spec may contain one. */
export const ENTRY_VALUE_FIELD = /^(values|variables|patches|commonAnnotations|jsonnet|withoutParameters)$/;

/** Matches a reference, also after a parent's template has changed its case or encoded it. */
export const ENTRY_VALUE = new RegExp(
  `${ENTRY_VALUE_PREFIX}[0-9a-f]{12}|${ENTRY_VALUE_PREFIX.toUpperCase()}[0-9A-F]{12}|${
    btoa(ENTRY_VALUE_PREFIX)
  }[\\w+/]{16}`,
  "g",
);

export function getEntryValuesSecret(root: string): string {
  return root + ENTRY_VALUES_SUFFIX;
}
