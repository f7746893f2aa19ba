/**
 * Measures how the CPU time of `convoy switch` scales. It moves N Argo CD Applications to Convoy, and compares that
 * with moving a tenth as many.
 * @module
 */
import { convoyCommand } from "../../../cli/common/self.ts";
import { buildAccess } from "../../../cli/create/bootstrap.ts";
import { type Application, APPLICATIONS, isRefreshing, REFRESH } from "../../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import { inParallel } from "../../../shared/base/runtime/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { application, REPO_URL } from "../../../tests/support/import/argocd.ts";
import { TestRepository } from "../../../tests/support/sources/repository.ts";
import { AUTOMATED, create, installKind, LOCAL } from "../../../tests/support/switch/argocd.ts";
import { readUsage } from "../convoy_process.ts";
import { createRow, type Row } from "../rows.ts";
import { appName, NAMESPACE } from "./apps.ts";
import { startHub } from "./hub.ts";
import { createObjects } from "./scenario.ts";
import { simulatedTargets } from "./targets.ts";

const ROOT = { namespace: "default", name: "prod" };
const SPEC = { destination: { server: LOCAL, namespace: NAMESPACE }, syncPolicy: { automated: AUTOMATED } };
/** How long the simulated Argo CD takes to refresh an Application. */
const REFRESH_MS = 300;
const MAX_RATIO = 15;

export async function benchSwitch({ releases }: { releases: number }): Promise<Row[]> {
  const rows: Row[] = [];
  const times: number[] = [];
  for (const count of [Math.ceil(releases / 10), releases]) {
    const { server, command, seconds, writes } = await measureSwitch(count);
    times.push(server + command);
    rows.push(
      createRow(`Switch of ${count}: CPU time of Convoy`, server, "s"),
      createRow(`Switch of ${count}: CPU time of the command`, command, "s"),
      createRow(`Switch of ${count}: duration`, seconds, "s"),
      createRow(`Switch of ${count}: writes of the root's spec`, writes, ""),
    );
  }
  return [...rows, createRow("Switch: CPU time for ten times the applications", times[1]! / times[0]!, "×", MAX_RATIO)];
}

/**
 * Measures `convoy switch` for an Argo CD repository with `count` Applications.
 * @param program the command line of another build of Convoy, which then runs both the server and `convoy switch`
 */
export async function measureSwitch(
  count: number,
  program?: string[],
): Promise<{ server: number; command: number; seconds: number; writes: number }> {
  await using stack = new AsyncDisposableStack();
  const targets = stack.adopt(await simulatedTargets(1), (started) => started.stop());
  const [cluster] = targets.kubeconfigs.keys();
  const target = stack.adopt(await targets.connect(cluster!), (client) => client.close());
  const hub = stack.use(await startHub(undefined, [], program));
  const { client, pid, ready } = hub.convoy;
  const repository = await TestRepository.create(hub.dir);
  await repository.commit(await deploy(target, count));
  await createObjects(client, repository.url, [...targets.kubeconfigs], 0);
  for (const { resource, object } of buildAccess(ROOT.namespace)) {
    await client.apply(resource, object, { fieldManager: "bench" });
  }
  const objects = [application("root", {}, SPEC)];
  const convert = { tool: "ArgoCD", cluster: { name: cluster }, urls: [REPO_URL], revisions: ["HEAD"], objects };
  const source = { git: { repository: "apps", path: "." } };
  await create(client, RELEASES, ROOT, {
    spec: { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet" }, source, render: { convert } },
  });
  const matches = ({ spec, status }: Release): boolean =>
    !spec.hub && findCondition(status?.conditions, "InSync")?.status === "True";
  await hub.releases.waitFor("applications match", count, matches);
  await hub.waitUntilIdle(1);
  stack.use(await answerRefreshes(target));

  const read = async (): Promise<number[]> => [
    (await readUsage(pid)).cpu,
    (await readUsage(Deno.pid)).childCpu,
    performance.now() / 1000,
    (await client.get<Release>(RELEASES, ROOT)).metadata.generation!,
  ];
  const before = await read();
  const [executable, ...args] = program ?? convoyCommand();
  args.push("switch", ROOT.name, "--yes", "--kubeconfig", `${ready["kubeconfig"]}`);
  const { success, stderr } = await new Deno.Command(executable!, { args }).output();
  const output = new TextDecoder().decode(stderr);
  if (!success || output.includes("Skipped:")) throw new Error(`The switch has failed: ${output.slice(-2000)}`);
  const seconds = performance.now() / 1000 - before[2]!;
  await hub.waitUntilIdle(count + 1);
  const [server = 0, command = 0, , writes = 0] = (await read()).map((value, index) => value - before[index]!);
  return { server, command, seconds, writes };
}

/**
 * Creates `count` Applications on the cluster, each with two ConfigMaps, as if Argo CD had deployed them. Returns the
 * matching files for the Git repository, by path.
 */
async function deploy(target: KubeClient, count: number): Promise<Record<string, string>> {
  await installKind(target, APPLICATIONS);
  await create(target, NAMESPACES, { name: "argocd" });
  const files: Record<string, string> = {};
  await inParallel(Array.from({ length: count }, (_, index) => appName(index)), async (name) => {
    const resources = ["a", "b"].map((part) => ({ kind: "ConfigMap", namespace: NAMESPACE, name: `${name}-${part}` }));
    for (const { kind, ...metadata } of resources) {
      const map = { apiVersion: "v1", kind, metadata, data: { version: "1" } };
      files[`${name}/${metadata.name}.yaml`] = JSON.stringify(map);
      await target.create(CONFIG_MAPS, map, { fieldManager: "argocd-controller" });
    }
    const manifest = application(name, {}, SPEC);
    files[`root/${name}.yaml`] = JSON.stringify(manifest);
    await target.create(APPLICATIONS, { ...manifest, status: { resources } } as unknown as KubeObject);
  });
  return files;
}

async function answerRefreshes(target: KubeClient): Promise<AsyncDisposable> {
  const abort = new AbortController();
  const events = await target.watch<Application>(APPLICATIONS, { signal: abort.signal });
  const body = { metadata: { annotations: { [REFRESH]: null } } };
  const loop = (async () => {
    for await (const event of events) {
      if (event.type !== "MODIFIED" || !isRefreshing(event.object)) continue;
      setTimeout(() => target.patch(APPLICATIONS, event.object.metadata, { type: "merge", body }), REFRESH_MS);
    }
  })().catch((error) => {
    if (!abort.signal.aborted) throw error;
  });
  return { [Symbol.asyncDispose]: () => (abort.abort(), loop) };
}
