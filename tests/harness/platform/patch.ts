/** Replaces a method for the lifetime of a test. @module */

/** Replaces `owner[name]` with a function of the original, until the result is disposed. */
export function patch<T extends object, K extends keyof T>(
  owner: T,
  name: K,
  replace: (original: T[K]) => T[K],
): Disposable {
  const original = owner[name];
  if (typeof original !== "function") throw new Error(`Cannot replace ${String(name)}: it is not a function`);
  owner[name] = replace(original);
  return { [Symbol.dispose]: () => void (owner[name] = original) };
}
