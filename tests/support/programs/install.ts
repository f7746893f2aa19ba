/**
 * Installs and builds the programs of test suites, so that a missing one is reported before the first scenario.
 * Usage: `deno run -A tests/support/programs/install.ts [SUITE...]`. The default is every suite except `switch`.
 *
 * @module
 */
import { controlPlaneProgram, goProgram, pinnedProgram } from "../../external/kube/binaries.ts";
import { condaBin, hasMicromamba } from "./conda.ts";

type Installer = () => Promise<unknown>;

/** Without micromamba, the tests of these programs are skipped by name. */
const conda = (...names: Parameters<typeof condaBin>[0][]): Installer[] =>
  hasMicromamba ? names.map((name) => () => condaBin(name)) : [];
const go = (...names: Parameters<typeof goProgram>[0][]): Installer[] => names.map((name) => () => goProgram(name));
const CLIENTS: Installer[] = (["kubectl", "helm", "kustomize"] as const).map((name) => () => pinnedProgram(name));
const CONTROL_PLANE: Installer[] = [
  () => controlPlaneProgram("kube-apiserver"),
  () => controlPlaneProgram("kube-scheduler"),
  ...go("etcd", "kwok"),
];

/** The suites that need no Go build come first. */
const INSTALLERS = {
  dist: conda("node", "actionlint"),
  e2e: conda("node", "prometheus"),
  ui: conda("traefik"),
  // The kube suite on a supplied cluster, such as kind.
  "kube-supplied": [...CLIENTS, ...conda("node", "gitea")],
  faults: go("etcd"),
  kube: [...CLIENTS, ...conda("node", "gitea", "oldestKubernetes"), ...CONTROL_PLANE, ...go("kube-apiserver")],
  services: [
    ...conda("prometheus", "sops", "age", "gitea", "traefik", "cosign", "vault"),
    ...CLIENTS,
    ...CONTROL_PLANE,
    ...go("etcd-3.6"),
  ],
  clients: [...CLIENTS, ...go("clientgo", "h2spec")],
  corpus: [...CLIENTS, ...CONTROL_PLANE],
  switch: [...conda("argocd"), ...CLIENTS, ...CONTROL_PLANE, ...go("source-controller", "kustomize-controller")],
};
type Suite = keyof typeof INSTALLERS;

/** Installs the programs of a suite unless they are cached. */
export async function installPrograms(suite: Suite): Promise<void> {
  if (!Object.hasOwn(INSTALLERS, suite)) {
    throw new Error(`Cannot install the programs of "${suite}": the suites are ${Object.keys(INSTALLERS).join(", ")}`);
  }
  for (const install of INSTALLERS[suite]) await install();
}

if (import.meta.main) {
  const suites = Deno.args.length > 0 ? Deno.args : Object.keys(INSTALLERS).filter((suite) => suite !== "switch");
  for (const suite of suites) {
    await installPrograms(suite as Suite).catch((error: Error) => {
      console.error(error.message);
      Deno.exitCode = 1;
    });
  }
}
