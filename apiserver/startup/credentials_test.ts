/** Tests certificate names, renewal on the server and reloading in clients. */
import assert from "node:assert/strict";
import { NAMESPACES } from "../../shared/api/mod.ts";
import { createMetrics, type Metrics } from "../../shared/base/runtime/mod.ts";
import { createKubeClient, kubeconfigFileTransport, parseKubeconfig } from "../../shared/kube/client/mod.ts";
import { connectWith, DAY, pastClock } from "../../tests/support/apiserver/keys.ts";
import { withServer, withTempDir } from "../../tests/support/apiserver/server.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { captureLogger, eventually } from "../../tests/support/base/mod.ts";

const ROOT = { user: "root", groups: ["system:masters"] };
const WAIT = { every: 25 };

async function daysLeft(metrics: Metrics, series: string): Promise<number> {
  const line = (await metrics.text()).split("\n").find((line) => line.startsWith("convoy_") && line.includes(series));
  return Math.round((Number(line?.split(" ").at(-1)) * 1000 - Date.now()) / DAY);
}

Deno.test("the serving certificate follows the extra names and the advertised URL", () =>
  withTempDir(async (dataDir) => {
    const advertiseUrl = "https://convoy.example:8443";
    let kubeconfig = "";
    await withServer({ dataDir, advertiseUrl, hosts: ["a.example", "b.example"] }, async (server) => {
      kubeconfig = await server.adminKubeconfig();
      assert.equal(parseKubeconfig(kubeconfig, { label: "test" }).server, advertiseUrl);
      for (const name of ["convoy.example", "b.example"]) await connectWith(kubeconfig, server.url, name);
    });
    await withServer({ dataDir, hosts: ["a.example"] }, async (server) => {
      await connectWith(kubeconfig, server.url, "a.example");
      await assert.rejects(connectWith(kubeconfig, server.url, "b.example"), /b\.example/);
    });
  }));

for (const [age, caDays] of [[400, 3250], [3700, 3650]] as const) {
  Deno.test(`a server and its clients that have run for ${age} days use renewed certificates`, () =>
    withTempDir(async (dataDir) => {
      const clock = pastClock(age);
      const metrics = createMetrics();
      const file = `${dataDir}/root`;
      const tokenFile = `${dataDir}/observer`;
      await withServer({ dataDir, metrics, keys: { clock } }, async (server) => {
        await server.writeKubeconfig(file, ROOT);
        await server.writeTokenKubeconfig(tokenFile, "convoy-observer");
        const transports = [await kubeconfigFileTransport(file, { metrics }), await kubeconfigFileTransport(tokenFile)];
        using cleanup = new DisposableStack();
        const clients = transports.map((transport) => cleanup.adopt(createKubeClient(transport), (c) => c.close()));
        await assert.rejects(clients[0]!.list(NAMESPACES), /certificate/);
        assert.equal(await daysLeft(metrics, 'type="client"'), 365 - age);
        clock.time = Date.now();
        for (const client of clients) await eventually(() => client.raw({ method: "GET", path: "/apis" }), WAIT);
        for (const series of ['type="serving"', 'type="client"', "convoy_client_certificate"]) {
          assert.equal(await daysLeft(metrics, series), 365, series);
        }
        assert.equal(await daysLeft(metrics, 'type="ca"'), caDays);
      });
    }));
}

Deno.test("a client follows a Secret volume, and ignores invalid files and a changed current context", () =>
  withTempDir((dir) =>
    withServer({}, (first) =>
      withServer({}, async (second) => {
        /** Replaces all files in the way that the kubelet does, by renaming a symbolic link to a new folder. */
        function mount(files: Record<string, string>): void {
          const folder = Deno.makeTempDirSync({ dir });
          for (const [name, text] of Object.entries(files)) Deno.writeTextFileSync(`${folder}/${name}`, text);
          Deno.symlinkSync(folder, `${dir}/..data_tmp`);
          Deno.renameSync(`${dir}/..data_tmp`, `${dir}/..data`);
        }
        async function issue(server: typeof first, user: string): Promise<Record<string, string>> {
          const files: Record<string, string> = {};
          files.kubeconfig = (await server.kubeconfigFor(user, [])).replaceAll(
            /([a-z-]+)-data: (.*)/g,
            (_, field, data) => {
              files[field] = atob(data);
              return `${field}: ${field}`;
            },
          );
          return files;
        }
        const ann = await issue(first, "ann");
        const bob = await issue(first, "bob");
        mount(ann);
        for (const name of Object.keys(ann)) Deno.symlinkSync(`..data/${name}`, `${dir}/${name}`);
        const clock = new FakeClock();
        const logger = captureLogger();
        const client = createKubeClient(await kubeconfigFileTransport(`${dir}/kubeconfig`, { clock, logger }));
        using _ = { [Symbol.dispose]: () => client.close() };
        for (
          const [files, user] of [
            [{}, "ann"],
            [{ ...ann, kubeconfig: "{" }, "ann"],
            [{ ...ann, "certificate-authority": "" }, "ann"],
            [{ ...bob, "client-key": ann["client-key"]! }, "ann"],
            [{ ...bob, kubeconfig: bob.kubeconfig!.replaceAll(": convoy", ": other") }, "ann"],
            [{ ...bob, kubeconfig: ann.kubeconfig! }, "bob"],
            [await issue(second, "eve"), "eve"],
          ] as const
        ) {
          mount(files);
          await clock.advance(10_000);
          await assert.rejects(client.list(NAMESPACES), new RegExp(`User "${user}" cannot list`));
          assert.deepEqual(logger.lines.splice(0).map((line) => line.level), [user === "ann" ? "error" : "info"]);
        }
      }))
  ));
