/** Matches object names as they are written in Git, to find references between Flux Kustomizations. @module */
import { removeHashSuffix } from "../../../shared/render/inputs/mod.ts";

export interface Name {
  /** Unset if the name may belong to any kind. */
  kind: string | undefined;
  /** The object's name. A `${…}` variable in it matches any text. */
  name: string;
}

/** A variable that stands for an unknown part of a name. */
export const ANY_TEXT = "${}";

/**
 * An index of object names. Each name is stored with a `holder`, such as the Kustomization that defines the object.
 * `find` returns the entries that may name the same object as its argument. It ignores namespaces, because a Kustomize
 * build can change them.
 */
export class NameIndex<T> {
  readonly #literals = new Map<string, (Name & { holder: T })[]>();
  readonly #patterns: (Name & { holder: T })[] = [];

  add({ kind, name }: Name, holder: T): void {
    const entries = isPattern(name) ? this.#patterns : this.#literals.getOrInsert(removeHashSuffix(name), []);
    entries.push({ kind, name: removeHashSuffix(name), holder });
  }

  find({ kind, name: written }: Name): (Name & { holder: T })[] {
    const name = removeHashSuffix(written);
    const literals = isPattern(name) ? [...this.#literals.values()].flat() : this.#literals.get(name) ?? [];
    return [...literals, ...this.#patterns]
      .filter((other) => (!kind || !other.kind || other.kind === kind) && mayBeEqual(name, other.name));
  }
}

function isPattern(name: string): boolean {
  return name.includes("${");
}

function mayBeEqual(a: string, b: string): boolean {
  if (!isPattern(a) && !isPattern(b)) return a === b;
  const getStart = (name: string): string => name.split("${")[0]!;
  const getEnd = (name: string): string => name.slice(name.lastIndexOf("}") + 1);
  const covers = (pattern: string, other: string, get: typeof getStart, has: "startsWith" | "endsWith"): boolean =>
    isPattern(pattern) && get(other)[has](get(pattern));
  return (covers(a, b, getStart, "startsWith") || covers(b, a, getStart, "startsWith")) &&
    (covers(a, b, getEnd, "endsWith") || covers(b, a, getEnd, "endsWith"));
}
