/** Tests API server replicas that share one etcd, and their keys through a real host cluster. */
import assert from "node:assert/strict";
import { PROPAGATION_MS } from "../../../apiserver/keys/rotation.ts";
import { resolveIdentity, startApiServer, type StartApiServerOptions } from "../../../apiserver/mod.ts";
import { formatKubeconfig } from "../../../apiserver/startup/kubeconfig.ts";
import { API_SERVICES, type Secret, SECRETS } from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  kubeconfigFileTransport,
  kubeconfigTransport,
  type KubeObject,
} from "../../../shared/kube/client/mod.ts";
import { connectWith, DAY, pastClock } from "../../support/apiserver/keys.ts";
import { captureLogger, eventually } from "../../support/base/mod.ts";
import { startEtcd } from "../../support/storage/etcd.ts";
import { ownControlPlane } from "./suite.ts";
import { startControlPlane } from "./control_plane.ts";

const WAIT = { timeout: 30_000, every: 50 };
const KEYS = { namespace: "default", name: "test-keys" };
const ISSUED = { ...KEYS, name: "test-admin" };
const DB = { ...KEYS, name: "db" };
const API_SERVICE = { name: "v1.keys.example.com" };

ownControlPlane.test("API server replicas with a keys Secret", async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const real = cleanup.adopt(await startControlPlane({ controllers: false }), (plane) => plane.stop());
  const host = cleanup.adopt(createKubeClient(await kubeconfigFileTransport(real.kubeconfig)), (c) => c.close());
  const clock = pastClock(300);
  const logger = captureLogger();
  cleanup.defer(async () => void await Promise.allSettled([host.delete(SECRETS, KEYS), host.delete(SECRETS, ISSUED)]));
  const etcd = cleanup.adopt(await startEtcd({ version: "3.7" }), (e) => e.stop());
  const options: StartApiServerOptions = {
    storage: `etcd:${etcd.url}`,
    hostKubeconfig: real.kubeconfig,
    systemNamespace: KEYS.namespace,
    advertiseUrl: "https://convoy.example",
    keys: {
      secret: KEYS.name,
      encrypt: true,
      apiService: API_SERVICE.name,
      issueSecrets: [{ name: ISSUED.name, identity: resolveIdentity("admin") }],
      clock,
    },
    logger,
  };
  const servers = await Promise.all(
    [0, 1].map(async () => cleanup.adopt(await startApiServer(options), (s) => s.close())),
  );
  const read = async (key = KEYS) => (await host.get<Secret>(SECRETS, key)).data!;
  const issued = async () => atob((await read(ISSUED)).kubeconfig!);
  const assertAccepted = (kubeconfig: string) => Promise.all(servers.map((s) => connectWith(kubeconfig, s.url)));
  const original = await issued();
  const clients = servers.map(({ url }) => {
    const transport = kubeconfigTransport(original.replace(options.advertiseUrl!, url), { label: "test" });
    return cleanup.adopt(createKubeClient(transport), (c) => c.close());
  });
  const assertReadable = async () => {
    for (const client of clients) assert.equal((await client.get<Secret>(SECRETS, DB)).data?.value, btoa("password"));
  };
  const createToken = async () =>
    (await clients[0]!.raw<{ status: { token: string } }>({
      method: "POST",
      path: "/api/v1/namespaces/default/serviceaccounts/convoy-controller-manager/token",
      body: { apiVersion: "authentication.k8s.io/v1", kind: "TokenRequest", spec: {} },
    })).status.token;
  const signer = (token: string) => token.split(".")[0];
  const assertTokenAccepted = (token: string) =>
    assertAccepted(
      formatKubeconfig({ server: servers[0]!.url, caPem: servers[0]!.caPem, user: "u", credential: { token } }),
    );
  const awaitCaBundle = () =>
    eventually(async () => {
      const bundle = (await read())["ca.crt"]!;
      const live = await host.get<KubeObject & { spec: { caBundle?: string } }>(API_SERVICES, API_SERVICE);
      return live.spec.caBundle === bundle && servers.every((s) => btoa(s.caPem) === bundle) &&
        (await issued()).includes(bundle);
    }, WAIT);

  await t.step("replicas that start together agree on all keys", async () => {
    await assertAccepted(original);
    await assertTokenAccepted(await createToken());
    await clients[0]!.create<Secret>(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: DB,
      data: { value: btoa("password") },
    });
    await assertReadable();
  });

  await t.step("the caBundle is set on an APIService that is created late, reapplied or recreated", async () => {
    const spec = {
      group: "keys.example.com",
      version: "v1",
      groupPriorityMinimum: 1,
      versionPriority: 1,
      service: { ...KEYS },
    };
    const apply = (extra = {}) => {
      const object = {
        apiVersion: "apiregistration.k8s.io/v1",
        kind: "APIService",
        metadata: API_SERVICE,
        spec: { ...spec, ...extra },
      };
      return host.apply(API_SERVICES, object, { fieldManager: "helm" }).then(awaitCaBundle);
    };
    cleanup.defer(async () => void await host.delete(API_SERVICES, API_SERVICE));
    await apply();
    await apply();
    await host.patch(API_SERVICES, API_SERVICE, { type: "merge", body: { spec: { caBundle: null } } });
    await awaitCaBundle();
    await host.delete(API_SERVICES, API_SERVICE);
    await apply({ insecureSkipTLSVerify: true });
  });

  await t.step("deleted Secrets are recreated", async () => {
    const before = await read();
    for (const key of [KEYS, ISSUED]) await host.delete(SECRETS, key);
    assert.deepEqual(await eventually(read, WAIT), before);
    await assertAccepted(await eventually(issued, WAIT));
  });

  await t.step("new keys are trusted before they are used, and old credentials stay valid", async () => {
    const metadata = { annotations: { "convoy.kumodo.io/rotate": "ca,signing,encryption" } };
    const before = await read();
    const token = await createToken();
    await host.patch(SECRETS, KEYS, { type: "merge", body: { metadata } });
    await eventually(async () => (await read())["rotation.json"], WAIT);
    await awaitCaBundle();
    await assertAccepted(original);
    assert.equal(signer(await createToken()), signer(token));
    const staged = await issued();

    clock.time += PROPAGATION_MS;
    await eventually(async () => (await read())["ca.pem"] !== before["ca.pem"], WAIT);
    await awaitCaBundle();
    await assertAccepted(staged);
    assert.notEqual(signer(await createToken()), signer(token));
    for (const each of [token, await createToken()]) await assertTokenAccepted(each);
    await eventually(() => logger.messages().some((text) => text.startsWith("Stored values were rewritten")), WAIT);
    await assertReadable();

    await host.patch(SECRETS, KEYS, { type: "merge", body: { data: { "previous-ca.crt": null } } });
    await eventually(() => servers.every((s) => !s.caPem.includes(atob(before["ca.crt"]!))), WAIT);
    await awaitCaBundle();
    for (const server of servers) await assert.rejects(connectWith(staged, server.url));
    await assertAccepted(await issued());
  });

  await t.step("the issued kubeconfig and the signing key are renewed in time", async () => {
    const before = await issued();
    clock.time += 250 * DAY;
    await eventually(
      async () => await issued() !== before && JSON.parse(atob((await read())["rotation.json"]!)).signingKey,
      WAIT,
    );
    await assertAccepted(await issued());
    assert.deepEqual(logger.lines.filter((line) => line.level === "error"), []);
  });

  await t.step("a server without the keys does not start on the same etcd", async () => {
    await assert.rejects(startApiServer({ ...options, keys: { secret: "other" } }), /default\/other does not exist/);
    await assert.rejects(read({ ...KEYS, name: "other" }), /not found/);
  });
});
