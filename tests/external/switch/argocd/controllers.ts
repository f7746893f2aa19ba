/** Runs Argo CD's controllers, its repository server and Redis as local processes. @module */
import { join } from "node:path";
import { APPLICATION_SETS, APPLICATIONS } from "../../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, NAMESPACES, SECRETS } from "../../../../shared/api/mod.ts";
import type { KubeClient, Resource } from "../../../../shared/kube/client/mod.ts";
import { pinnedProgram } from "../../kube/binaries.ts";
import { startProgram } from "../../kube/processes.ts";
import { condaBin } from "../../../support/programs/conda.ts";
import { create, installKind } from "../../../support/switch/argocd.ts";

const PROJECTS: Resource = { ...APPLICATIONS, plural: "appprojects", kind: "AppProject" };

export interface ArgoCd extends AsyncDisposable {
  /** By the name of the program. */
  pids: ReadonlyMap<string, number>;
}

/**
 * The processes use their default ports, so the caller must have a network namespace of its own.
 * @param options.polls Whether Argo CD looks for new commits without being asked. By default it does.
 */
export async function startArgoCd(
  client: KubeClient,
  kubeconfig: string,
  dir: string,
  { polls = true, namespace = "argocd" }: { polls?: boolean; namespace?: string } = {},
): Promise<ArgoCd> {
  await install(client, namespace);
  const bin = join(dir, "bin");
  const empty = join(dir, "empty");
  for (const folder of [bin, empty]) await Deno.mkdir(folder, { recursive: true });
  await Deno.symlink(join(await condaBin("argocdHelm"), "helm"), join(bin, "helm"));
  await Deno.symlink(await pinnedProgram("kustomize"), join(bin, "kustomize"));
  const config = join(dir, "kubeconfig");
  const text = await Deno.readTextFile(kubeconfig);
  await Deno.writeTextFile(config, text.replace("user: admin}", `user: admin, namespace: ${namespace}}`));
  const environment = [
    `PATH=${bin}:${Deno.env.get("PATH")}`,
    `KUBECONFIG=${config}`,
    `HOME=${dir}`,
    `TMPDIR=${dir}`,
    "ARGOCD_FAKE_IN_CLUSTER=true",
    "ARGOCD_GPG_ENABLED=false",
    ...["PLUGINSOCKFILEPATH", "TLS_DATA_PATH", "SSH_DATA_PATH"].map((name) => `ARGOCD_${name}=${empty}`),
  ];
  const argocd = join(await condaBin("argocd"), "argocd");
  const stack = new AsyncDisposableStack();
  const pids = new Map<string, number>();
  const start = (name: string, ...command: string[]): void => {
    const args = [...environment, `ARGOCD_BINARY_NAME=${name}`, ...command];
    const child = startProgram({ dir, name, file: "env", args, detached: false });
    pids.set(name, child.pid);
    stack.defer(async () => {
      try {
        child.kill("SIGKILL");
      } catch { /* The process has already exited. */ }
      await child.status;
    });
  };
  const redis = "--redis=127.0.0.1:6379";
  start("redis", "redis-server", "--bind", "127.0.0.1", "--save", "");
  start("argocd-repo-server", argocd, redis, `--revision-cache-expiration=${polls ? "1s" : "24h"}`);
  const repoServer = "127.0.0.1:8081";
  start(
    "argocd-application-controller",
    argocd,
    redis,
    `--repo-server=${repoServer}`,
    `--app-resync=${polls ? 10 : 86_400}`,
    "--app-resync-jitter=5",
  );
  start(
    "argocd-applicationset-controller",
    argocd,
    `--argocd-repo-server=${repoServer}`,
    "--metrics-addr=:9080",
    "--probe-addr=:9081",
  );
  return Object.assign(stack, { pids });
}

async function install(client: KubeClient, namespace: string): Promise<void> {
  await create(client, NAMESPACES, { name: namespace });
  await installKind(client, APPLICATIONS);
  await installKind(client, APPLICATION_SETS, { status: {} });
  await installKind(client, PROJECTS);
  const metadata = { namespace, labels: { "app.kubernetes.io/part-of": "argocd" } };
  await create(client, CONFIG_MAPS, { ...metadata, name: "argocd-cm" });
  await create(client, SECRETS, { ...metadata, name: "argocd-secret" }, { stringData: { "server.secretkey": "test" } });
  const spec = {
    sourceRepos: ["*"],
    destinations: [{ server: "*", namespace: "*" }],
    clusterResourceWhitelist: [{ group: "*", kind: "*" }],
  };
  await create(client, PROJECTS, { namespace, name: "default" }, { spec });
}
