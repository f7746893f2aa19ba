/** Runs Flux's source-controller and kustomize-controller on loopback. @module */
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { goProgram } from "../kube/binaries.ts";
import { startProgram } from "../kube/processes.ts";
import type { RealCluster } from "../kube/suite.ts";
import { freePort } from "../../support/base/ports.ts";
import { run } from "../../support/node/run.ts";
import { HELM_RELEASES, installCrds, minimalCrd } from "./flux_resources.ts";

const MODULE = join(dirname(fileURLToPath(import.meta.url)), "..", "kube", "flux");

/**
 * Installs the CRDs, with a minimal one for HelmReleases, and starts the controllers. They log to files in `dir`.
 * @param tempDir where they unpack and build
 */
export async function startFlux(
  real: Pick<RealCluster, "client" | "kubeconfig">,
  dir: string,
  kustomizeFlags: string[] = [],
  tempDir: string = dir,
): Promise<AsyncDisposable & { pids: number[] }> {
  const storage = `127.0.0.1:${await freePort()}`;
  await Deno.mkdir(join(dir, "artifacts"));
  const programs = [
    [
      "source-controller",
      `--storage-addr=${storage}`,
      `--storage-adv-addr=${storage}`,
      `--storage-path=${dir}/artifacts`,
    ],
    ["kustomize-controller", ...kustomizeFlags],
  ] as const;
  await using stack = new AsyncDisposableStack();
  await installCrds(real.client, [minimalCrd(HELM_RELEASES)]);
  const pids: number[] = [];
  for (const [name, ...flags] of programs) {
    const file = await goProgram(name);
    await installCrds(real.client, await readCrds(name));
    const common = ["--metrics-addr=0", "--health-addr=0", "--requeue-dependency=1s"];
    const args = [`KUBECONFIG=${real.kubeconfig}`, `TMPDIR=${tempDir}`, file, ...common, ...flags];
    const { pid } = stack.adopt(startProgram({ dir, name, file: "env", args, detached: false }), async (child) => {
      child.kill("SIGKILL");
      await child.status;
    });
    pids.push(pid);
  }
  return Object.assign(stack.move(), { pids });
}

async function readCrds(name: string): Promise<Unstructured[]> {
  const { Dir } = JSON.parse(await run("go", ["-C", MODULE, "mod", "download", "-json", `github.com/fluxcd/${name}`]));
  const folder = join(Dir, "config", "crd", "bases");
  return [...Deno.readDirSync(folder)]
    .flatMap((file) => parseDocuments(Deno.readTextFileSync(join(folder, file.name))))
    .flatMap(({ value }) => value ? [value as unknown as Unstructured] : []);
}
