/** Runs the registry reconciler against a fake API server and a fake clock. @module */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  API_VERSION,
  type Release,
  type RequestedArtifact,
  requestedArtifact,
  type Secret,
  SECRETS,
} from "../../../shared/api/mod.ts";
import { DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import type { KubeObject, Resource } from "../../../shared/kube/client/mod.ts";
import { FakeClock } from "../base/fake_clock.ts";
import type { ArtifactRequest } from "../../../controllers/sources/common/mod.ts";
import type { Registry } from "../../../controllers/sources/common/registry_cache.ts";
import { type RegistryDeps, RegistryReconciler } from "../../../controllers/sources/common/registry_reconciler.ts";
import { createTinyServer } from "../base/mod.ts";

/** A test harness for the HelmRegistry or OCIRegistry `t/r`. */
export class RegistryHarness<T extends Registry> {
  readonly server = createTinyServer();
  readonly clock = new FakeClock();
  readonly store: DiskArtifactStore;
  readonly workDir: string;
  readonly events: string[] = [];
  readonly recorder = {
    event: (_: unknown, type: string, reason: string, message: string) => {
      this.events.push(`${type} ${reason} ${message}`);
    },
  };
  /** The artifacts that Releases request. */
  requests: ArtifactRequest[] = [];
  #reconciler: RegistryReconciler<T>;

  private constructor(
    readonly folder: string,
    private readonly resource: Resource,
    private readonly open: (env: RegistryHarness<T>) => RegistryDeps<T>["open"],
  ) {
    this.store = new DiskArtifactStore(join(folder, "data"), { clock: this.clock });
    this.workDir = join(folder, "work");
    this.#reconciler = this.#start();
  }

  static async create<T extends Registry>(
    resource: Resource,
    open: (env: RegistryHarness<T>) => RegistryDeps<T>["open"],
  ): Promise<RegistryHarness<T>> {
    return new RegistryHarness(await mkdtemp(join(tmpdir(), "convoy-registry-")), resource, open);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await rm(this.folder, { recursive: true, force: true });
  }

  #start(): RegistryReconciler<T> {
    return new RegistryReconciler<T>({
      client: this.server.client,
      artifacts: this.store,
      events: this.recorder,
      clock: this.clock,
      resource: this.resource,
      get: () => this.object,
      artifactRequests: () => this.requests,
      open: this.open(this),
      artifactUrl: "http://me:1/",
      random: () => 0.5,
    });
  }

  /** Simulates a controller restart, which discards all in-memory state. */
  restart(): void {
    this.#reconciler = this.#start();
  }

  /** Stores the registry and increments its generation. */
  put(spec: Partial<T["spec"]> & { url: string }): void {
    const old = this.object;
    this.server.objects.set(`${this.resource.plural}/t/r`, {
      apiVersion: API_VERSION,
      kind: this.resource.kind,
      metadata: { name: "r", namespace: "t", uid: "u", generation: (old?.metadata.generation ?? 0) + 1 },
      spec: { interval: "1m", timeout: "30s", suspend: false, insecure: true, ...spec },
      ...(old?.status ? { status: old.status } : {}),
    } as KubeObject);
  }

  putSecret(name: string, values: Record<string, string>): void {
    const data = Object.fromEntries(Object.entries(values).map(([k, v]) => [k, btoa(v)]));
    const secret: Secret = { apiVersion: "v1", kind: "Secret", metadata: { name, namespace: "t" }, data };
    this.server.objects.set(`${SECRETS.plural}/t/${name}`, secret);
  }

  /** Requests the artifacts that Releases with these sources would need. */
  request(...sources: Release["spec"]["source"][]): void {
    this.requests = sources.map((source) => requestedArtifact({ source }) as RequestedArtifact).map((
      { name, reference },
    ) => ({
      name,
      reference,
    }));
  }

  /** Reconciles once and returns the requeue delay, or "change". Throws if files remain in the work directory. */
  async reconcile(): Promise<number | string> {
    const action = await this.#reconciler.reconcile("t/r", new AbortController().signal);
    const left = await readdir(this.workDir).catch(() => []);
    if (left.length > 0) throw new Error(`Files remain in the work directory: ${left.join()}`);
    return "after" in action ? action.after : action.await;
  }

  get object(): T | undefined {
    return this.server.objects.get(`${this.resource.plural}/t/r`) as T | undefined;
  }
  get status(): NonNullable<T["status"]> {
    return this.object!.status ?? {};
  }
  get ready(): { status: string; reason: string; message: string } {
    return this.status.conditions!.find((c) => c.type === "Ready")!;
  }
  /** Number of status writes. */
  get writes(): number {
    return this.server.log.filter((line) => line.startsWith("update")).length;
  }
  /** The serialized object and its events, for checking that no credentials leak. */
  get visibleOutput(): string {
    return JSON.stringify([this.object, this.events]);
  }

  /** Number of files in the artifact store. */
  async storedFileCount(): Promise<number> {
    const all = await readdir(join(this.folder, "data/artifacts/blobs"), { recursive: true, withFileTypes: true })
      .catch(() => []);
    return all.filter((entry) => entry.isFile()).length;
  }

  /** Returns the files of `status.artifacts[n]` by path. */
  async files(n = 0): Promise<Record<string, string>> {
    const { digest, revision, lastUpdateTime } = this.status.artifacts![n]!;
    const ref = { digest: digest!, revision: revision!, lastUpdateTime: lastUpdateTime! };
    const out: Record<string, string> = {};
    for (const file of await this.store.files(ref, "")) out[file.path] = new TextDecoder().decode(await file.read());
    return out;
  }
}
