/** Renders the chart with the manual's values for cloud identities, a proxy and a company CA. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { ROOT } from "../../../scripts/repository.ts";
import { PluginAllowlist } from "../../../shared/base/programs/mod.ts";
import { parseDocuments, parseYaml } from "../../../shared/base/yaml/mod.ts";
import { pinnedProgram } from "../kube/binaries.ts";
import { readPage, yamlExamples } from "../../support/docs/markdown.ts";
import { execFileSync } from "node:child_process";

interface Container {
  args: string[];
  env: { name: string; value?: string }[];
  volumeMounts: { name: string; mountPath: string }[];
}
interface Rendered {
  kind: string;
  metadata: { name: string; annotations?: object };
  data: Record<string, string>;
  spec: {
    template: {
      metadata: { annotations?: object };
      spec: { initContainers?: Container[]; containers: [Container]; volumes: { name: string }[] };
    };
  };
}

const examples = (page: string, file: string) =>
  yamlExamples(readPage(page)).filter((text) => text.startsWith(`# ${file}`));

/** Returns a function that finds a rendered object by kind and name suffix. */
async function render(values: string): Promise<(kind: string, name: string) => Rendered> {
  const args = ["template", "convoy", join(ROOT, "deploy/chart"), "--values=-"];
  const text = execFileSync(await pinnedProgram("helm"), args, { input: values, encoding: "utf8" });
  const objects = parseDocuments(text).map(({ value }) => value as unknown as Rendered);
  return (kind, name) => objects.find((object) => object?.kind === kind && object.metadata.name === `convoy-${name}`)!;
}

Deno.test("chart: the manual's EKS, GKE and AKS values install the plugins and allow their kubeconfigs", async () => {
  const servers = [
    "https://AB12.gr7.eu-west-1.eks.amazonaws.com",
    "https://203.0.113.10",
    "https://a.hcp.azmk8s.io:443",
  ];
  const values = examples("docs/operations/credentials.md", "values.yaml");
  const kubeconfigs = examples("docs/operations/credentials.md", "kubeconfig");
  const checksums = new Set<string>();
  for (const [i, server] of servers.entries()) {
    const find = await render(values[i]!);
    const allowlist = PluginAllowlist.parse(find("ConfigMap", "credential-plugins").data["allowlist.yaml"]!);
    const { exec } = parseYaml(kubeconfigs[i]!).value as { exec: { command: string; args: string[] } };
    const { command } = allowlist.authorize({ ...exec, env: {}, namespace: "fleet", server: new URL(server) });
    assert.equal(command, `/plugins/${exec.command}`);
    for (const process of ["controller-manager", "observer"]) {
      const { metadata, spec: { initContainers, containers: [main], volumes } } =
        find("Deployment", process).spec.template;
      assert.ok(find("ServiceAccount", process).metadata.annotations);
      assert.ok(main.args.includes("--credential-plugins=/etc/convoy/credential-plugins/allowlist.yaml"));
      const mounted = (path: string) => main.volumeMounts.find(({ mountPath }) => mountPath === path)?.name;
      assert.equal(mounted("/plugins"), initContainers![0]!.volumeMounts[0]!.name);
      for (const path of ["/plugins", "/etc/convoy/credential-plugins"]) {
        assert.ok(volumes.some(({ name }) => name === mounted(path)));
      }
      checksums.add(JSON.stringify(metadata.annotations));
    }
    assert.equal(find("StatefulSet", "apiserver").spec.template.spec.initContainers, undefined);
  }
  assert.equal(checksums.size, 3, "a changed allowlist must restart the pods");
  for (const text of examples("docs/operations/credentials.md", "credential-plugins.yaml")) PluginAllowlist.parse(text);
});

Deno.test("chart: every process gets the proxy and the CA bundle", async () => {
  const find = await render(
    examples("docs/operations/networking.md", "values.yaml").find((text) => text.includes("caBundle"))!,
  );
  for (
    const object of [
      find("StatefulSet", "apiserver"),
      find("Deployment", "controller-manager"),
      find("Deployment", "observer"),
    ]
  ) {
    const [{ env, volumeMounts }] = object.spec.template.spec.containers;
    assert.deepEqual(env.slice(1).map(({ name, value }) => `${name}=${value}`), [
      ...object.metadata.name === "convoy-observer" ? ["CONVOY_INSPECT_LISTEN=0.0.0.0:7444"] : [],
      "HTTPS_PROXY=http://proxy.example.com:3128",
      "NO_PROXY=$(KUBERNETES_SERVICE_HOST),.svc,.cluster.local,.corp.example.com,10.0.0.0/8",
      "SSL_CERT_FILE=/etc/convoy/ca-bundle/ca.crt",
    ]);
    assert.ok(volumeMounts.some(({ mountPath }) => mountPath === "/etc/convoy/ca-bundle"));
  }
});

Deno.test("chart: the observer's port is not a flag, which the image of version 0.1.0 would reject", async () => {
  const [{ args, env }] = (await render("image: {tag: 0.1.0}"))("Deployment", "observer").spec.template.spec.containers;
  assert.doesNotMatch(args.join(), /--inspect-listen/);
  assert.equal(env.find(({ name }) => name === "CONVOY_INSPECT_LISTEN")?.value, "0.0.0.0:7444");
});
