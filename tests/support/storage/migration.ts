/** Helpers for populating a store, running the `convoy storage` commands and inspecting the result. @module */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { create } from "@bufbuild/protobuf";
import {
  type RunningApiServer,
  servedKinds,
  startApiServer,
  type StartApiServerOptions,
} from "../../../apiserver/mod.ts";
import { runCommandLine } from "../../../cli/program.ts";
import { createKubeClient, type KubeClient, type KubeObject } from "../../../shared/kube/client/mod.ts";
import { inProcessTransport } from "../../../apiserver/generic/mod.ts";
import { EtcdConnection } from "../../../apiserver/storage/etcd/connection.ts";
import { StorageUnavailable } from "../../../apiserver/storage/mod.ts";
import { type KeyValue, RangeRequestSchema } from "../../../apiserver/storage/etcd/gen/etcd.ts";
import { RANGE } from "../../../apiserver/storage/etcd/methods.ts";
import { bundledConvoy } from "../programs/convoy.ts";

/** A Secret value that must never appear unencrypted in etcd. */
export const SECRET = "not-to-be-seen";

/** Returns an EncryptionConfiguration that encrypts Secrets and Renders with the named keys. */
export function encryptionConfig(...names: string[]): string {
  const keys = names.map((name) => `{name: ${name}, secret: ${Buffer.alloc(32, name).toString("base64")}}`);
  return `apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets, renders.convoy.kumodo.io]
  providers: [{aesgcm: {keys: [${keys.join(", ")}]}}, {identity: {}}]
`;
}

/** Starts an API server, calls `run` with an administrator client, and then closes both. */
export async function withApi<T>(
  options: StartApiServerOptions,
  run: (client: KubeClient, server: RunningApiServer) => Promise<T>,
): Promise<T> {
  const server = await startApiServer(options);
  const user = { name: "root", groups: ["system:masters"] };
  const client = createKubeClient(inProcessTransport(server.handler, user));
  try {
    return await run(client, server);
  } finally {
    client.close();
    await server.close();
  }
}

/** Creates objects of many kinds. Some have several field managers, and some are then updated or deleted. */
export async function populateStore(client: KubeClient, configMaps = 20): Promise<void> {
  const apply = (path: string, manager: string, body: unknown) =>
    client.raw({
      method: "PATCH",
      path: `${path}?fieldManager=${manager}&force=true`,
      contentType: "application/apply-patch+yaml",
      body,
    });
  const convoyObject = (kind: string, name: string, rest: object) => ({
    apiVersion: "convoy.kumodo.io/v1alpha1",
    kind,
    metadata: { name, namespace: "default", labels: { a: "b" } },
    ...rest,
  });
  const convoy = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default";
  const releases = { cluster: { name: "c" }, source: { git: { repository: "apps", path: "web" } } };
  for (const name of ["web", "shop"]) {
    await apply(`${convoy}/releases/${name}`, "kubectl", convoyObject("Release", name, { spec: releases }));
    const condition = {
      status: "True",
      reason: "Yes",
      message: "ünï\u2028",
      lastTransitionTime: "2026-01-01T00:00:00Z",
    };
    for (const [manager, type] of [["convoy-drift", "InSync"], ["convoy-health", "Healthy"]]) {
      const status = { conditions: [{ type, ...condition }] };
      await apply(`${convoy}/releases/${name}/status`, manager!, convoyObject("Release", name, { status }));
    }
  }
  const inventory = Array.from(
    { length: 300 },
    (_, i) => ({ version: "v1", kind: "ConfigMap", name: `c${i}`, namespace: "d" }),
  );
  await apply(
    `${convoy}/releaseinventories/web`,
    "convoy-release-inventory",
    convoyObject("ReleaseInventory", "web", { inventory }),
  );
  const core = "/api/v1/namespaces/default";
  const builtinObject = (kind: string, name: string, rest: object, apiVersion = "v1") => ({
    apiVersion,
    kind,
    metadata: { name, namespace: "default" },
    ...rest,
  });
  const post = (path: string, body: unknown) => client.raw({ method: "POST", path, body });
  await post(`${core}/secrets`, builtinObject("Secret", "s", { stringData: { password: SECRET } }));
  await post(`${core}/serviceaccounts`, builtinObject("ServiceAccount", "robot", {}));
  await post(
    `${core}/events`,
    builtinObject("Event", "e", {
      involvedObject: { kind: "ConfigMap", name: "c0", namespace: "default" },
      reason: "Seen",
      message: "m",
      type: "Normal",
    }),
  );
  await post(
    "/apis/coordination.k8s.io/v1/namespaces/default/leases",
    builtinObject("Lease", "l", { spec: { holderIdentity: "me" } }, "coordination.k8s.io/v1"),
  );
  await post(
    "/apis/rbac.authorization.k8s.io/v1/namespaces/default/roles",
    builtinObject(
      "Role",
      "r",
      { rules: [{ apiGroups: [""], resources: ["secrets"], verbs: ["get"] }] },
      "rbac.authorization.k8s.io/v1",
    ),
  );
  const indexes = Array.from({ length: configMaps }, (_, i) => i);
  for (let i = 0; i < configMaps; i += 50) {
    await Promise.all(
      indexes.slice(i, i + 50).map((n) =>
        post(
          `${core}/configmaps`,
          builtinObject("ConfigMap", `c${n}`, { data: { n: "x".repeat(n === 0 ? 200_000 : 300) } }),
        )
      ),
    );
  }
  await apply(`${core}/configmaps/c1`, "other", builtinObject("ConfigMap", "c1", { data: { more: "1" } }));
  await client.raw({ method: "DELETE", path: `${core}/configmaps/c2` });
}

/** Lists every served kind. Returns the list bodies without resourceVersions, and the resourceVersions separately. */
export async function listAllObjects(
  client: KubeClient,
): Promise<{ bodies: Record<string, string>; versions: number[] }> {
  const bodies: Record<string, string> = {};
  const versions: number[] = [];
  for (const { group, plural, versions: served } of servedKinds()) {
    const path = `${group ? `/apis/${group}` : "/api"}/${served.find((v) => v.served)!.name}/${plural}`;
    const list = await client.raw({ method: "GET", path }) as {
      metadata: { resourceVersion: string };
      items: KubeObject[];
    };
    for (const { metadata } of [list, ...list.items]) {
      versions.push(Number(metadata.resourceVersion));
      delete (metadata as { resourceVersion?: string }).resourceVersion;
    }
    bodies[path] = JSON.stringify(list);
  }
  return { bodies, versions };
}

/** Runs `convoy storage migrate` in this process. */
export function migrate(...args: string[]): ReturnType<typeof runStorageCommand> {
  return runStorageCommand("migrate", ...args);
}

/** Runs a `convoy storage` subcommand in this process and captures its output. */
export async function runStorageCommand(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const out: string[] = [];
  const err: string[] = [];
  const code = await runCommandLine(["storage", ...args], {
    print: (text) => void out.push(text),
    printError: (text) => void err.push(text),
    version: { convoy: "0", deno: "0", platform: "test" },
  });
  return { code, out: out.join("\n"), err: err.join("\n") };
}

/** Runs `convoy storage migrate` as a child process and kills it with SIGKILL once its stderr matches `pattern`. */
export async function migrateUntil(pattern: RegExp, ...args: string[]): Promise<void> {
  const [program, ...first] = await bundledConvoy();
  const child = new Deno.Command(program!, {
    args: [...first, "storage", "migrate", ...args],
    stdout: "null",
    stderr: "piped",
  }).spawn();
  let stderr = "";
  for await (const chunk of child.stderr.pipeThrough(new TextDecoderStream())) {
    stderr += chunk;
    if (pattern.test(stderr)) {
      child.kill("SIGKILL");
      break;
    }
  }
  const { signal } = await child.status;
  assert.equal(signal, "SIGKILL", `the migration exited before it could be killed: ${stderr}`);
}

/** Repeats a failing operation until its error matches. A store with a short timeout may first report that it is loading. */
export async function eventuallyUnavailable(operation: () => Promise<unknown>, message: RegExp): Promise<void> {
  for (let attempt = 1;; attempt++) {
    const error = await operation().catch((error) => error);
    assert.ok(error instanceof StorageUnavailable, "the operation must fail with StorageUnavailable");
    if (message.test(error.message) || attempt === 60) return assert.match(error.message, message);
  }
}

/** Reads the keys and undecoded values under a prefix directly from etcd. */
export async function readRawEtcd(url: string, prefix = "/convoy/"): Promise<Map<string, KeyValue>> {
  const connection = new EtcdConnection([url]);
  try {
    const key = Buffer.from(prefix);
    const rangeEnd = Buffer.from(prefix.slice(0, -1) + "0");
    const { value } = await connection.call(RANGE, create(RangeRequestSchema, { key, rangeEnd }), 60_000);
    return new Map(value.kvs.map((kv) => [Buffer.from(kv.key).toString().slice(prefix.length - 1), kv]));
  } finally {
    connection.close();
  }
}
