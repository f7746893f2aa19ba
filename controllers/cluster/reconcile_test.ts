import assert from "node:assert/strict";
import { type Cluster, FINALIZER, type Release } from "../../shared/api/mod.ts";
import { failure, type KubeClient } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { WriteThroughCache } from "../../shared/status/release/mod.ts";
import { TargetError, type TargetExpiry, type Targets } from "../../shared/cluster/target/mod.ts";
import { ClusterReconciler, type ClusterReconcilerDeps, PROBE_MS, RETRY_MS } from "./reconcile.ts";

const KEY = "default/prod";
const DAY = 86_400_000;
const signal = new AbortController().signal;

const release = (name: string, metadata: object = {}): Release =>
  ({ metadata: { name, namespace: "default", ...metadata }, spec: { cluster: { name: "prod" } } }) as Release;

/** A reconciler for one Cluster, with fake dependencies that the test controls. */
class Fixture {
  readonly clock = new FakeClock();
  cluster: Cluster | undefined = {
    apiVersion: "convoy.kumodo.io/v1alpha1",
    kind: "Cluster",
    metadata: {
      name: "prod",
      namespace: "default",
      uid: "u",
      generation: 1,
      resourceVersion: "1",
      finalizers: [FINALIZER],
    },
    spec: {
      kubeconfigSecretRef: { name: "k", key: "kubeconfig" },
      inCluster: false,
      qps: 50,
      burst: 100,
      suspend: false,
    },
  };
  /** The Releases in the informer cache. Set `stored` to make the API server return different ones. */
  cached: Release[] = [];
  stored: Release[] | undefined;
  probes = 0;
  writes = 0;
  id = "one";
  down: TargetError | undefined;
  expiry: TargetExpiry | undefined;
  whileWriting = () => {};
  readonly events: string[] = [];
  readonly reconciler = new ClusterReconciler({
    listGrants: () => [],
    client: {
      update: (_: unknown, object: Cluster) => {
        this.writes++;
        this.whileWriting();
        const resourceVersion = String(Number(object.metadata.resourceVersion) + 1);
        const isDeleted = object.metadata.deletionTimestamp && object.metadata.finalizers?.length === 0;
        const written = { ...object, metadata: { ...object.metadata, resourceVersion } };
        this.cluster = isDeleted ? undefined : written;
        return Promise.resolve(written);
      },
      list: () => Promise.resolve({ items: this.stored ?? this.cached }),
    } as unknown as KubeClient,
    targets: {
      probe: () => {
        this.probes++;
        return this.down
          ? Promise.reject(this.down)
          : Promise.resolve({ version: "v1.36.3", resources: 60, id: this.id });
      },
      getExpiry: () => this.expiry,
    } as Partial<Targets> as Targets,
    events: {
      event: (_: unknown, type: string, reason: string, message: string) =>
        this.events.push(`${type} ${reason}: ${message}`),
    } as unknown as ClusterReconcilerDeps["events"],
    clock: this.clock,
    writeCache: new WriteThroughCache(),
    clusters: { get: () => this.cluster } as unknown as ClusterReconcilerDeps["clusters"],
    releases: { byIndex: () => this.cached } as unknown as ClusterReconcilerDeps["releases"],
    random: () => 0.5,
  });

  run = () => this.reconciler.reconcile(KEY, signal);
  condition = (type: string) => findCondition(this.cluster?.status?.conditions, type);
}

Deno.test("ClusterReconciler probes again after a status write conflict", async () => {
  const fixture = new Fixture();
  fixture.whileWriting = () => {
    throw failure(409, "Conflict", "the object has been modified");
  };
  await assert.rejects(fixture.run(), /modified/);
  fixture.whileWriting = () => {};
  await fixture.run();
  assert.equal(fixture.condition("Reachable")?.status, "True");
});

Deno.test("ClusterReconciler reports the version and resource count, and probes again after the interval", async () => {
  const fixture = new Fixture();
  assert.deepEqual(await fixture.run(), { after: PROBE_MS });
  const { version, resources, clusterID } = fixture.cluster!.status!;
  assert.deepEqual([version, resources, clusterID], ["v1.36.3", 60, "one"]);
  assert.equal(fixture.condition("Reachable")?.status, "True");
  await fixture.run();
  assert.equal(fixture.probes, 1);
  await fixture.clock.advance(PROBE_MS);
  await fixture.run();
  assert.deepEqual([fixture.probes, fixture.writes], [2, 1]);
});

Deno.test("ClusterReconciler reports why a cluster is unreachable and retries sooner", async () => {
  const fixture = new Fixture();
  fixture.down = new TargetError("ClusterUnreachable", "Cluster default/prod cannot be used: renew x", {
    problem: "CredentialsRefused",
  });
  assert.deepEqual(await fixture.run(), { after: RETRY_MS });
  const { status, reason, message } = fixture.condition("Reachable")!;
  assert.deepEqual([status, reason, message], ["False", "CredentialsRefused", fixture.down.message]);
  assert.deepEqual(fixture.events, [`Warning CredentialsRefused: ${fixture.down.message}`]);
});

Deno.test("ClusterReconciler requeues a probe if the connection changes during the status write", async () => {
  const fixture = new Fixture();
  fixture.whileWriting = () => {
    fixture.reconciler.probeNext(KEY);
    fixture.whileWriting = () => {};
  };
  assert.deepEqual(await fixture.run(), { after: 1000 });
  assert.deepEqual(await fixture.run(), { after: PROBE_MS });
  assert.equal(fixture.probes, 2);
});

Deno.test("ClusterReconciler emits an event when the cluster is replaced", async () => {
  const fixture = new Fixture();
  await fixture.run();
  fixture.events.length = 0;
  fixture.id = "two";
  fixture.reconciler.probeNext(KEY);
  await fixture.run();
  assert.deepEqual(fixture.events, [
    "Warning ClusterReplaced: The cluster was replaced: the UID of namespace kube-system changed from one to two",
  ]);
});

Deno.test("ClusterReconciler warns about expiring credentials until they are renewed", async () => {
  const fixture = new Fixture();
  const now = fixture.clock.now();
  fixture.expiry = {
    type: "client certificate",
    source: "Secret a/b",
    notBefore: now - 364 * DAY,
    notAfter: now + DAY,
  };
  await fixture.run();
  const { status, reason, message } = fixture.condition("CredentialsExpiring")!;
  assert.deepEqual([status, reason], ["True", "ClientCertificateExpires"]);
  assert.equal(
    message,
    "The client certificate in Secret a/b expires at 2026-01-02T00:00:00Z; renew the kubeconfig",
  );
  assert(fixture.events.includes(`Warning ${reason}: ${message}`), fixture.events.join());
  // For a token that is valid for 360 seconds, the warning starts 36 seconds before it expires.
  fixture.expiry = { type: "token", source: "Secret a/b", notBefore: now, notAfter: now + 3_600_000 / 10 };
  assert.deepEqual(await fixture.run(), { after: 324_000 });
  assert.equal(fixture.condition("CredentialsExpiring"), undefined);
  await fixture.clock.advance(324_000);
  assert.deepEqual(await fixture.run(), { after: 36_000 });
  assert.equal(fixture.condition("CredentialsExpiring")?.reason, "TokenExpires");
  await fixture.clock.advance(36_000);
  await fixture.run();
  assert.equal(fixture.condition("CredentialsExpiring")?.reason, "TokenExpires");
  assert.match(fixture.condition("CredentialsExpiring")!.message, /^The token in Secret a\/b expired at /);
});

Deno.test("ClusterReconciler probes on time after the wall clock was set back", async () => {
  const fixture = new Fixture();
  const { after } = await fixture.run() as { after: number };
  fixture.clock.shiftWallClock(-DAY);
  await fixture.clock.advance(after);
  await fixture.run();
  assert.equal(fixture.probes, 2);
});

Deno.test("ClusterReconciler throttles updates of the Release count", async () => {
  const fixture = new Fixture();
  await fixture.run();
  await fixture.clock.advance(60_000);
  for (let i = 0; i < 100; i++) {
    fixture.cached.push(release(`r${i}`));
    await fixture.run();
  }
  assert.equal(fixture.writes, 2);
  const { after } = await fixture.run() as { after: number };
  await fixture.clock.advance(after);
  await fixture.run();
  assert.deepEqual([fixture.writes, fixture.cluster!.status!.releases], [3, 100]);
});

Deno.test("ClusterReconciler blocks deletion and lists the remaining Releases, including uncached ones", async () => {
  const fixture = new Fixture();
  fixture.cluster!.metadata.deletionTimestamp = "2026-01-01T00:00:00Z";
  fixture.cached = ["f", "e", "d", "c", "b", "a", "g"].map((name) => release(name));
  await fixture.run();
  assert.equal(
    fixture.condition("Deleting")?.message,
    "Releases still reference this Cluster: a, b, c, d, e and 2 more. Delete them first, which also deletes their objects and the data in them unless spec.deletionPolicy is Orphan",
  );
  fixture.cached = [release("a", { deletionTimestamp: "2026-01-01T00:00:00Z" })];
  await fixture.run();
  assert.equal(fixture.condition("Deleting")?.message, "Waiting for terminating Releases: a");
  fixture.cached = [];
  fixture.stored = [release("new")];
  await fixture.run();
  assert.match(fixture.condition("Deleting")!.message, /^Releases still reference this Cluster: new\. /);
  fixture.stored = [];
  assert.deepEqual(await fixture.run(), { await: "change" });
  assert.equal(fixture.cluster, undefined);
});
