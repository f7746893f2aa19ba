/** Servers and objects for tests of `convoy backup` and `convoy restore`. @module */
import assert from "node:assert/strict";
import type { RunningApiServer, StartApiServerOptions } from "../../../apiserver/mod.ts";
import { API_VERSION, CONFIG_MAPS, RELEASE_INVENTORIES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { KubeClient, KubeObject } from "../../../shared/kube/client/mod.ts";
import { release, withServer, withTempDir } from "../apiserver/server.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";

/** Starts a server, and passes an administrator's command line and client to `run`. */
export async function withCli<T>(
  options: StartApiServerOptions,
  run: (
    convoy: (...args: string[]) => Promise<CommandResult>,
    client: KubeClient,
    server: RunningApiServer,
  ) => Promise<T>,
): Promise<T> {
  let result: T;
  await withTempDir((dir) =>
    withServer(options, async (server, as) => {
      await Deno.writeTextFile(`${dir}/kubeconfig`, await server.adminKubeconfig());
      result = await run(
        (...args) => runConvoy(`${dir}/kubeconfig`, ...args),
        await as("root", "system:masters"),
        server,
      );
    })
  );
  return result!;
}

/** Creates more than one page of objects, including a dependent that sorts before its owner. */
export async function seed(client: KubeClient): Promise<KubeObject[]> {
  const { metadata: { uid = "" } } = await client.create<KubeObject>(RELEASES, release("web"));
  const namespace = "default";
  const ownerReferences = [{ apiVersion: API_VERSION, kind: "Release", name: "web", uid }];
  await client.patch(RELEASES, { namespace, name: "web" }, { type: "merge", body: { status: { renderRef: "r" } } }, {
    subresource: "status",
  });
  await client.create(RELEASE_INVENTORIES, {
    apiVersion: API_VERSION,
    kind: "ReleaseInventory",
    metadata: { namespace, name: "web", ownerReferences },
  });
  await client.create(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { namespace, name: "git" },
    stringData: { password: "ü".repeat(20_000) },
  });
  await Promise.all(
    Array.from(
      { length: 200 },
      (_, i) =>
        client.create(CONFIG_MAPS, { apiVersion: "v1", kind: "ConfigMap", metadata: { namespace, name: `c${i}` } }),
    ),
  );
  return await listAll(client);
}

/** Asserts that only annotations and resourceVersions differ, and that the latter have increased. */
export async function assertRestored(client: KubeClient, expected: KubeObject[]): Promise<void> {
  const actual = await listAll(client);
  const getVersion = (o: KubeObject) => Number(o.metadata.resourceVersion);
  const normalize = (o: KubeObject) => ({ ...o, metadata: { ...o.metadata, resourceVersion: "", annotations: {} } });
  assert.deepEqual(actual.map(normalize), expected.map(normalize));
  assert.ok(Math.min(...actual.map(getVersion)) > Math.max(...expected.map(getVersion)));
}

async function listAll(client: KubeClient): Promise<KubeObject[]> {
  const lists = await Promise.all([RELEASES, RELEASE_INVENTORIES, SECRETS, CONFIG_MAPS].map((r) => client.list(r)));
  return lists.flatMap(({ items }) => items);
}
