/** Deploys the benchmark's applications with Convoy, Flux or Helm. @module */
import { join } from "node:path";
import { inParallel } from "../../../../shared/base/runtime/mod.ts";
import type { KubeObject, Resource } from "../../../../shared/kube/client/mod.ts";
import { pinnedProgram } from "../../../../tests/external/kube/binaries.ts";
import { startFlux } from "../../../../tests/external/switch/flux_controllers.ts";
import { FLUX_REPOSITORIES, KUSTOMIZATIONS } from "../../../../tests/external/switch/flux_resources.ts";
import { startGitHttp } from "../../../../tests/support/sources/git_http.ts";
import { TestRepository } from "../../../../tests/support/sources/repository.ts";
import { run, withTempDir } from "../../../build/run.ts";
import { readUsage } from "../../convoy_process.ts";
import type { AppKind } from "../app_kinds.ts";
import { appName, NAMESPACE } from "../apps.ts";
import type { Change, WatchedTarget } from "../kustomizations.ts";
import { Watches } from "../watches.ts";
import { withConvoy } from "../workloads.ts";
import type { Build } from "./baseline.ts";

export interface Cost {
  /** The time until the target has the change. */
  seconds: number;
  /** The tool's CPU time until it is idle, in seconds. */
  cpu: number;
  /** The tool's peak memory since its start, in MiB. */
  peak?: number;
}

export interface Setup {
  target: WatchedTarget;
  kind: AppKind;
  releases: number;
}

export interface Tool {
  name: string;
  /** Runs `task` with a new installation of the tool. Its first change installs the applications. */
  use(setup: Setup, task: (deploy: (change: Change) => Promise<Cost>) => Promise<void>): Promise<void>;
}

const FLUX_WORKERS = 20;
/** A tmpfs for the temporary files of Flux's builds, as Flux's page on vertical scaling advises. */
const TMPFS = "/dev/shm";
const HELM_PROCESSES = 4;

export function createConvoyTool({ name, command }: Build): Tool {
  return {
    name,
    use: ({ target, kind, releases }, task) =>
      withConvoy(target, kind, { releases, command }, (deploy) =>
        task(async (change) => {
          const { seconds, cpu, peak } = await deploy(change);
          return { seconds, cpu: cpu.convoyUntilIdle, peak };
        })),
  };
}

/** Deploys each application as a ReleaseSet of one cluster. */
export function inSets(tool: Tool): Tool {
  return {
    name: "ReleaseSets",
    use: (setup, task) => tool.use({ ...setup, kind: { ...setup.kind, inSets: true } }, task),
  };
}

export const FLUX: Tool = {
  name: "Flux",
  use: ({ target, kind, releases }, task) =>
    withTempDir(async (dir) => {
      const { client } = target;
      await using stack = new AsyncDisposableStack();
      const repository = await TestRepository.create(dir);
      const git = stack.adopt(await startGitHttp(dir), (server) => server.close());
      const kubeconfig = await writeKubeconfig(target, dir);
      const tempDir = await Deno.makeTempDir({ dir: TMPFS, prefix: "convoy-flux-" });
      stack.defer(() => Deno.remove(tempDir, { recursive: true }));
      const flags = [`--concurrent=${FLUX_WORKERS}`];
      const { pids } = stack.use(await startFlux({ client, kubeconfig }, dir, flags, tempDir));
      const watches = new Watches<KubeObject & { status?: { lastAppliedRevision?: string } }>(
        client,
        [KUSTOMIZATIONS],
        NAMESPACE,
      );
      await stack.adopt(watches, () => watches.stop()).start();
      const apply = (resource: Resource, name: string, spec: object, annotations = {}): Promise<unknown> => {
        const metadata = { name, namespace: NAMESPACE, annotations };
        const object = { apiVersion: `${resource.group}/v1`, kind: resource.kind, metadata, spec };
        return client.apply(resource, object, { fieldManager: "bench" });
      };
      const total = async (field: "cpu" | "peak"): Promise<number> =>
        (await Promise.all(pids.map(readUsage))).reduce((sum, usage) => sum + usage[field], 0);
      const source = { url: `${git.url}/${repository.name}`, ref: { branch: "main" }, interval: "1h" };
      const common = { interval: "1h", prune: true, sourceRef: { kind: "GitRepository", name: "apps" } };
      const missing = Array.from({ length: releases }, (_, app) => appName(app));
      await task(async (change) => {
        const commit = await repository.commit(kind.changedFiles(change));
        const cpu = await total("cpu");
        const seconds = await target.time(change, async () => {
          await apply(FLUX_REPOSITORIES, "apps", source, { "reconcile.fluxcd.io/requestedAt": commit });
          await inParallel(missing.splice(0), async (path) => {
            await apply(KUSTOMIZATIONS, path, { ...common, path });
          });
        });
        await watches.waitFor("are applied", releases, ({ status }) => !!status?.lastAppliedRevision?.endsWith(commit));
        return { seconds, cpu: await total("cpu") - cpu, peak: await total("peak") };
      });
    }),
};

export const HELM: Tool = {
  name: "Helm",
  use: ({ target, kind }, task) =>
    withTempDir(async (dir) => {
      const repository = await TestRepository.create(dir);
      const flags = ["--kubeconfig", await writeKubeconfig(target, dir), "--namespace", NAMESPACE];
      const command = [await pinnedProgram("helm"), "upgrade", "--install", ...flags];
      const upgrade = async (app: number): Promise<void> => {
        await run([...command, appName(app), "./chart"], repository.folder);
      };
      await task(async (change) => {
        await repository.commit(kind.changedFiles(change));
        const { childCpu } = await readUsage(Deno.pid);
        const seconds = await target.time(change, () => inParallel(change.apps, upgrade, HELM_PROCESSES));
        return { seconds, cpu: (await readUsage(Deno.pid)).childCpu - childCpu };
      });
    }),
};

async function writeKubeconfig({ kubeconfigs }: WatchedTarget, dir: string): Promise<string> {
  const path = join(dir, "kubeconfig");
  await Deno.writeTextFile(path, [...kubeconfigs.values()][0]!, { mode: 0o600 });
  return path;
}
