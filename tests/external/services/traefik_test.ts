/** The real Traefik in front of a target cluster, at a path prefix as with Rancher. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Cluster, CLUSTERS, RELEASES } from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  ignoreNotFound,
  kubeconfigTransport,
  parseKubeconfig,
} from "../../../shared/kube/client/mod.ts";
import { findCondition } from "../../../shared/kube/controller/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { freePort } from "../../support/base/ports.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";
import { configMap } from "../../harness/manifests.ts";
import { condition, CONFIG_MAPS, hasCondition, NS, startSystem } from "../../harness/system.ts";

const PREFIX = "/k8s/clusters/c-1";
const WAIT = { timeout: 90_000, every: 50 };

/** `alternate` sends every second request to another proxy, which has no route. */
type Routing = "routed" | "alternate" | "none";

async function startTraefik(backend: string) {
  const dir = await Deno.makeTempDir();
  const [port, unrouted] = [await freePort(), await freePort()];
  const { origin, pathname } = new URL(backend);
  await Deno.mkdir(join(dir, "dynamic"));
  const process = new Deno.Command(join(await condaBin("traefik"), "traefik"), {
    args: [
      `--entryPoints.front.address=127.0.0.1:${port}`,
      `--entryPoints.unrouted.address=127.0.0.1:${unrouted}`,
      `--providers.file.directory=${join(dir, "dynamic")}`,
      "--providers.providersThrottleDuration=10ms",
      "--serversTransport.insecureSkipVerify=true",
      "--global.checkNewVersion=false",
      "--global.sendAnonymousUsage=false",
    ],
    stdout: "null",
  }).spawn();
  const server = `https://127.0.0.1:${port}`;
  const connect = (token: string, prefix = PREFIX): string =>
    JSON.stringify({
      "current-context": "c",
      contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
      clusters: [{ name: "c", cluster: { server: server + prefix, "insecure-skip-tls-verify": true } }],
      users: [{ name: "u", user: { token } }],
    });
  async function route(routing: Routing, token: string): Promise<void> {
    const urls = routing === "alternate" ? [origin, `http://127.0.0.1:${unrouted}`] : [origin];
    const router = { entryPoints: ["front"], tls: {}, service: "api", middlewares: ["strip", "add"] };
    const http = {
      routers: {
        ...(routing !== "none" && { cluster: { ...router, rule: `PathPrefix(\`${PREFIX}\`)` } }),
        // This route shows when the configuration is active.
        marker: { ...router, service: "direct", rule: `PathPrefix(\`/${routing}\`)` },
      },
      middlewares: {
        strip: { stripPrefix: { prefixes: [PREFIX, `/${routing}`] } },
        add: { addPrefix: { prefix: pathname } },
      },
      services: {
        api: { loadBalancer: { servers: urls.map((url) => ({ url })) } },
        direct: { loadBalancer: { servers: [{ url: origin }] } },
      },
    };
    await Deno.writeTextFile(join(dir, "next"), JSON.stringify({ http }));
    await Deno.rename(join(dir, "next"), join(dir, "dynamic", "routes.yaml"));
    const client = createKubeClient(kubeconfigTransport(connect(token, `/${routing}`), { label: "test" }));
    await eventually(() => client.raw({ method: "GET", path: "/version" }), WAIT).finally(() => client.close());
  }
  return {
    connect,
    route,
    async [Symbol.asyncDispose]() {
      process.kill("SIGKILL");
      await process.status;
      await Deno.remove(dir, { recursive: true });
    },
  };
}

Deno.test(
  "Traefik's 404 is an outage, and never proof that objects are gone",
  { ignore: !hasMicromamba },
  async () => {
    await using system = await startSystem();
    const config = parseKubeconfig(system.cluster().kubeconfig(), { label: "test" });
    const token = config.user.token!;
    await using traefik = await startTraefik(config.server);
    await traefik.route("routed", token);
    await system.addCluster("proxied", traefik.connect(token));
    const names = Array.from({ length: 12 }, (_, i) => `app-${i}`);
    await system.repository.commit(
      Object.fromEntries(names.map((n) => [`${n}/map.yaml`, configMap(n, { k: "v" }, NS)])),
    );
    await system.addRepository();
    for (const name of names) {
      await system.addRelease(name, {
        cluster: "proxied",
        spec: { drift: { mode: "Correct" } },
      });
    }
    for (const name of names) await system.untilRolledOut(name);
    const target = await system.cluster().client();
    const listMaps = async () =>
      (await target.list(CONFIG_MAPS, { namespace: NS })).items.filter((m) => names.includes(m.metadata.name));
    const before = await listMaps();
    assert.equal(before.length, names.length);

    await traefik.route("none", token);
    // An outage of the backend ends the watches, which Traefik would otherwise keep open.
    system.cluster().faults.set({ down: true });
    for (const name of names) {
      const release = await system.until(
        name,
        (r) => ["Healthy", "InSync"].every((t) => !hasCondition(r, t, "True")),
        "the outage",
      );
      for (const type of ["Healthy", "InSync"]) assert.equal(condition(release, type)?.reason, "ClusterUnreachable");
    }
    await eventually(async () => {
      const { status } = await system.client.get<Cluster>(CLUSTERS, { namespace: NS, name: "proxied" });
      assert.match(findCondition(status?.conditions, "Reachable")!.message, /returned 404 without a Status/);
      return true;
    }, WAIT);
    system.cluster().faults.set({});
    await traefik.route("routed", token);
    for (const name of names) await system.untilRolledOut(name);
    assert.deepEqual(await listMaps(), before);

    await traefik.route("alternate", token);
    for (const name of names) await system.client.delete(RELEASES, { namespace: NS, name });
    for (const name of names) {
      await eventually(async () => {
        const release = await ignoreNotFound(system.release(name));
        return !release || condition(release, "Applied")?.reason === "ClusterUnreachable";
      }, WAIT);
    }
    const remaining = (await system.client.list(RELEASES)).items.map((release) => release.metadata.name);
    assert.deepEqual((await listMaps()).filter((map) => !remaining.includes(map.metadata.name)), []);
    await traefik.route("routed", token);
    await eventually(async () => (await system.client.list(RELEASES)).items.length === 0, WAIT);
    assert.deepEqual(await listMaps(), []);
    target.close();
  },
);
