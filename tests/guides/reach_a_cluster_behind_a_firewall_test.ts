/**
 * Runs the guide with the real ssh and sshd between two network namespaces, and cuts the tunnel. One control plane
 * stores the manifests of both ends. The test starts itself again inside the namespaces.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../scripts/repository.ts";
import { quoteForShell } from "../../shared/base/format/mod.ts";
import { controlPlaneProgram, goProgram, kubectl } from "../external/kube/binaries.ts";
import { eventually } from "../support/base/mod.ts";
import { run, SEARCH_PATH } from "../support/node/run.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { type Guide, startGuide } from "./harness/guide.ts";
import {
  createNetwork,
  dropPackets,
  findMissingRequirement,
  HUB_ADDRESSES,
  IN_HUB,
  SERVICE_ADDRESS,
  TARGET_ADDRESS,
  UNSHARE,
} from "./tunnel/network.ts";
import { testOutages } from "./tunnel/outage.ts";
import { TunnelPod } from "./tunnel/pod.ts";
import { startHub, startTarget, type TargetSite, WAIT } from "./tunnel/sites.ts";
import { bundledConvoy } from "../support/programs/convoy.ts";

const NAME = "guide: reach a cluster behind a firewall";
const dir = Deno.env.get("CONVOY_TUNNEL_TEST_DIR");
const missing = dir ? undefined : findMissingRequirement();

Deno.test(missing ? `${NAME} (needs ${missing})` : NAME, { ignore: missing !== undefined }, async (t) => {
  if (dir) return await testTunnel(t, dir);
  // Nothing can be downloaded inside the namespaces.
  await Promise.all([
    controlPlaneProgram("kube-apiserver"),
    goProgram("etcd"),
    goProgram("kwok"),
    kubectl(),
    bundledConvoy(),
  ]);
  const temporary = await Deno.makeTempDir({ prefix: "convoy-tunnel-" });
  const { success, stdout, stderr } = await new Deno.Command("unshare", {
    args: [...UNSHARE, Deno.execPath(), "test", "-A", "--no-check", import.meta.filename!],
    env: { PATH: SEARCH_PATH, CONVOY_TUNNEL_TEST_DIR: temporary, TMPDIR: temporary },
  }).output();
  await Deno.remove(temporary, { recursive: true });
  const output = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes)).join("");
  assert.ok(success, output);
  console.log(output);
});

async function addContexts(guide: Guide, { plane }: TargetSite): Promise<void> {
  const config = JSON.parse(await Deno.readTextFile(guide.env["KUBECONFIG"]!));
  const cluster = { server: plane.url, "certificate-authority": join(plane.dir, "certs/apiserver.crt") };
  config.clusters.push({ name: "plane", cluster });
  config.users.push({ name: "plane", user: { token: plane.token } });
  for (const name of ["hub", "edge"]) config.contexts.push({ name, context: { cluster: "plane", user: "plane" } });
  await Deno.writeTextFile(guide.env["KUBECONFIG"]!, JSON.stringify(config));
  await guide.addProgram("kubectl", await kubectlPath(), `--kubeconfig=${guide.env["KUBECONFIG"]}`);
}

async function kubectlPath(): Promise<string> {
  return await run("which", [await kubectl()]);
}

function untilListening(port: number): Promise<unknown> {
  const isListening = async (): Promise<boolean> =>
    (await run(IN_HUB[0]!, [...IN_HUB.slice(1), "ss", "-Hltn", `sport = :${port}`])) !== "";
  return eventually(isListening, { ...WAIT, on: `port ${port} of the hub` });
}

async function testTunnel(t: Deno.TestContext, dir: string): Promise<void> {
  await createNetwork(dir);
  await using stack = new AsyncDisposableStack();
  const [system, target] = await Promise.all([startHub(dir), startTarget()]);
  stack.use(target);
  const guide = stack.use(await startGuide("docs/guides/reach-a-cluster-behind-a-firewall.md", { system }));
  await addContexts(guide, target);
  guide.replace("deploy/tunnel", join(ROOT, "deploy/tunnel"));

  const apiPort = new URL(target.plane.url).port;
  const add = async (...flags: string[]): Promise<string> => {
    const args = ["cluster", "add", "edge", "--name=second", `--target-kubeconfig=${guide.env["KUBECONFIG"]}`];
    const { code, err } = await runConvoy(system.ready.kubeconfig!, ...args, ...flags);
    return `${code} ${err}`;
  };
  const startServer = async (): Promise<TunnelPod> =>
    stack.use(await TunnelPod.start(target.client, "tunnel-server", dir, { enter: IN_HUB }));
  const startClient = async (secrets = {}): Promise<TunnelPod> => {
    const hosts = `${SERVICE_ADDRESS} kubernetes.default.svc\n`;
    return stack.use(await TunnelPod.start(target.client, "tunnel-client", dir, { hosts, secrets }));
  };
  const untilLogged = (pod: TunnelPod, message: RegExp): Promise<unknown> =>
    eventually(() => (assert.match(pod.log, message), true), WAIT);
  let server: TunnelPod;
  let client: TunnelPod;
  let secondKey: string;

  guide.before("-C edge", async () => {
    await guide.sh(`
      ssh-keygen -q -t ed25519 -N '' -f $keys/second
      echo "restrict,port-forwarding,permitlisten=\\"10002\\" $(cat $keys/second.pub)" >> $keys/authorized_keys`);
    secondKey = await guide.sh("cat $keys/second");
  });
  guide.after("client.yaml", async () => {
    server = await startServer();
    client = await startClient();
    await untilListening(10001).catch((error) => assert.fail(`${error.message}\n${server.log}\n${client.log}`));
  });
  guide.after("convoy cluster add", async () => {
    await t.step("the manifests pass a server-side dry run, without a warning of Pod Security", async () => {
      const flags = "--dry-run=server --validate=strict --warnings-as-errors";
      for (const file of ["server", "client"]) {
        // Pod Security checks a Deployment only if its template is new.
        await guide.sh(`sed s/convoy:dev/convoy:new/ ${quoteForShell(ROOT)}/deploy/tunnel/${file}.yaml |
          kubectl --context edge apply ${flags} -f -`);
      }
    });

    await t.step("the hub reaches the API server only through the tunnel, and nothing else through it", async () => {
      // The address is open to the client, so only its configuration keeps the tunnel from connecting.
      (await Deno.connect({ hostname: TARGET_ADDRESS, port: Number(apiPort) })).close();
      const direct = `--server=https://${TARGET_ADDRESS}:${apiPort}`;
      assert.match(await add(direct), /^1 [^]*The hub cannot connect.*ECONNREFUSED[^]*--proxy-url/);
      assert.match(
        await add(direct, "--proxy-url=socks5://proxy.convoy-tunnel.svc:10001"),
        /^1 [^]*the proxy proxy.convoy-tunnel.svc:10001 cannot be used: the server closed the connection\nCheck that the/,
      );
    });

    await t.step("a client opens only its own port, and accepts only the pinned host key", async () => {
      await using squatter = await startClient({ port: "10002" });
      await untilLogged(squatter, /remote port forwarding failed for listen port 10002/);
      await using misled = await startClient({ known_hosts: `hub ${await guide.sh("cat $keys/edge.pub")}` });
      await untilLogged(misled, /Host key verification failed/);
    });

    const isRestored = await t.step(
      "rollouts continue after ssh was killed, and after packets were dropped",
      async () => {
        await startClient({ hub: `${HUB_ADDRESSES[1]}:2222`, port: "10002", key: secondKey });
        await untilListening(10002);
        const flags = ["--server=https://kubernetes.default.svc", "--proxy-url=socks5://proxy.convoy-tunnel.svc:10002"];
        assert.match(await add(...flags), /^0 /);
        await testOutages(system, target.client, [
          { cluster: "edge", cut: () => client.kill().then(() => () => client.run()) },
          { cluster: "second", cut: () => dropPackets(HUB_ADDRESSES[1]) },
        ]);
      },
    );
    assert.ok(isRestored, "the rest of the guide needs both tunnels");
  });
  guide.after("rollout restart", async () => {
    await server.kill();
    await startServer();
    await Promise.all([untilLogged(client, /Permission denied/), untilListening(10002)]);
  });
  await guide.run();
}
