/** Lets the entries of a streamed chart index use YAML aliases of values that appeared earlier. @module */

/** A part of the index that defines anchors, as members of a top-level YAML map. */
export interface Fragment {
  text: string;
  order: number;
  /** The fragments whose anchors this one uses. */
  uses: Set<Fragment>;
}

/** These also match inside strings, which at worst makes an entry unreadable. */
const ANCHOR = /(?<=[\s,[{])&[\w-]+/g;
const ANCHOR_OR_ALIAS = /(?<=[\s,[{])([&*])([\w-]+)/g;
/** Maximum total characters to retain, and to add to entries. Each anchor counts as {@link ANCHOR_COST} characters. */
const MAX_RETAINED = 16 * 2 ** 20;
const MAX_ADDED = 64 * 2 ** 20;
const ANCHOR_COST = 100;

export class IndexAnchors {
  readonly #byName = new Map<string, Fragment>();
  #count = 0;
  #retained = 0;
  #added = 0;

  /** @param maxLength Maximum characters of an entry together with the fragments that it uses. */
  constructor(private readonly maxLength: number) {}

  /** Retains the text if it defines anchors. */
  define(text: string): Fragment | undefined {
    const anchors = text.includes("&") && text.match(ANCHOR);
    if (!anchors) return undefined;
    this.#retained += anchors.length * ANCHOR_COST;
    const fragment: Fragment = { text: "", order: this.#count++, uses: new Set() };
    if (!this.extend(fragment, text)) return undefined;
    for (const anchor of anchors) this.#byName.set(anchor.slice(1), fragment);
    return fragment;
  }

  /** Appends lines to a fragment. Above the limit, all anchors are dropped, so that none can have an outdated value. */
  extend(fragment: Fragment, lines: string): boolean {
    this.#retained += lines.length;
    if (this.#retained > MAX_RETAINED) {
      this.#byName.clear();
      return false;
    }
    fragment.text += `${lines}\n`;
    for (const used of this.#findUsed(lines)) fragment.uses.add(used);
    return true;
  }

  /** Returns the text, preceded by the fragments that its aliases need, or undefined if that exceeds a limit. */
  resolve(text: string): string | undefined {
    const needed = new Set(this.#findUsed(text));
    let length = text.length;
    // The loop also visits the fragments that it adds.
    for (const fragment of needed) {
      length += fragment.text.length;
      this.#added += fragment.text.length;
      if (length > this.maxLength || this.#added > MAX_ADDED) return undefined;
      for (const used of fragment.uses) needed.add(used);
    }
    if (length > this.maxLength) return undefined;
    return [...needed].sort((a, b) => a.order - b.order).map((fragment) => fragment.text).join("") + text;
  }

  /** Returns the fragments for the aliases whose anchors the text does not define itself. */
  *#findUsed(text: string): Generator<Fragment> {
    const own = new Set<string>();
    for (const [, sign, name = ""] of text.includes("*") ? text.matchAll(ANCHOR_OR_ALIAS) : []) {
      if (sign === "&") own.add(name);
      else if (!own.has(name) && this.#byName.has(name)) yield this.#byName.get(name)!;
    }
  }
}
