/** Times Convoy and Helm with a chart on a distant cluster. @module */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { RELEASES } from "../../../../shared/api/mod.ts";
import { pinnedProgram } from "../../../../tests/external/kube/binaries.ts";
import { sevenKinds } from "../../../../tests/support/base/seven_kinds.ts";
import { TestRepository } from "../../../../tests/support/sources/repository.ts";
import { run } from "../../../build/run.ts";
import type { Row } from "../../rows.ts";
import { appName, NAMESPACE } from "../apps.ts";
import { hasCondition, startHub } from "../hub.ts";
import { createObjects, releaseName } from "../scenario.ts";
import { realTarget } from "../targets.ts";
import { Results } from "./results.ts";

const ROUND_TRIP_MS = 250;
const CHANGES = {
  "install 42 objects": sevenKinds(6),
  "change all": sevenKinds(6, "2"),
  "remove 21": sevenKinds(3, "2"),
};

export async function benchDistant({ progress }: { progress(line: string): void }): Promise<Row[]> {
  await using stack = new AsyncDisposableStack();
  const target = stack.adopt(await realTarget(), (started) => started.stop());
  const hub = stack.use(await startHub());
  const { client } = hub.convoy;
  const kubeconfig = await startRelay(stack, target.kubeconfigs.get("real")!);
  const file = join(hub.dir, "distant.kubeconfig");
  await Deno.writeTextFile(file, kubeconfig, { mode: 0o600 });
  const repository = await TestRepository.create(hub.dir);
  const chart = appName(0);
  const program = await pinnedProgram("helm");
  const helm = (...args: string[]): Promise<string> =>
    run([program, ...args, "--wait", "--kubeconfig", file, "-n", NAMESPACE], repository.folder);
  const key = { namespace: "default", name: releaseName(0, "real") };
  let announce = (): Promise<unknown> =>
    createObjects(
      client,
      repository.url,
      [["real", kubeconfig]],
      1,
      () => ({ source: { git: { repository: "apps", path: chart } }, render: { targetNamespace: NAMESPACE } }),
    );
  const tools: Record<string, { deploy(commit: string): Promise<unknown>; uninstall(): Promise<unknown> }> = {
    Helm: {
      deploy: () => helm("upgrade", "--install", chart, `./${chart}`),
      uninstall: () => helm("uninstall", chart),
    },
    Convoy: {
      async deploy(commit) {
        await announce();
        announce = () => hub.sendWebhook(repository.url);
        await hub.releases.waitFor(
          "is rolled out",
          1,
          (one) => hasCondition(one, "Applied", commit) && hasCondition(one, "RolloutSucceeded"),
        );
      },
      async uninstall() {
        await client.delete(RELEASES, key);
        while ((await client.list(RELEASES)).items.length > 0) await setTimeout(50);
      },
    },
  };
  const results = new Results("distant", progress);
  for (const [name, { deploy, uninstall }] of Object.entries(tools)) {
    const measure = async (work: string, task: () => Promise<unknown>): Promise<void> => {
      const start = performance.now();
      await task();
      results.add(name, `time to ${work}`, (performance.now() - start) / 1000, "s");
    };
    for (const [work, objects] of Object.entries(CHANGES)) {
      const commit = await repository.commit({
        [`${chart}/Chart.yaml`]: "apiVersion: v2\nname: parts\nversion: 1.0.0",
        [`${chart}/templates/all.yaml`]: objects,
      });
      await measure(work, () => deploy(commit));
    }
    await measure("uninstall", uninstall);
  }
  return results.toRows({});
}

/** Returns a kubeconfig whose connections are delayed in both directions. */
async function startRelay(stack: AsyncDisposableStack, kubeconfig: string): Promise<string> {
  const [address, port] = /127\.0\.0\.1:(\d+)/.exec(kubeconfig)!;
  const server = createServer((near) => {
    const far = connect(Number(port), "127.0.0.1");
    for (const [from, to] of [[near, far], [far, near]] as const) {
      from.setNoDelay().on("error", () => {});
      from.on("data", (data) => setTimeout(ROUND_TRIP_MS / 2).then(() => to.write(data)));
      from.on("close", () => setTimeout(ROUND_TRIP_MS / 2).then(() => to.end()));
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  stack.defer(() => void server.close());
  return kubeconfig.replace(address, `127.0.0.1:${(server.address() as AddressInfo).port}`);
}
