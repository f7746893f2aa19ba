/** Runs the guide to adding clusters, with a real SOCKS5 proxy and a real reverse SSH tunnel. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type Cluster, CLUSTERS, SECRETS } from "../../shared/api/mod.ts";
import { parseKubeconfig } from "../../shared/kube/client/mod.ts";
import { startSshd } from "../external/services/git_sshd.ts";
import { freePort } from "../support/base/ports.ts";
import { startProxy } from "../support/base/proxies.ts";
import { configMap } from "../harness/manifests.ts";
import { condition, CONFIG_MAPS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: add a cluster", async () => {
  await using proxy = await startProxy("socks5");
  await using sshd = await startSshd();
  await using guide = await startGuide("docs/guides/add-a-cluster.md", {
    clusters: [],
    unregistered: ["staging", "prod-eu", "prod-us", "factory", "edge"],
  });
  const { system } = guide;
  const identity = join(guide.home, "identity");
  const knownHosts = join(guide.home, "known_hosts");
  await Deno.writeTextFile(identity, sshd.identity, { mode: 0o600 });
  await Deno.writeTextFile(knownHosts, sshd.knownHosts);
  // With -v, ssh reports when the tunnel is open.
  const options = ["-v", "-F", "none", "-i", identity, "-o", `UserKnownHostsFile=${knownHosts}`, "-p", `${sshd.port}`];
  await guide.addProgram("ssh", "/usr/bin/ssh", ...options);
  guide.background("ssh -N", /remote forward success/);

  const edge = new URL(parseKubeconfig(guide.cluster("edge").kubeconfig(), { label: "edge" }).server);
  const tunnel = `127.0.0.1:${await freePort()}`;
  guide.replace("socks5://proxy.example.com:1080", proxy.url);
  guide.replace("0.0.0.0:16443:edge.internal:6443", `${tunnel}:${edge.host}`);
  guide.replace("tunnel@bastion.example.com", `${sshd.user}@127.0.0.1`);
  guide.replace("https://bastion.example.com:16443", `https://${tunnel}${edge.pathname}`);
  guide.replace("edge.internal", "localhost");
  await guide.run();

  const { items } = await system.client.list<Cluster>(CLUSTERS);
  assert.deepEqual(items.map(({ metadata }) => metadata.name), ["edge", "factory", "prod-eu", "prod-us"]);
  assert.ok(!(await system.client.list(SECRETS)).items.some(({ metadata }) => metadata.name.startsWith("staging")));
  const listAccess = (context: string): Promise<string> =>
    guide.sh(`kubectl --context ${context} get sa,secret,clusterrolebinding -A -l convoy.kumodo.io/cluster -o name`);
  assert.equal(await listAccess("staging"), "");
  assert.match(await listAccess("prod-eu"), /convoy.default.prod-eu:cluster-admin/);

  await system.repository.commit({ "web/web.yaml": configMap("web", {}, "default") });
  await system.addRepository();
  for (const cluster of ["factory", "edge"]) {
    await system.addRelease(cluster, { cluster, path: "web" });
    await system.untilRolledOut(cluster);
    assert.ok(await guide.read(cluster, CONFIG_MAPS, "default", "web"));
  }
  assert.ok(proxy.targets.includes(edge.host), "Convoy did not use the proxy");

  await guide.stopBackground();
  await system.until("edge", (release) => condition(release, "Healthy")?.status === "Unknown", "the tunnel's outage");
  assert.ok(await guide.read("edge", CONFIG_MAPS, "default", "web"));
});
