/** Deterministic randomness, so that a seed produces the same requests on every machine. @module */

/** A seeded pseudorandom number generator. */
export class Random {
  #state: number;

  constructor(seed: number, stream = 0) {
    // Mix the stream number into the seed, so that adjacent streams are uncorrelated.
    this.#state = (Math.imul(seed, 0x9e3779b1) ^ Math.imul(stream + 1, 0x85ebca6b)) >>> 0;
    this.int(1);
    this.int(1);
  }

  /** Returns an integer in [0, below). */
  int(below: number): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let t = this.#state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return Math.floor(((t ^ (t >>> 14)) >>> 0) / 2 ** 32 * below);
  }

  /** Returns true with a probability of `n` percent. */
  percent(n: number): boolean {
    return this.int(100) < n;
  }

  /** Returns a uniformly chosen element. */
  pick<T>(values: readonly T[]): T {
    return values[this.int(values.length)]!;
  }

  /** Returns a value with a probability proportional to its weight. */
  weighted<T>(values: readonly (readonly [weight: number, value: T])[]): T {
    let at = this.int(values.reduce((sum, [weight]) => sum + weight, 0));
    for (const [weight, value] of values) if ((at -= weight) < 0) return value;
    throw new Error("Cannot choose a weighted value: the weights add up to 0");
  }

  /** Generates up to `max` values. Short arrays are more likely than long ones. */
  many<T>(max: number, make: (i: number) => T): T[] {
    return Array.from({ length: Math.min(this.int(max + 1), this.int(max + 1)) }, (_, i) => make(i));
  }

  /** Returns `length` random bytes. */
  bytes(length: number): Uint8Array {
    return Uint8Array.from({ length }, () => this.int(256));
  }
}
