/** Measures etcd and one API server with many Releases that have a full history. @module */
import { join } from "node:path";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { STATUS } from "../../../apiserver/storage/etcd/methods.ts";
import { convoyCommand } from "../../../cli/common/self.ts";
import { RELEASES, RENDERS } from "../../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { type Etcd, startEtcd } from "../../../tests/support/storage/etcd.ts";
import { readUsage, startMeasured } from "../convoy_process.ts";
import { createRow, type Row } from "../rows.ts";
import { fillEtcd, recordRelease } from "./stored_releases.ts";

/** Yields each result when it is known. The data is deleted afterwards. */
export async function* measureScale(releases: number): AsyncGenerator<Row> {
  const recorded = await recordRelease();
  await using stack = new AsyncDisposableStack();
  const etcd = stack.adopt(await startEtcd({ args: [`--quota-backend-bytes=${2 ** 34}`] }), (etcd) => etcd.stop());
  const { keys, values } = await fillEtcd(etcd.url, recorded, releases);
  yield createRow("stored values per Release", values / releases / 1000, "KB", 15);
  yield createRow("stored keys per Release", keys / releases / 1000, "KB");
  const connection = stack.adopt(new EtcdConnection([etcd.url], {}), (connection) => connection.close());
  yield createRow("etcd database", Number((await connection.call(STATUS, {}, 60_000)).value.dbSize) / 2 ** 20, "MiB");
  yield* measureServer(etcd, releases);
  yield createRow("etcd memory, with its mapped file", (await readUsage(etcd.pid())).rss, "MiB");
}

async function* measureServer(etcd: Etcd, releases: number): AsyncGenerator<Row> {
  await using stack = new AsyncDisposableStack();
  const start = async (prefix: string) => {
    const server = await startMeasured([
      ...convoyCommand(),
      ...["run", "--role=apiserver", "--listen=127.0.0.1:0", "--metrics-listen=none", "--log-level=error"],
      ...[`--data-dir=${join(etcd.dir, prefix)}`, `--storage=etcd:${etcd.url}`, `--etcd-prefix=${prefix}`],
      "--etcd-compaction-interval=0",
    ]);
    stack.defer(server.stop);
    return server;
  };
  const empty = await start("/empty");
  const baseline = await readUsage(empty.pid);
  await empty.stop();

  let last = { time: performance.now(), cpu: 0 };
  const server = await start("/convoy");
  async function* measureStep(work: string): AsyncGenerator<Row> {
    const now = { time: performance.now(), cpu: (await readUsage(server.pid)).cpu };
    yield createRow(`${work}, elapsed`, (now.time - last.time) / 1000, "s");
    yield createRow(`${work}, server CPU`, now.cpu - last.cpu, "s");
    last = now;
  }
  yield* measureStep("start");
  const { rss } = await readUsage(server.pid);
  yield createRow("server memory", rss, "MiB");
  yield createRow("server memory per Release", (rss - baseline.rss) * 2 ** 20 / releases / 1000, "KB", 20);

  const client = createKubeClient(await kubeconfigFileTransport(String(server.ready.kubeconfig)));
  stack.defer(() => client.close());
  let page = await client.list(RELEASES, { limit: 500 });
  let listed = page.items.length;
  while (page.metadata.continue) {
    page = await client.list(RELEASES, { limit: 500, continue: page.metadata.continue });
    listed += page.items.length;
  }
  if (listed !== releases) throw new Error(`Cannot measure the list: it has ${listed} of ${releases} Releases`);
  yield* measureStep("list of all Releases");
  await client.list(RENDERS, { labelSelector: "example.com/unused" });
  yield* measureStep("search of all Renders by label");
  yield createRow("peak server memory", (await readUsage(server.pid)).peak, "MiB");
}
