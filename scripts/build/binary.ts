/** Compiles the split bundle into an executable. @module */
import { cp, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { V8_FLAGS } from "../../cli/common/self.ts";
import { run, smokeTest, withTempDir } from "./run.ts";
import { SPLIT_BUNDLE } from "./split_bundle.ts";

/** Deno's target for each supported platform. */
export const TARGETS: Record<string, string> = {
  "linux-amd64": "x86_64-unknown-linux-gnu",
  "linux-arm64": "aarch64-unknown-linux-gnu",
  "darwin-amd64": "x86_64-apple-darwin",
  "darwin-arm64": "aarch64-apple-darwin",
};

/** A binary would load its code cache from the shared temporary folder, whoever owns the file. */
const FLAGS = ["-A", "--quiet", "--no-check", "--no-config", "--no-code-cache", V8_FLAGS];

/** Variables of the build machine whose effects `deno compile` would store in the binary. */
const EMBEDDED_VARIABLES = /^(OTEL_|NODE_OPTIONS$|DENO_(COMPAT|CONDITIONS|UNSTABLE_|V8_FLAGS))/;

export class DenortUnavailableError extends Error {}

/**
 * Compiles the split bundle in `dist` into `binary`, and smoke-tests it if it is for this machine. A failure leaves no
 * file at that path.
 */
export async function compileBinary(
  dist: string,
  binary: string,
  platform: string = Deno.build.target,
): Promise<{ tested: boolean }> {
  const target = TARGETS[platform] ?? platform;
  const isNative = target === Deno.build.target;
  await rm(binary, { force: true });
  if (!isNative && Deno.env.get("DENORT_BIN")) {
    throw new Error(`Cannot compile for ${platform}: DENORT_BIN replaces the runtime of every target. Unset it.`);
  }
  await withTempDir(async (dir) => {
    const output = await runDenoCompile(dist, dir, target);
    if (isNative) {
      await smokeTest([output]).catch((cause) => {
        const hint = Deno.env.get("DENORT_BIN") ? " Check that DENORT_BIN is denort, not deno." : "";
        throw new Error(`Discarded the binary, because it does not run Convoy.${hint}\n${cause.message}`, { cause });
      });
    }
    await Deno.copyFile(output, binary);
  });
  return { tested: isNative };
}

/**
 * Compiles the split bundle in `dist`, and returns the path of the untested executable.
 * @param work An empty folder outside the checkout, whose configuration and npm packages must not be embedded.
 */
export async function runDenoCompile(dist: string, work: string, target: string): Promise<string> {
  const lib = dirname(SPLIT_BUNDLE);
  const output = join(work, "convoy");
  await cp(join(dist, lib), join(work, lib), { recursive: true });
  const unset = Object.keys(Deno.env.toObject()).flatMap((name) => EMBEDDED_VARIABLES.test(name) ? ["-u", name] : []);
  const flags = [...FLAGS, `--include=${lib}`, `--target=${target}`, `--output=${output}`];
  await run(["env", ...unset, Deno.execPath(), "compile", ...flags, SPLIT_BUNDLE], work).catch((cause) => {
    const url = /error:[^]*?(https:\S+denort\S+\.zip)/.exec(cause.message)?.[1];
    if (!url) throw new Error(`Cannot compile ${SPLIT_BUNDLE}: ${cause.message}`, { cause });
    throw new DenortUnavailableError(
      `Cannot download denort, the runtime that deno compile needs, from ${url}. Set DENORT_BIN to a copy of it.`,
      { cause },
    );
  });
  return output;
}
