/** Compiles the bundle into an executable. @module */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { V8_FLAGS } from "../../cli/common/self.ts";
import { run, smokeTest, withTempDir } from "./run.ts";

/** Deno's target for each supported platform. */
export const TARGETS: Record<string, string> = {
  "linux-amd64": "x86_64-unknown-linux-gnu",
  "linux-arm64": "aarch64-unknown-linux-gnu",
  "darwin-amd64": "x86_64-apple-darwin",
  "darwin-arm64": "aarch64-apple-darwin",
};

export class DenortUnavailableError extends Error {}

/** Writes `binary`, and smoke-tests it if it is for this machine. A failure leaves no file at that path. */
export async function compileBinary(
  bundle: string,
  binary: string,
  platform: string = Deno.build.target,
): Promise<{ tested: boolean }> {
  const target = TARGETS[platform] ?? platform;
  const isNative = target === Deno.build.target;
  await rm(binary, { force: true });
  if (!isNative && Deno.env.get("DENORT_BIN")) {
    throw new Error(`Cannot compile for ${platform}: DENORT_BIN replaces the runtime of every target. Unset it.`);
  }
  // Inside the checkout, deno compile would also embed the project's configuration and npm packages.
  await withTempDir(async (dir) => {
    const output = join(dir, "convoy");
    await Deno.copyFile(bundle, join(dir, "convoy.js"));
    const flags = ["-A", "--no-check", "--no-config", V8_FLAGS, `--target=${target}`, `--output=${output}`];
    await run([Deno.execPath(), "compile", ...flags, "convoy.js"], dir).catch((cause) => {
      const url = /^error:[^]*?(https:\S+denort\S+\.zip)/m.exec(cause.message)?.[1];
      if (!url) throw cause;
      throw new DenortUnavailableError(
        `Cannot download denort, the runtime that deno compile needs, from ${url}. Set DENORT_BIN to a copy of it.`,
        { cause },
      );
    });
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
