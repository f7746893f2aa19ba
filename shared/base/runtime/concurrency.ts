/** Processes lists with bounded concurrency. @module */

export interface ConcurrencyOptions {
  /** The maximum number of running tasks. */
  limit: number;
  /** Whether an error stops only the worker that ran the task, so that one bad item does not hold back the rest. */
  isolatesErrors?: boolean;
}

/** Runs a task for each item. After an error no task starts, and the first error is thrown once the running ones finish. */
export async function forEachLimit<T>(
  items: readonly T[],
  task: (item: T) => Promise<void>,
  { limit, isolatesErrors }: ConcurrencyOptions = { limit: 8 },
): Promise<void> {
  const queue = items.values();
  const errors: unknown[] = [];
  async function work(): Promise<void> {
    for (const item of queue) {
      if (errors.length > 0 && !isolatesErrors) return;
      try {
        await task(item);
      } catch (error) {
        return void errors.push(error);
      }
    }
  }
  await Promise.all(Array.from({ length: Math.min(limit, items.length) }, work));
  if (errors.length > 0) throw errors[0];
}

/** Like {@link forEachLimit}, for independent items: the other workers continue after an error. */
export function inParallel<T>(items: readonly T[], task: (item: T) => Promise<void>, limit = 16): Promise<void> {
  return forEachLimit(items, task, { limit, isolatesErrors: true });
}

/** Like {@link forEachLimit}, and returns the results in order. */
export async function mapLimit<T, R>(values: readonly T[], convert: (value: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  await forEachLimit([...values.entries()], async ([index, value]) => {
    results[index] = await convert(value);
  });
  return results;
}
