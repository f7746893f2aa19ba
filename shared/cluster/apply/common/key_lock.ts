/** A mutex per key. Tasks with different keys run concurrently. */
export class KeyLock {
  readonly #tails = new Map<string, Promise<unknown>>();

  /** Runs the task after all earlier tasks with the same key have settled. */
  async run<T>(key: string, task: () => Promise<T>): Promise<T> {
    const previous = this.#tails.get(key) ?? Promise.resolve();
    const result = previous.then(task, task);
    const tail = result.catch(() => {});
    this.#tails.set(key, tail);
    try {
      return await result;
    } finally {
      if (this.#tails.get(key) === tail) this.#tails.delete(key);
    }
  }
}
