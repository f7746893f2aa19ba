/** Runs `convoy cluster add` with a real control plane as the target. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { convoyCommand } from "../../../cli/common/self.ts";
import { type Cluster, CLUSTERS, NAMESPACES, type Secret, SECRETS } from "../../../shared/api/mod.ts";
import {
  createKubeClient,
  keyOf,
  kubeconfigFileTransport,
  kubeconfigTransport,
  parseKubeconfig,
} from "../../../shared/kube/client/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { TcpProxy } from "../../support/base/tcp_proxy.ts";
import { codeBlocks, readPage } from "../../support/docs/markdown.ts";
import { configMap } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { CONFIG_MAPS, NS, startSystem } from "../../harness/system.ts";
import { createKubectl, expectOk } from "../../support/apiserver/kubectl.ts";
import { kubectl as kubectlPath } from "./binaries.ts";
import { startControlPlane } from "./control_plane.ts";
import { ownControlPlane } from "./suite.ts";

const CONTEXT = "arn:aws:eks:eu-west-1:123456789012:cluster/Prod";

function expectFailure({ code, out, err }: CommandResult, message: RegExp): void {
  assert.notEqual(code, 0, out);
  assert.match(err, message);
}

ownControlPlane.test("convoy cluster add", async (t) => {
  await using stack = new AsyncDisposableStack();
  const plane = stack.adopt(await startControlPlane(), (plane) => plane.stop());
  const target = stack.adopt(createKubeClient(await kubeconfigFileTransport(plane.kubeconfig)), (c) => c.close());
  const system = stack.use(await startSystem());
  const hub = system.ready.kubeconfig!;
  const kubectl = createKubectl(await kubectlPath(), system.dir);
  const onTarget = async (args: string) => expectOk(await kubectl(args, undefined, plane.kubeconfig));
  const file = join(plane.dir, "user.kubeconfig");
  const cluster = {
    server: plane.url,
    "certificate-authority": "certs/apiserver.crt",
    "tls-server-name": "kubernetes.default",
  };
  await Deno.writeTextFile(
    file,
    JSON.stringify({
      contexts: [{ name: CONTEXT, context: { cluster: "target", user: "me" } }],
      clusters: [{ name: "target", cluster }],
      users: [{ name: "me", user: { token: plane.token } }],
    }),
  );

  const add = (...args: string[]) => runConvoy(hub, "cluster", "add", CONTEXT, "--target-kubeconfig", file, ...args);
  const getSecret = (name: string) => system.client.get<Secret>(SECRETS, { namespace: NS, name: `${name}-kubeconfig` });
  const stored = async (name: string) => atob((await getSecret(name)).data!.kubeconfig!);
  const storedToken = async (name: string) => parseKubeconfig(await stored(name), { label: name }).user.token!;
  const snapshot = async () => [
    await onTarget("get sa,secret,rolebinding,clusterrolebinding -A -l convoy.kumodo.io/cluster -o name"),
    (await target.list(NAMESPACES, { fieldSelector: "metadata.name=convoy-system" })).items.length,
    (await system.client.list(SECRETS, { namespace: NS })).items,
    (await system.client.list(CLUSTERS)).items.map(keyOf),
  ];

  await t.step("a dry run and rejected commands write nothing", async () => {
    await system.apply(SECRETS, {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { namespace: NS, name: "taken-kubeconfig" },
    });
    const before = await snapshot();
    assert.match(
      expectOk(await add("--dry-run")),
      /cluster-admin created \(dry run\)[^]*Cluster default\/prod created \(dry run\)/,
    );
    const rejected: [string, RegExp][] = [
      ["--name=taken", /Secret default\/taken-kubeconfig exists and was not created by this command/],
      ["--name=c1", /use another --name/],
      ["--name=Not_Valid", /--name takes/],
      ["--label=env=not valid", /on the hub: .*metadata.labels/],
      ["--namespace=missing", /on the hub: .*"missing" not found/],
      ["--cluster-role=missing", /ClusterRole "missing" does not exist/],
      ["--target-namespace=missing", /on the target: .*"missing" not found/],
      ["--target-namespace=", /must not be empty/],
      ["--server=prod:6443", /--server takes an HTTPS URL/],
      ["--proxy-url=nonsense", /proxy-url .* is not an http, https or socks5 address/],
    ];
    for (const [flag, message] of rejected) expectFailure(await add(flag), message);
    expectFailure(
      await runConvoy(plane.kubeconfig, "cluster", "add", "test", "--target-kubeconfig", plane.kubeconfig),
      /on the hub: .*does not serve.*--context/,
    );
    assert.deepEqual(await snapshot(), before);
  });

  await t.step("it needs no flags, and stores the CA and a new token instead of the user's credentials", async () => {
    const [program, ...args] = convoyCommand();
    const { stdout, stderr } = await new Deno.Command(program!, {
      args: [...args, "cluster", "add", CONTEXT],
      cwd: system.dir,
      env: { KUBECONFIG: `missing:${file}:${await Deno.realPath(hub)}`, CONVOY_KUBECONFIG: "" },
    }).output();
    const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
    assert.match(output, /Cluster default\/prod is reachable/);
    const text = await stored("prod");
    const { tls, user } = parseKubeconfig(text, { label: "prod" });
    const pem = await Deno.readTextFile(join(plane.dir, cluster["certificate-authority"]));
    assert.deepEqual(tls, { ca: { pem }, serverName: "kubernetes.default" });
    const printed = output + JSON.stringify(await add("--dry-run"));
    assert.ok(!(text + printed).includes(plane.token) && !printed.includes(user.token!));
  });

  await t.step("running it again changes only what is new, and recreates what is missing", async () => {
    const before = await getSecret("prod");
    const key = { namespace: NS, name: "prod" };
    expectOk(await add("-l", "env=prod,region=eu"));
    for (const flags of [[], ["--cluster-role=cluster-admin"], ["--dry-run"]]) {
      assert.doesNotMatch(expectOk(await add(...flags)), /created|configured|deleted/);
    }
    assert.deepEqual(await getSecret("prod"), before);
    assert.deepEqual((await system.client.get<Cluster>(CLUSTERS, key)).metadata.labels, { env: "prod", region: "eu" });
    await system.client.delete(SECRETS, before.metadata);
    expectOk(await add());
    assert.deepEqual((await getSecret("prod")).data, before.data);
  });

  await t.step("it never points a Cluster to a different cluster", async () => {
    const before = await getSecret("prod");
    const other = join(system.dir, "other");
    const text = system.cluster().kubeconfig();
    await Deno.writeTextFile(other, text);
    const context = /current-context"?: *"?([\w-]+)/.exec(text)![1]!;
    expectFailure(
      await runConvoy(hub, "cluster", "add", context, "--target-kubeconfig", other, "--name=prod"),
      /Cluster default\/prod points to a different cluster/,
    );
    assert.deepEqual(await getSecret("prod"), before);
  });

  await t.step("it reports the hub's current check, and remembers --server", async () => {
    const proxy = stack.adopt(await TcpProxy.start(Number(new URL(plane.url).port)), (proxy) => proxy.close());
    const server = `https://127.0.0.1:${proxy.port}`;
    proxy.mode = "refuse";
    expectFailure(await add("--server", server), /The hub cannot connect[^]*loopback address.*--server/);
    proxy.mode = "pass";
    assert.ok(expectOk(await add()).includes(`reachable at ${server}`));
    expectFailure(await add("--server", plane.url, "--tls-server-name=wrong"), /pass it with --tls-server-name/);
    expectOk(await add("--tls-server-name="));
  });

  await t.step("--target-namespace replaces wider permissions, which a later run does not restore", async () => {
    await onTarget("create namespace apps");
    const before = await snapshot();
    assert.match(expectOk(await add("--target-namespace=apps", "--dry-run")), /:cluster-admin deleted \(dry run\)/);
    assert.deepEqual(await snapshot(), before);
    assert.match(expectOk(await add("--target-namespace=apps")), /:cluster-admin deleted/);
    assert.doesNotMatch(expectOk(await add()), /cluster-admin/);
    await system.repository.commit({ "web/secret.yaml": configMap("web", {}).replace("ConfigMap", "Secret") });
    await system.addRepository();
    await system.addRelease("web", { cluster: "prod" });
    await system.untilRolledOut("web");
    const limited = stack.adopt(
      createKubeClient(kubeconfigTransport(await stored("prod"), { label: "prod" })),
      (c) => c.close(),
    );
    await assert.rejects(limited.list(CONFIG_MAPS), /forbidden/);
    await assert.rejects(limited.delete(CONFIG_MAPS, { namespace: "default", name: "any" }), /forbidden/);
  });

  await t.step("a deleted token is not issued again", async () => {
    for (const kind of ["secret", "serviceaccount"]) {
      const token = await storedToken("prod");
      await onTarget(`delete ${kind} --namespace convoy-system --selector convoy.kumodo.io/cluster=prod`);
      assert.doesNotMatch(expectOk(await add()), /cluster-admin/);
      assert.ok(await storedToken("prod") !== token, `deleting the ${kind} did not change the token`);
    }
  });

  await t.step("the documented command revokes access, and adding the cluster again issues a new token", async () => {
    const token = await storedToken("prod");
    const revoked = stack.adopt(
      createKubeClient(kubeconfigTransport(await stored("prod"), { label: "prod" })),
      (c) => c.close(),
    );
    const command = codeBlocks(readPage("docs/reference/clusters.md"), "sh").find((block) =>
      block.includes("--selector")
    )!;
    await onTarget(command.replace("kubectl --context prod", "").replace(/[\s\\]+/g, " ").trim());
    await eventually(
      async () => (await assert.rejects(revoked.list(CONFIG_MAPS, { namespace: "apps" }), /forbidden|Unauthorized/),
        true),
    );
    expectOk(await add());
    assert.notEqual(await storedToken("prod"), token);
  });

  await t.step(
    "cluster remove revokes the access, but not while a Release needs it or on another cluster",
    async () => {
      const remove = (...args: string[]): Promise<CommandResult> =>
        runConvoy(hub, "cluster", "remove", "prod", "--target-kubeconfig", file, "--yes", ...args);
      expectFailure(await remove(), /it is used by Release default\/web/);
      expectOk(await runConvoy(hub, "delete", "web", "--yes", "--wait"));
      assert.equal(await onTarget("get secret web --namespace apps --ignore-not-found"), "");
      const before = await snapshot();
      expectOk(await remove("--dry-run"));
      const other = ["--target-kubeconfig", join(system.dir, "other"), "--target-context", "c1"];
      expectFailure(await remove(...other), /context "c1" has the cluster ID/);
      assert.deepEqual(await snapshot(), before);
      expectOk(await remove());
      const [access, namespaces, , clusters] = await snapshot();
      assert.deepEqual([access, namespaces, clusters], ["", 1, ["default/c1"]]);
      await assert.rejects(getSecret("prod"), /not found/);
    },
  );
});
