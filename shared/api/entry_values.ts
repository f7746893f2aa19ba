/**
 * Defines the references that stand in for private values in a following root's entry point. A value is private if the
 * repository does not contain it. `convoy bootstrap` stores such values in a Secret, and puts references in the root's
 * spec. The conversion copies the references into the Releases, and each Release resolves its own.
 * @module
 */
import { stringifyJson } from "../base/json/mod.ts";

/** The prefix of a reference to a string. Its length is a multiple of 3, so it always encodes to the same base64. */
export const ENTRY_VALUE_PREFIX = "convoy_private_";
export const ENTRY_VALUES_SUFFIX = "-entry-values";
/** The fields of `spec.render` in which references are resolved. Nothing else in a spec may contain one. */
export const ENTRY_VALUE_FIELD = /^(values|variables|patches|commonAnnotations|jsonnet|withoutParameters)$/;

/**
 * The prefix of a reference to a number. Such a reference is itself a number, so that templates and YAML give it the
 * same type as the value. Nine more digits follow the prefix. The first is 0 if Helm prints the value without an
 * exponent, and the last is never 0.
 */
export const ENTRY_NUMBER_PREFIX = "908172";
/** Matches a reference that stands for a number of up to six digits. */
export const SHORT_ENTRY_NUMBER = new RegExp(`^${ENTRY_NUMBER_PREFIX}0\\d{8}$`);
const NUMBER_KEY_PREFIX = `${ENTRY_VALUE_PREFIX}n`;
/**
 * The prefix of a reference to a result that a parent's template computed from a private value. The Secret stores the
 * result as JSON.
 */
export const ENTRY_JSON_PREFIX = `${ENTRY_VALUE_PREFIX}j`;

/** Matches a reference, also after a parent's template has changed its case, encoded it or printed it as a float. */
export const ENTRY_VALUE = new RegExp(
  [
    `${ENTRY_VALUE_PREFIX}j?[0-9a-f]{12}`,
    `${ENTRY_VALUE_PREFIX.toUpperCase()}[0-9A-F]{12}`,
    `${btoa(ENTRY_VALUE_PREFIX)}[\\w+/]{16}`,
    `${ENTRY_NUMBER_PREFIX}[01]\\d{8}`,
    `${ENTRY_NUMBER_PREFIX.replace(/^./, "$&\\.")}[01]\\d{8}e\\+14`,
    `${btoa(ENTRY_NUMBER_PREFIX)}[\\w+/]{12}`,
  ].join("|"),
  "g",
);

export function hasEntryValue(value: unknown): boolean {
  return stringifyJson(value).search(ENTRY_VALUE) >= 0;
}

/** Returns the Secret key that holds the value of a reference. The key is also used as a variable name. */
export function getEntryValueKey(reference: string): string {
  return reference.startsWith(ENTRY_NUMBER_PREFIX) ? NUMBER_KEY_PREFIX + reference : reference;
}

export function isEntryNumberKey(key: string): boolean {
  return key.startsWith(NUMBER_KEY_PREFIX);
}

export function isEntryJsonKey(key: string): boolean {
  return key.startsWith(ENTRY_JSON_PREFIX);
}

export function getEntryValuesSecret(root: string): string {
  return root + ENTRY_VALUES_SUFFIX;
}
