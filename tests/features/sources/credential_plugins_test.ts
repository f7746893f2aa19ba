/** Rolls out a chart with credentials that all come from allowed plugins. */
import { API_VERSION, HELM_REGISTRIES, SECRETS } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { FakeRegistry, tarGz } from "../../support/base/mod.ts";
import { standInProgram } from "../../support/base/stand_in_program.ts";
import { NS, startSystem } from "../../harness/system.ts";

interface Kubeconfig {
  users: [{ user: Record<string, unknown> }];
}

Deno.test("--credential-plugins provides the credentials of a Cluster, a HelmRegistry and a chart dependency", async () => {
  await using registry = await FakeRegistry.start({ login: { username: "robot", password: "hunter2" } });
  await using helper = await standInProgram(
    "docker-credential-cloud",
    `echo '{"Username":"robot","Secret":"hunter2"}'`,
  );
  await using plugin = await standInProgram("plugin", 'cat "$DIR/credential"');
  const credentialPlugins = `${plugin.dir}/allowlist.yaml`;
  const entries = [helper, plugin].map(({ path }) => ({ command: path, namespaces: [NS], servers: ["*"] }));
  await Deno.writeTextFile(credentialPlugins, JSON.stringify(entries));
  await using system = await startSystem({ flags: { credentialPlugins } });

  const kubeconfig = parseYaml(system.cluster().kubeconfig()).value as unknown as Kubeconfig;
  const { user } = kubeconfig.users[0];
  const apiVersion = "client.authentication.k8s.io/v1";
  const decode = (field: string) => user[field] && atob(String(user[field]));
  const status = {
    token: user["token"],
    clientCertificateData: decode("client-certificate-data"),
    clientKeyData: decode("client-key-data"),
  };
  await Deno.writeTextFile(`${plugin.dir}/credential`, JSON.stringify({ apiVersion, kind: "ExecCredential", status }));
  kubeconfig.users[0].user = { exec: { apiVersion, command: "plugin" } };
  await system.addCluster("cloud", JSON.stringify(kubeconfig));

  for (
    const [name, extra] of [["lib", ""], ["web", "dependencies: [{name: lib, version: 1.0.0, repository: '@charts'}]"]]
  ) {
    const data = await tarGz({
      [`${name}/Chart.yaml`]: `apiVersion: v2\nname: ${name}\nversion: 1.0.0\n${extra}`,
      [`${name}/templates/map.yaml`]: `{apiVersion: v1, kind: ConfigMap, metadata: {name: ${name}}}`,
    });
    registry.push(name!, "1.0.0", [{ mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip", data }]);
  }
  const metadata = { name: "charts", namespace: NS };
  const stringData = { ".dockerconfigjson": '{"credsStore": "cloud"}' };
  await system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData });
  const spec = { url: registry.url, insecure: true, secretRef: { name: "charts" } };
  await system.apply(HELM_REGISTRIES, { apiVersion: API_VERSION, kind: "HelmRegistry", metadata, spec });
  const source = { chart: { registry: "charts", name: "web", version: "1.0.0" } };
  await system.addRelease("web", { cluster: "cloud", spec: { source } });
  await system.untilRolledOut("web");
});
