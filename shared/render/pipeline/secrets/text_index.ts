/** Finds which of many strings occur in a text, in time that does not grow with their number. @module */

/** Strings are indexed by this many characters from their middle, because all certificates start and end alike. */
const KEY_LENGTH = 5;

export class TextIndex {
  readonly #byKey: Map<string, number[]>;

  /** @param strings each at least five characters long */
  constructor(private readonly strings: readonly string[]) {
    this.#byKey = Map.groupBy(strings.keys(), (i) => strings[i]!.slice(keyOffset(strings[i]!)).slice(0, KEY_LENGTH));
  }

  /** Returns the strings that the text contains, in their original order. */
  findIn(text: string): string[] {
    const found = new Set<number>();
    for (let at = 0; at + KEY_LENGTH <= text.length && found.size < this.strings.length; at++) {
      for (const i of this.#byKey.get(text.slice(at, at + KEY_LENGTH)) ?? []) {
        const string = this.strings[i]!;
        if (!found.has(i) && text.startsWith(string, at - keyOffset(string))) found.add(i);
      }
    }
    return [...found].sort((a, b) => a - b).map((i) => this.strings[i]!);
  }
}

function keyOffset({ length }: string): number {
  return (length - KEY_LENGTH) >> 1;
}
