/** Reuses results between the rounds of a plan. @module */

/** Stores one value per key, until the identity of one of its inputs changes. */
export class Memo<T> {
  readonly #entries = new Map<string, { inputs: readonly unknown[]; value: T }>();

  get(key: string, inputs: readonly unknown[], compute: () => T): T {
    const entry = this.#entries.get(key);
    const isCurrent = entry?.inputs.length === inputs.length && entry.inputs.every((input, i) => input === inputs[i]);
    if (isCurrent) return entry.value;
    const value = compute();
    this.#entries.set(key, { inputs, value });
    return value;
  }
}
