/** Installs the prebuilt programs that tests use from conda-forge, and caches them outside the checkout. @module */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { cacheDir } from "./cache.ts";

const ENVIRONMENTS = {
  node: [
    "kubernetes-server=1.34.3",
    "kubernetes-node=1.34.3",
    "kubernetes-client=1.34.3",
    "kubernetes-helm=4.2.0",
    "etcd=3.4.16",
  ],
  prometheus: ["prometheus=2.34.0"],
  sops: ["go-sops=3.13.1"],
  age: ["age=1.3.1"],
  gitea: ["gitea=1.25.5"],
  traefik: ["traefik=3.7.1"],
  actionlint: ["actionlint=1.7.12"],
  argocd: ["argocd-cli=3.4.3"],
  // The version in the image of that Argo CD.
  argocdHelm: ["kubernetes-helm=3.19.0"],
  cosign: ["cosign=3.0.4"],
  vault: ["vault=1.21.4"],
  clients: ["kubernetes-client=1.34.3", "kubernetes-helm=4.2.0", "kustomize=5.8.1"],
  kubernetes: ["kubernetes-server=1.34.3"],
  oldestKubernetes: ["kubernetes-server=1.30.3"],
};

/** Whether `condaBin` can work on this machine. */
export const hasMicromamba: boolean = spawnSync("micromamba", ["--version"]).status === 0;

/** Returns the directory with the programs of an environment, which is installed on first use. */
export async function condaBin(name: keyof typeof ENVIRONMENTS): Promise<string> {
  const packages = ENVIRONMENTS[name];
  const prefix = join(cacheDir(), `${name}-${createHash("sha256").update(packages.join()).digest("hex").slice(0, 16)}`);
  // An environment cannot be renamed, so a marker file distinguishes it from an interrupted installation.
  const marker = join(prefix, "installed");
  if (existsSync(marker)) return join(prefix, "bin");
  await Deno.mkdir(cacheDir(), { recursive: true });
  using lock = await Deno.open(join(cacheDir(), "conda.lock"), { create: true, write: true });
  await lock.lock(true);
  if (!existsSync(marker)) {
    if (existsSync(prefix)) await Deno.remove(prefix, { recursive: true });
    await createEnvironment(prefix, packages);
    await Deno.writeTextFile(marker, "");
  }
  return join(prefix, "bin");
}

async function createEnvironment(prefix: string, packages: string[]): Promise<void> {
  const problem = `Cannot install ${packages.join(" ")} from conda-forge`;
  if (!hasMicromamba) throw new Error(`${problem}: micromamba is not on the PATH. Install micromamba`);
  // With --quiet, micromamba does not print its errors either.
  const { success, code, stdout, stderr } = await new Deno.Command("micromamba", {
    args: ["create", "--yes", "--prefix", prefix, "--channel", "conda-forge", ...packages],
  }).output();
  if (success) return;
  const output = new TextDecoder().decode(stderr.length > 0 ? stderr : stdout).trim().slice(-2000);
  throw new Error(
    `${problem}: micromamba exited with code ${code}:\n${output}\n` +
      "To test without a network, first run `deno run -A tests/support/programs/install.ts` with one",
  );
}
