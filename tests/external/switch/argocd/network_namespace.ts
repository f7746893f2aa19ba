/** Runs Deno in a network namespace that has only loopback, because Argo CD listens on all interfaces. @module */
import { findProgram, SEARCH_PATH } from "../../../support/node/run.ts";
import { hasMicromamba } from "../../../support/programs/conda.ts";
import { installPrograms } from "../../../support/programs/install.ts";

const MISSING = [
  ...["unshare", "ip", "redis-server"].filter((name) => !findProgram(name)),
  ...hasMicromamba ? [] : ["micromamba"],
];

/** Returns the options of a test that is skipped without the programs, with the reason in its name. */
export function needingArgoCd(name: string): { name: string; ignore: boolean } {
  return { name: MISSING.length > 0 ? `${name} (needs ${MISSING.join(", ")})` : name, ignore: MISSING.length > 0 };
}

/** Installs the programs first, because nothing can be downloaded inside the namespace. */
export async function runInNamespace(args: string[], output: "piped" | "inherit" = "piped"): Promise<
  { code: number; output: string }
> {
  await installPrograms("argocd");
  const user = Deno.uid() === 0 ? [] : ["--map-root-user"];
  const result = await new Deno.Command("unshare", {
    args: ["--net", ...user, "sh", "-c", 'ip link set lo up && exec "$@"', "sh", Deno.execPath(), ...args],
    env: { PATH: SEARCH_PATH },
    stdout: output,
    stderr: output,
  }).output();
  const streams = output === "piped" ? [result.stdout, result.stderr] : [];
  return { code: result.code, output: streams.map((bytes) => new TextDecoder().decode(bytes)).join("") };
}
