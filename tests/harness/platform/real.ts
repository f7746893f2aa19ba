/** A platform in real time with git, HTTP registries and a real control plane as the first cluster. @module */
import { join } from "node:path";
import { createPlanRole } from "../../../controllers/plan/mod.ts";
import { gitRepositoryRole } from "../../../controllers/sources/gitrepository/mod.ts";
import { helmRegistryRole } from "../../../controllers/sources/helmregistry/mod.ts";
import { ociRegistryRole } from "../../../controllers/sources/ociregistry/mod.ts";
import { sleep, systemClock } from "../../../shared/base/runtime/mod.ts";
import { type KubeClient, kubeconfigTransport } from "../../../shared/kube/client/mod.ts";
import { ProcessClock } from "./clock.ts";
import { FakeRegistry } from "../../support/base/mod.ts";
import { Receiver } from "../../support/notifier/receiver.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { runConvoy } from "../run_convoy.ts";
import type { Files } from "../../random/whole/model/fixtures.ts";
import type { Platform } from "./platform.ts";
import { startSimulatedCluster } from "./simulated.ts";

const LAG_MS = 1_000;
const POLL_MS = 100;
const interval = "5s";

export async function startRealPlatform(real: { client: KubeClient; kubeconfigText: string }): Promise<Platform> {
  const stack = new AsyncDisposableStack();
  const dir = await Deno.makeTempDir({ prefix: "convoy-whole-" });
  stack.defer(() => Deno.remove(dir, { recursive: true }));
  const clock = stack.adopt(new ProcessClock(systemClock), (clock) => clock.kill());
  const repository = await TestRepository.create(dir);
  const charts = stack.use(await ChartRepository.start());
  const registry = stack.use(await FakeRegistry.start());
  let paths: string[] = [];
  const commitFlags: string[] = [];
  const withRemovals = (files: Files): Record<string, string | null> => ({
    ...Object.fromEntries(paths.map((path) => [path, null])),
    ...files,
  });
  return {
    clock,
    lagMs: LAG_MS,
    dir,
    clusters: {
      c1: {
        client: real.client,
        connect: () => kubeconfigTransport(real.kubeconfigText, { label: "c1" }),
        kubeconfig: real.kubeconfigText,
      },
      // It has no address, so commands cannot read it.
      c2: { ...await startSimulatedCluster("c2", systemClock, stack), kubeconfig: "c2" },
    },
    sources: {
      roles: [gitRepositoryRole, helmRegistryRole, ociRegistryRole, createPlanRole()],
      specs: {
        git: { url: repository.url, ref: { branch: "main" }, interval },
        chart: { url: charts.url, interval },
        oci: { url: registry.url, insecure: true, interval },
      },
      commit(files) {
        const changes = withRemovals(files);
        paths = Object.keys(files);
        return repository.commit(changes, "change", commitFlags.splice(0));
      },
      amendNext: () => void commitFlags.push("--amend"),
      commitToBranch: (branch, files) => repository.commitToBranch(branch, withRemovals(files)),
      publishChart: async (name, version, files) => void await charts.add(name, version, files),
      pushArtifact: async (name, files) => (await registry.pushFiles(name, "latest", files)).split(":")[1]!,
      pushImage: (name, tag) =>
        `${registry.host}/${name}:${tag}@${registry.push(name, tag, [], { annotations: { tag } })}`,
    },
    receiver: stack.use(new Receiver()),
    async connectCli(server) {
      const file = join(dir, "kubeconfig");
      await Deno.writeTextFile(file, await server.adminKubeconfig(), { mode: 0o600 });
      return (args) => runConvoy(file, ...args);
    },
    settle: async () => {},
    advance: (ms) => sleep(systemClock, Math.min(ms, POLL_MS)),
    noteActivity() {},
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}
