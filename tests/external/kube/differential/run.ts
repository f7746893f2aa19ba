/** Runs random sequences concurrently, in blocks that can each be reproduced from a seed. @module */
import * as fc from "fast-check";
import { type ComparisonOptions, type Difference, executeSequence, formatStep, type Lane } from "./execute.ts";
import type { TestKind } from "./kinds.ts";
import type { KnownBug } from "./open_faults.ts";
import { arbitrarySequence, type Step, type StepOptions } from "./steps.ts";
import { ConvoyTarget, type Target } from "./target.ts";

export interface RunOptions<K extends TestKind = TestKind> {
  kinds: K[];
  /** Generates the sequences for a kind. @default sequences derived from the kind's schema */
  sequences?(kind: K, options: StepOptions): fc.Arbitrary<Step[]>;
  /** Controls how responses are compared. @default the options for custom resources */
  suite?: ComparisonOptions;
  steps: StepOptions;
  reference: Target;
  /** Namespaces on the reference server. One worker runs in each. */
  namespaces: string[];
  /** Known bugs that do not fail the run. @default none */
  knownBugs?: readonly KnownBug[];
  /** Total number of sequences. */
  count: number;
  /** Seed of the first block. */
  seed: number;
  /** Number of failed blocks after which the run stops. */
  maxFailures: number;
  /** Returns the command that reproduces a block. */
  repeat(seed: number, kind: string): string;
  progress?(done: Totals): void;
}

/** The counts and failures of a run. */
export interface Totals {
  sequences: number;
  steps: number;
  /** Number of steps that were not compared because the reference server rejected the object as invalid. */
  invalid: number;
  /** Number of sequences ended by an allowed difference, by rule ID. */
  allowed: Record<string, number>;
  /** Number of sequences ended by a known bug, by bug ID. */
  open: Record<string, number>;
  failures: string[];
  nextSeed: number;
}

/** Number of sequences in a block. They share one seed and one kind. */
export const BLOCK_SIZE = 25;

/** Runs all sequences. Differences are returned in `failures` instead of being thrown. */
export async function runSequences<K extends TestKind>(options: RunOptions<K>): Promise<Totals> {
  const totals: Totals = {
    sequences: 0,
    steps: 0,
    invalid: 0,
    allowed: {},
    open: {},
    failures: [],
    nextSeed: options.seed,
  };
  const blocks = Math.ceil(options.count / BLOCK_SIZE);
  let startedBlocks = 0;
  const lane = async (namespace: string) => {
    while (startedBlocks < blocks && totals.failures.length < options.maxFailures) {
      const seed = options.seed + startedBlocks++;
      totals.nextSeed = seed + 1;
      const kind = options.kinds[seed % options.kinds.length]!;
      const convoy = new ConvoyTarget([kind.def]);
      try {
        const failure = await runBlock(
          kind,
          {
            reference: options.reference,
            convoy,
            namespace,
            knownBugs: options.knownBugs ?? [],
            ...(options.suite ? { suite: options.suite } : {}),
          },
          seed,
          options,
          totals,
        );
        if (failure) totals.failures.push(failure);
      } finally {
        await convoy.close();
      }
      options.progress?.(totals);
    }
  };
  await Promise.all(options.namespaces.map(lane));
  return totals;
}

async function runBlock<K extends TestKind>(
  kind: K,
  lane: Lane,
  seed: number,
  options: RunOptions<K>,
  totals: Totals,
): Promise<string | undefined> {
  let last: Difference | undefined;
  let failed = false;
  let broken: { error: unknown } | undefined;
  const property = fc.property((options.sequences ?? arbitrarySequence)(kind, options.steps), async (sequence) => {
    // Record errors in the comparison itself, so that they are not mistaken for matching responses.
    const outcome = await executeSequence(kind, lane, sequence).catch((error) => {
      broken ??= { error };
      throw error;
    });
    if (!failed) {
      totals.sequences++;
      totals.steps += outcome.steps;
      totals.invalid += outcome.invalid;
      if (outcome.bug) totals.open[outcome.bug] = (totals.open[outcome.bug] ?? 0) + 1;
      if (outcome.allowed) totals.allowed[outcome.allowed] = (totals.allowed[outcome.allowed] ?? 0) + 1;
    }
    if (!outcome.difference) return;
    failed = true;
    last = outcome.difference;
    throw new Error("The responses of kube-apiserver and Convoy differ");
  });
  const details = Promise.withResolvers<fc.RunDetails<[Step[]]>>();
  await fc.assert(property, {
    seed,
    numRuns: BLOCK_SIZE,
    // Turn off fast-check's default plugins, which throw on a failure. The code below reports the failure instead.
    noDefaultPlugins: true,
    plugins: [fc.interruptAfterTimeLimit(60_000), () => ({ onAllRunsComplete: details.resolve })],
  });
  const result = await details.promise;
  if (broken) {
    const cause = broken.error instanceof Error ? broken.error.stack ?? broken.error.message : String(broken.error);
    return `${kind.def.kind}: a sequence cannot be compared: ${cause}\n  reproduce: ${
      options.repeat(seed, kind.def.kind)
    }`;
  }
  if (!result.failed || !last) return undefined;
  const steps = (result.counterexample?.[0] ?? []).map((s, i) => `  ${i}: ${formatStep(s)}`);
  return [
    `${kind.def.kind}, step ${last.index}: ${last.step.verb}`,
    ...last.lines.map((l) => `  ${l.length > 1500 ? `${l.slice(0, 1500)}…` : l}`),
    "  steps:",
    ...steps,
    `  sent ${(last.sent ?? "").slice(0, 600)}`,
    `  reproduce: ${options.repeat(seed, kind.def.kind)}`,
  ].join("\n");
}
