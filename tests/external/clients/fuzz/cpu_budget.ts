/** Measures the server's CPU time against a reference workload, so that limits do not depend on machine speed. @module */

/**
 * The CPU budget of one request, in runs of the reference workload. It leaves room for several linear passes over the
 * largest body, whereas quadratic work on such a body exceeds it by orders of magnitude.
 */
export const BUDGET_RUNS = 80;

/** Builds, parses and copies a large JSON object. It uses no Convoy code, so a regression cannot raise the budget. */
export function runReferenceWorkload(): void {
  const text = `{${Array.from({ length: 30_000 }, (_, i) => `"k${i}":[1]`)}}`;
  JSON.stringify([...new Map(Object.entries(JSON.parse(text)))]);
}

/** Returns the CPU budget of one request in milliseconds, at the current speed of this machine. */
export function measureCpuBudget(): number {
  const now = () => readCpuTime("/proc/thread-self") ?? performance.now();
  const runs = 4;
  const start = now();
  for (let i = 0; i < runs; i++) runReferenceWorkload();
  return Math.round((now() - start) / runs * BUDGET_RUNS);
}

/** Returns the CPU time in milliseconds of the process or thread at a /proc path, or undefined if it is unavailable. */
export function readCpuTime(procPath: string): number | undefined {
  let text: string;
  try {
    text = Deno.readTextFileSync(`${procPath}/stat`);
  } catch {
    return undefined;
  }
  // The command name in parentheses may contain spaces. User and system time are counted in ticks of 10 ms.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return (Number(fields[11]) + Number(fields[12])) * 10;
}
