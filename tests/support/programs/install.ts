/**
 * Installs and builds the programs of test suites, so that a missing one is reported before the first scenario.
 * Usage: `deno run -A tests/support/programs/install.ts [--no-slow-builds] [SUITE...]`. The default is every suite
 * except `switch` and its part `argocd`.
 *
 * @module
 */
import { findFiles } from "../../../scripts/repository.ts";
import { controlPlaneProgram, goProgram, pinnedProgram } from "../../external/kube/binaries.ts";
import { condaBin, hasMicromamba } from "./conda.ts";

type GoProgram = Parameters<typeof goProgram>[0];
type Installer = () => Promise<unknown>;

/** Without micromamba, the tests of these programs are skipped by name. */
const conda = (...names: Parameters<typeof condaBin>[0][]): Installer[] =>
  hasMicromamba ? names.map((name) => () => condaBin(name)) : [];
const go = (...names: GoProgram[]): Installer[] => names.map((name) => () => goProgram(name));
const CLIENTS: Installer[] = (["kubectl", "helm", "kustomize"] as const).map((name) => () => pinnedProgram(name));
const CONTROL_PLANE: Installer[] = [
  () => controlPlaneProgram("kube-apiserver"),
  () => controlPlaneProgram("kube-scheduler"),
  ...go("etcd", "kwok"),
];
const ARGO_CD: Installer[] = [...conda("argocd", "argocdHelm"), ...CLIENTS, ...CONTROL_PLANE];

/** The suites that need no Go build come first. */
const INSTALLERS = {
  dist: conda("node", "actionlint"),
  e2e: conda("node", "prometheus"),
  ui: conda("traefik"),
  // The kube suite on a supplied cluster, such as kind.
  "kube-supplied": [...CLIENTS, ...conda("node", "gitea")],
  faults: go("etcd"),
  kube: [...CLIENTS, ...conda("node", "gitea", "oldestKubernetes"), ...CONTROL_PLANE],
  services: [
    ...conda("prometheus", "sops", "age", "gitea", "traefik", "cosign", "vault"),
    ...CLIENTS,
    ...CONTROL_PLANE,
  ],
  clients: [...CLIENTS, ...go("h2spec")],
  corpus: [...CLIENTS, ...CONTROL_PLANE],
  argocd: ARGO_CD,
  switch: [...ARGO_CD, ...go("source-controller", "kustomize-controller")],
};
type Suite = keyof typeof INSTALLERS;

/** The programs that take minutes to compile from the same dependencies of Kubernetes, and the only tests that run them. */
const SLOW_BUILDS: [GoProgram, RegExp][] = [
  ["kube-apiserver", /\/kube\/(differential_.*|(access|builtin_kinds|convoy_crds)_test\.ts)$/],
  ["etcd-3.6", /\/services\/(etcd_compaction|storage_migrate)_test\.ts$/],
  ["clientgo", /\/clients\/client_go_test\.ts$/],
];

export function listSlowBuilds(files: readonly string[]): GoProgram[] {
  return SLOW_BUILDS.filter(([, users]) => files.some((file) => users.test(file))).map(([name]) => name);
}

/**
 * Installs the programs of a suite unless they are cached.
 * @param files the test files that will run, which select the slow builds
 */
export async function installPrograms(
  suite: Suite,
  files: readonly string[] = findFiles(/_test\.ts$/).filter((file) => file.startsWith(`tests/external/${suite}/`)),
): Promise<void> {
  if (!Object.hasOwn(INSTALLERS, suite)) {
    throw new Error(`Cannot install the programs of "${suite}": the suites are ${Object.keys(INSTALLERS).join(", ")}`);
  }
  for (const install of [...INSTALLERS[suite], ...go(...listSlowBuilds(files))]) await install();
}

if (import.meta.main) {
  const named = Deno.args.filter((argument) => argument !== "--no-slow-builds");
  const files = Deno.args.includes("--no-slow-builds") ? [] : undefined;
  const suites = named.length > 0
    ? named
    : Object.keys(INSTALLERS).filter((suite) => !["argocd", "switch"].includes(suite));
  for (const suite of suites) {
    await installPrograms(suite as Suite, files).catch((error: Error) => {
      console.error(error.message);
      Deno.exitCode = 1;
    });
  }
}
