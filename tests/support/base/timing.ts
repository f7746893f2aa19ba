/** Measures each of the test files that share a process. The test tasks generate the calls. @module */
import process from "node:process";

/** The unit of the times in `/proc`. */
const TICKS_PER_SECOND = 100;

let last: [cpu: number, elapsed: number] | undefined;

/** Includes child processes only on Linux. */
function readCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  const own = (user + system) / 1e6;
  if (Deno.build.os !== "linux") return own;
  const [childUser, childSystem] = Deno.readTextFileSync("/proc/self/stat").split(") ").at(-1)!.split(" ").slice(13);
  return own + (Number(childUser) + Number(childSystem)) / TICKS_PER_SECOND;
}

const readSeconds = (): [number, number] => [readCpuSeconds(), performance.now() / 1000];

Deno.test.beforeAll(() => void (last = readSeconds()));

/**
 * Logs the time of the tests that were registered since the previous call. Deno has no hook for the end of a file, so
 * this registers a test, which the test tasks remove from the output and the counts.
 */
export function endFile(file: string, log: URL): void {
  Deno.test("(end of file)", () => {
    const now = readSeconds();
    const time = now.map((seconds, index) => Number((seconds - last![index]!).toFixed(1)));
    last = now;
    Deno.writeTextFileSync(log, `${JSON.stringify([file, time])}\n`, { append: true });
  });
}
