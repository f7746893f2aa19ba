/** Runs a soak and evaluates its samples. @module */
import { readUsage, wait } from "../convoy_process.ts";
import { type Environment, type EnvironmentOptions, startEnvironment } from "./environment.ts";
import { NOISE, type Sample, takeSample } from "./sample.ts";
import { evaluateTrend, type Trend } from "./trend.ts";
import { findProblems } from "./verify.ts";
import { Workload } from "./workload.ts";

export interface SoakOptions extends EnvironmentOptions {
  minutes: number;
  seed: number;
  /** Ends the soak early with an error. */
  signal: AbortSignal;
  progress(line: string): void;
}

export interface SoakResult {
  /** Whether every series is level and there are no problems. */
  ok: boolean;
  trends: Record<string, Trend>;
  /** Differences from the expected state that remained after the last change. */
  problems: string[];
  /** The number of commits, outages and so on. */
  counts: Record<string, number>;
  /** The average CPU use of Convoy, in cores. */
  cores: number;
  samples: Sample[];
}

const SAMPLES_PER_MINUTE = 12;
const CONVERGENCE_TIMEOUT_MS = 360_000;

/** @throws Error if a process exits, the first rollout fails or a deletion does not finish */
export async function runSoak(options: SoakOptions): Promise<SoakResult> {
  await using stack = new AsyncDisposableStack();
  const env = await startEnvironment(options, stack);
  const workload = new Workload(env);
  await workload.install();
  const initial = await waitUntilConverged(env, workload, options.signal);
  if (initial.length > 0) throw new Error(`The first rollout did not finish:\n${initial.join("\n")}`);

  const end = new AbortController();
  const cpuBefore = (await readUsage(env.convoy.pid)).cpu;
  stack.defer(() => end.abort());
  const running = workload.run(options.seed, end.signal);
  running.catch((error) => end.abort(error));
  const samples = await collectSamples(env, options, AbortSignal.any([options.signal, end.signal]));
  const cores = ((await readUsage(env.convoy.pid)).cpu - cpuBefore) / (options.minutes * 60);
  end.abort();
  await running;

  options.progress("Waiting for the Releases to converge");
  const problems = await waitUntilConverged(env, workload, options.signal);
  const trends = Object.fromEntries(
    Object.entries(NOISE).map((
      [name, noise],
    ) => [name, evaluateTrend(samples.map((s) => s[name as keyof Sample]), noise)]),
  );
  const ok = problems.length === 0 && Object.values(trends).every((trend) => trend.level);
  return { ok, trends, problems, counts: workload.counts, cores, samples };
}

async function collectSamples(env: Environment, options: SoakOptions, signal: AbortSignal): Promise<Sample[]> {
  const samples: Sample[] = [];
  const start = performance.now();
  for (let n = 1; n <= options.minutes * SAMPLES_PER_MINUTE; n++) {
    await wait(Math.max(0, start + n * 60_000 / SAMPLES_PER_MINUTE - performance.now()));
    signal.throwIfAborted();
    samples.push(await takeSample(env));
    if (n % SAMPLES_PER_MINUTE !== 0) continue;
    const values = Object.entries(samples.at(-1)!).map(([name, value]) => `${name} ${+value.toFixed(1)}`);
    options.progress(`${n / SAMPLES_PER_MINUTE} min: ${values.join(", ")}`);
  }
  return samples;
}

/** Returns the problems that remain at the timeout, or none as soon as everything has converged. */
async function waitUntilConverged(env: Environment, workload: Workload, signal: AbortSignal): Promise<string[]> {
  for (const end = Date.now() + CONVERGENCE_TIMEOUT_MS;; await wait(2000)) {
    signal.throwIfAborted();
    const problems = await findProblems(env, workload);
    if (problems.length === 0 || Date.now() > end) return problems;
  }
}
