/** Runs `convoy plan --local` within its time limit, shows its progress, and cleans up after an interrupt. @module */
import type { ServedPlanReport } from "../../shared/api/plan/mod.ts";
import { escapeControls } from "../../shared/base/format/mod.ts";
import type { Clock } from "../../shared/base/runtime/mod.ts";
import { UsageError } from "../common/output.ts";
import { startTimeout } from "../common/timeout.ts";
import { parsePlugins } from "../follow/plugins.ts";
import { planLocal } from "./plan_local.ts";

export interface LocalFlags {
  folder?: string;
  base?: string;
  entry?: string[];
  with?: string[];
  allowHost?: string[];
  outputDir?: string;
  plugin?: string[];
  exclude?: string[];
  kubeVersion?: string;
  apiVersions?: string[];
}

/** Progress is shown only after this delay, so a short run prints none. */
const QUIET_MS = 1_500;
const CLEAR_LINE = "\r\x1b[K";

export async function runLocal(
  flags: LocalFlags,
  timeoutMs: number,
  clock: Clock,
): Promise<ServedPlanReport> {
  const { kubeVersion, apiVersions } = flags;
  if (kubeVersion && !/^v?\d+\.\d+(\.\d+)?([-+][\w.+-]*)?$/.test(kubeVersion)) {
    throw new UsageError(`Cannot use --kube-version "${kubeVersion}": pass a version such as 1.34.0`);
  }
  const moreApiVersions = apiVersions?.flatMap((list) => list.split(",")).map((entry) => entry.trim());
  using timeout = startTimeout(clock, timeoutMs);
  using interrupt = catchInterrupts();
  using progress = showProgress(clock);
  const signal = AbortSignal.any([timeout.signal, interrupt.signal]);
  try {
    return await planLocal({
      folder: flags.folder ?? ".",
      base: flags.base,
      entries: flags.entry ?? [],
      files: flags.with ?? [],
      allowedHosts: flags.allowHost ?? [],
      plugins: parsePlugins(flags.plugin),
      exclude: flags.exclude,
      capabilities: { ...kubeVersion && { kubeVersion }, ...moreApiVersions && { moreApiVersions } },
      outputDir: flags.outputDir,
    }, { clock, signal, onProgress: progress.show });
  } catch (error) {
    if (interrupt.signal.aborted) throw new Error("The plan was interrupted");
    if (!timeout.signal.aborted) throw error;
    throw new Error(
      `Cannot finish the plan within ${timeoutMs / 1000} s: raise --timeout, or select fewer entry points with --entry`,
    );
  }
}

/** Turns the first signal into an abort, so that temporary files are removed. A second one ends the process. */
function catchInterrupts(): { signal: AbortSignal } & Disposable {
  const controller = new AbortController();
  const signals = ["SIGINT", "SIGTERM"] as const;
  const stop = (): void => signals.forEach((name) => Deno.removeSignalListener(name, abort));
  const abort = (): void => controller.signal.aborted ? Deno.exit(2) : controller.abort();
  for (const name of signals) Deno.addSignalListener(name, abort);
  return { signal: controller.signal, [Symbol.dispose]: stop };
}

/** Shows the current step on one line of the terminal, and clears that line when it is disposed. */
function showProgress(clock: Clock): { show(text: string): void } & Disposable {
  let step = "";
  let isShown = false;
  const write = (text: string): void => void Deno.stderr.writeSync(new TextEncoder().encode(CLEAR_LINE + text));
  const show = (text: string): void => {
    step = text;
    if (isShown) write(escapeControls(step.replace(/\s+/g, " ")).slice(0, 78));
  };
  const cancel = clock.after(QUIET_MS, () => {
    isShown = Deno.stderr.isTerminal();
    show(step);
  });
  return {
    show,
    [Symbol.dispose]() {
      cancel();
      if (isShown) write("");
      isShown = false;
    },
  };
}
