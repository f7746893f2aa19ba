/** A fake API server for tests of the `gitrepository` role. @module */
import type { GitRepository, Render, Secret } from "../../../shared/api/mod.ts";
import { cloneJson, type JsonValue } from "../../../shared/base/json/mod.ts";
import { failure, keyOf, type KubeClient } from "../../../shared/kube/client/mod.ts";

/** Stores GitRepositories, Secrets and Renders, and counts status writes. */
export class FakeApi {
  readonly repositories = new Map<string, GitRepository>();
  readonly secrets = new Map<string, Secret>();
  readonly renders = new Map<string, Render>();
  readonly events: string[] = [];
  writes = 0;

  readonly client = {
    get: (_: unknown, key: { namespace: string; name: string }) => {
      const found = this.secrets.get(`${key.namespace}/${key.name}`) ?? this.renders.get(key.name);
      return found ? Promise.resolve(found) : Promise.reject(failure(404, "NotFound", "not found"));
    },
    create: (_: unknown, render: Render) => Promise.resolve(this.renders.getOrInsert(render.metadata.name, render)),
    delete: (_: unknown, { name }: { name: string }) => Promise.resolve(this.renders.delete(name)),
    update: (_: unknown, object: GitRepository, options: Record<string, unknown>) => {
      const keys = Object.keys(options).filter((k) => k !== "signal");
      if (keys.join() !== "subresource,dropManagedFields" || options.subresource !== "status") {
        throw new Error(`Unexpected update options: ${keys}`);
      }
      this.writes++;
      this.repositories.set(keyOf(object), cloneJson(object));
      return Promise.resolve(object);
    },
  } as unknown as KubeClient;

  readonly recorder = {
    event: (_: unknown, type: string, reason: string, message: string) => {
      this.events.push(`${type} ${reason} ${message}`);
    },
  };

  /** Stores the GitRepository `t/r` and increments its generation. */
  put(spec: Partial<GitRepository["spec"]> & { url: string }): void {
    const old = this.repositories.get("t/r");
    this.repositories.set("t/r", {
      apiVersion: "convoy.kumodo.io/v1alpha1",
      kind: "GitRepository",
      metadata: { name: "r", namespace: "t", uid: "u", generation: (old?.metadata.generation ?? 0) + 1 },
      spec: { interval: "1m", timeout: "30s", suspend: false, ...spec },
      ...(old?.status ? { status: old.status } : {}),
    });
  }

  putSecret(name: string, values: Record<string, string>): void {
    const data = Object.fromEntries(
      Object.entries(values).map(([k, v]) => [k, new TextEncoder().encode(v).toBase64()]),
    );
    this.secrets.set(`t/${name}`, { apiVersion: "v1", kind: "Secret", metadata: { name, namespace: "t" }, data });
  }

  get status(): NonNullable<GitRepository["status"]> {
    return this.repositories.get("t/r")!.status ?? {};
  }
  get ready(): { status: string; reason: string; message: string } {
    return this.status.conditions!.find((c) => c.type === "Ready")!;
  }
  /** The serialized object and its events, for checking that no credentials leak. */
  get visibleOutput(): string {
    return JSON.stringify([this.repositories.get("t/r") as unknown as JsonValue, this.events]);
  }
}
