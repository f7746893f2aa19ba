/**
 * Defines the references (placeholders) that keep private values out of Release specs.
 *
 * A *root Release* follows an Argo CD or Flux repository, and converts that tool's objects to Releases. It starts from
 * the *entry point*: the objects that were applied by hand, such as the top Application. The root stores these objects
 * in `spec.render.convert.objects`. A value in them, such as a Helm parameter, is *private* if the repository does not
 * contain it.
 *
 * `convoy bootstrap` stores private values in a Secret, and puts references in the root's spec instead. Each generated
 * Release inherits references, and reads their values from the Secret.
 * @module
 */
import { stringifyJson } from "../base/json/mod.ts";

/**
 * The prefix of a reference to a private string. Its length is a multiple of 3, so that a base64-encoded reference
 * always starts with the same characters and can still be recognized.
 */
export const ENTRY_VALUE_PREFIX = "convoy_private_";
export const ENTRY_VALUES_SUFFIX = "-entry-values";
/**
 * The fields of `spec.render` in which references to private values are resolved. A reference in any other field of a
 * spec is not allowed.
 */
export const ENTRY_VALUE_FIELD = /^(values|variables|patches|commonAnnotations|jsonnet|withoutParameters)$/;

/**
 * The prefix of a reference to a private number. Such a reference is itself a number, so that templates and YAML give
 * it the same type as the value. Nine more digits follow the prefix:
 * - The first is 0 if Helm prints the value without an exponent (below one million), and 1 otherwise.
 * - The last is never 0, so that no digit is dropped if the reference is printed as a float.
 */
export const ENTRY_NUMBER_PREFIX = "908172";
/** Matches a reference that stands for a private number of up to six digits. */
export const SHORT_ENTRY_NUMBER = new RegExp(`^${ENTRY_NUMBER_PREFIX}0\\d{8}$`);
const NUMBER_KEY_PREFIX = `${ENTRY_VALUE_PREFIX}n`;
/**
 * The prefix of a reference to a value that is derived from a private value. For example, an app-of-apps chart may
 * compute a child Application's parameter from one. The Secret stores the derived value as JSON.
 */
export const ENTRY_JSON_PREFIX = `${ENTRY_VALUE_PREFIX}j`;

/**
 * Matches a reference to a private value. It also matches after a template, such as an app-of-apps chart, has converted
 * the reference to upper case, encoded it as base64 or printed it as a float.
 */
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

/**
 * Returns the Secret key that holds the value of a reference. A numeric reference gets a prefix, because the key must
 * be a valid variable name: Releases load the Secret through `substitute.variablesFrom`.
 */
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
