/**
 * Tests which chart and images Convoy reports for an application that Argo CD or Flux deploys. Also tests what the root
 * Release keeps when an application can no longer be converted to a Release.
 */
import assert from "node:assert/strict";
import { API_VERSION, CONFIG_MAPS, NAMESPACES, SECRETS } from "../../../shared/api/mod.ts";
import { APPLICATIONS, installApplications } from "../../support/following/applications.ts";
import { type DeployedByTool, testDeployed } from "../../support/following/deployed_by_tool.ts";
import { ARGO_REPOSITORY, FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { type Files, type Followed, testFollowing } from "../../support/following/root.ts";
import { application, documents } from "../../support/import/argocd.ts";
import { kustomization } from "../../support/import/flux_repository.ts";

const DEPLOYMENTS = { group: "apps", version: "v1", kind: "Deployment", plural: "deployments", namespaced: true };

function web(name: string, image: string, chart: string, labels: object = {}): object {
  const metadata = { name, namespace: "default", labels: { "helm.sh/chart": chart, ...labels } };
  const template = { metadata: { labels: { app: name } }, spec: { containers: [{ name: "web", image }] } };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata,
    spec: { selector: { matchLabels: { app: name } }, template },
  };
}

const withWorkload = (followed: Followed, files: Files = {}): Followed => ({
  ...followed,
  files: {
    ...followed.files,
    "charts/app/templates/app.yaml": JSON.stringify(
      web("{{ .Release.Name }}", "example.com/web:{{ .Values.tag }}", "app-{{ .Chart.Version }}"),
    ),
    ...files,
  },
});

const until = ({ fleet }: DeployedByTool, line: string, expected: RegExp) =>
  fleet.until(() => fleet.output(line), expected);

testDeployed("an observed application has the version that runs", withWorkload(ARGO_REPOSITORY), async (tool) => {
  const { fleet, root } = tool;
  const sync = (tag: string, chart: string) =>
    tool.deploy("argocd-controller", DEPLOYMENTS, web("cart", `example.com/web:${tag}`, chart));
  await until(tool, "get releases -o wide", /^cart.c1 .* app-1.0.0,web:1 \(in Git\) /m);
  await sync("1", "app-1.0.0");
  await until(
    tool,
    "get releases -o wide",
    /^cart.c1 .* Ready,Observed,Matching .* main@sha1:\w+ +app-1.0.0,web:1 {3}/m,
  );
  assert.match(
    await fleet.output("status c1"),
    /^Release: .*\nApplications: +1 of 2 failing, 1 ready\nState: +Ready$/m,
  );

  const commit = await root.push({
    "root/tags/cart": "2",
    "charts/app/Chart.yaml": "{apiVersion: v2, name: app, version: 1.1.0}",
  });
  const behind =
    /^Chart: +app-1.0.0 -> app-1.1.0 \(in Git\)\nImages: +example.com\/web:1 -> example.com\/web:2 \(in Git\)$/m;
  await until(tool, "status cart", behind);
  assert.match(await fleet.output("get releases -o wide"), new RegExp(`^cart.c1 .*${commit.slice(0, 7)}`, "m"));
  fleet.convoy.killProcess("observer");
  fleet.convoy.startProcess("observer");
  await fleet.run(60);
  assert.match(await fleet.output("status cart"), behind);

  await sync("hotfix", "app-1.1.0");
  await until(tool, "status cart", /^Chart: +app-1.1.0\nImages: +\S+:hotfix -> \S+:2 \(in Git\)$/m);
  await sync("2", "app-1.1.0");
  await until(tool, "get releases -o wide", /^cart.c1 .* main@sha1:\w+ +app-1.1.0,web:2 {3}/m);
  await root.recordSwitched("Application argocd/cart");
  await until(tool, "get releases -o wide", /^cart.c1 .* Ready .* main@sha1:\w+ +app-1.1.0,web:2 {3}/m);
  assert.deepEqual(Object.keys((await root.get("cart.c1")).status!.versions!), ["running"]);
});

testDeployed(
  "the version of an observed application has no Secret data",
  withWorkload(FLUX_REPOSITORY, {
    "pay/release.yaml": fluxChart("pay", "1", { valuesFrom: [{ kind: "Secret", name: "values" }] }),
  }),
  async (tool) => {
    const metadata = { name: "values", namespace: "default" };
    const stringData = { "values.yaml": "other: hunter2" };
    await tool.deploy("user", SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData });
    const sync = (tag: string) =>
      tool.deploy("helm-controller", DEPLOYMENTS, web("pay", `example.com/web:${tag}`, "app-1.0.0"));
    await sync("1");
    await tool.fleet.run(120);
    await until(tool, "status default/pay", /^Images: +example.com\/web:1$/m);
    await tool.root.push({
      "pay/release.yaml": fluxChart("pay", "2", { valuesFrom: [{ kind: "Secret", name: "values" }] }),
    });
    await until(tool, "status default/pay", /^Images: +example.com\/web:1 -> example.com\/web:2 /m);
    await sync("hotfix");
    await until(tool, "status default/pay", /^Images: +example.com\/web:hotfix -> example.com\/web:2 /m);

    const valuesFrom = [{ kind: "Secret", name: "values", valuesKey: "tag", targetPath: "tag" }];
    const setSecret = (tag: string) =>
      tool.deploy("user", SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: { ...stringData, tag } });
    await setSecret("newer-secret");
    await tool.root.push({ "pay/release.yaml": fluxChart("pay", "2", { valuesFrom, values: {} }) });
    await until(tool, "status default/pay", /^Images: .* -> example.com\/web:\[redacted\] /m);
    await sync("earlier-secret");
    await until(tool, "status default/pay", /^Images: +example.com\/web:\[redacted\]/m);
    // The tag of the running image came from a Secret. The status must still redact it after a commit sets the new tag
    // `3` in Git.
    await tool.root.push({
      "pay/release.yaml": fluxChart("pay", "3", { valuesFrom: [{ kind: "Secret", name: "values" }] }),
    });
    await until(tool, "status default/pay", /^Images: +example.com\/web:\[redacted\] -> example.com\/web:3 /m);
  },
);

testDeployed(
  "only the objects that the tool deploys for an application are readable",
  withWorkload(FLUX_REPOSITORY),
  async (tool) => {
    const path = `/apis/${API_VERSION}/namespaces/default/releases/pay.default.c1`;
    const read = async (subresource: string) =>
      JSON.stringify(await tool.fleet.convoy.client.raw({ method: "GET", path: `${path}/${subresource}` }));
    const mark = (name: string) => ({
      "helm.toolkit.fluxcd.io/name": name,
      "helm.toolkit.fluxcd.io/namespace": "default",
    });
    for (
      const [manager, labels, isReadable] of [
        ["kubectl", {}, false],
        ["helm-controller", mark("other"), false],
        ["helm-controller", mark("pay"), true],
      ] as const
    ) {
      await tool.deploy(manager, DEPLOYMENTS, web("pay", "example.com/web:live", "app-1.0.0", labels));
      await tool.fleet.run(20);
      const { renderRef } = (await tool.root.get("pay.default.c1")).status!.next!;
      assert.equal((await read(`diff?from=${renderRef}&to=live&values=true`)).includes("web:live"), isReadable);
      assert.equal((await read("objects")).includes('"kind":"Pod"'), isReadable);
    }
  },
);

testDeployed("an object that the other tool does not prune is named", FLUX_REPOSITORY, async (tool) => {
  const { fleet, root, cluster } = tool;
  const configMap = (name: string, owner?: string) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      name,
      namespace: "default",
      labels: owner &&
        { "kustomize.toolkit.fluxcd.io/name": owner, "kustomize.toolkit.fluxcd.io/namespace": "flux-system" },
    },
  });
  const names = ["left", "moved", "pruned"];
  await root.push({ "cart/more.yaml": documents(...names.map((name) => configMap(name))) });
  for (const name of [...names, "settings"]) {
    await tool.deploy("kustomize-controller", CONFIG_MAPS, configMap(name, "cart"));
  }
  await tool.until("cart.c1", "InSync", /^InSync: 4 objects/);
  await root.push({ "cart/more.yaml": undefined });
  await cluster.delete(CONFIG_MAPS, { namespace: "default", name: "pruned" });
  await tool.deploy("kustomize-controller", CONFIG_MAPS, configMap("moved", "pay"));
  const named = /^Unpruned: .*still on the cluster: ConfigMap default\/left$/;
  await tool.until("cart.c1", "InSync", named);
  fleet.convoy.killProcess("observer");
  fleet.convoy.startProcess("observer");
  await fleet.run(60);
  await tool.until("cart.c1", "InSync", named);
  const status = await fleet.output("status cart.c1");
  assert.match(status, /^State: +Ready,Observed,Unpruned,Matching$/m);
  assert.doesNotMatch(status, /match Git/);
  assert.match(await fleet.output("status c1"), /removed from Git, but not deleted: Kustomization flux-system\/cart\./);
  await cluster.delete(CONFIG_MAPS, { namespace: "default", name: "left" });
  await fleet.run(30);
  await tool.until("cart.c1", "InSync", /^InSync: 1 object matches the render$/);
});

testDeployed(
  "an object that Argo CD has yet to prune is named, even if Convoy never rendered it",
  withWorkload(ARGO_REPOSITORY),
  async (tool) => {
    await tool.deploy("argocd-controller", DEPLOYMENTS, web("cart", "example.com/web:1", "app-1.0.0"));
    await tool.until("cart.c1", "InSync", /^InSync/);
    await installApplications(tool.cluster);
    const { namespace } = (await tool.root.get("cart.c1")).spec.convertedFrom!;
    await tool.deploy("user", NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } });
    const report = (...resources: object[]) =>
      tool.deploy("argocd-controller", APPLICATIONS, {
        apiVersion: "argoproj.io/v1alpha1",
        kind: "Application",
        metadata: { namespace, name: "cart" },
        status: { resources },
      });
    const extra = { version: "v1", kind: "ConfigMap", namespace: "default", requiresPruning: true };
    await report(
      { ...extra, name: "left" },
      { ...extra, name: "hook", hook: true },
      { ...extra, name: "wanted", requiresPruning: undefined },
      // Convoy must not report this Deployment as unpruned, because Git has it again. Argo CD still wants to prune it,
      // since Argo CD has not fetched that commit yet.
      { ...extra, group: "apps", kind: "Deployment", name: "cart" },
    );
    await tool.until("cart.c1", "InSync", /^Unpruned: .*still on the cluster: ConfigMap default\/left$/);
    assert.doesNotMatch(await tool.fleet.output("status cart.c1"), /match Git/);
    const readSince = async () => (await tool.root.get("cart.c1")).status!.toolObject!.since;
    const since = await readSince();
    await tool.fleet.run(5);
    await report();
    await tool.until("cart.c1", "InSync", /^InSync: 1 object matches the render$/);
    assert.equal(await readSince(), since);
  },
);

const PLUGIN = documents(application("plugin", { plugin: { name: "tanka" } }));
const TEMPLATE = ARGO_REPOSITORY.files["root/templates/applications.yaml"]!;

for (
  const [followed, unconvertible, typos] of [
    [ARGO_REPOSITORY, { "root/templates/plugin.yaml": PLUGIN }, [
      ["root/templates/bad.yaml", '{{ fail "set hosts to {name: web}, and retry" }}', /\{name: web\}, and retry/],
      ["root/templates/bad.yaml", "{{ { }}", /unexpected "\{" in command/],
      ["root/templates/applications.yaml", TEMPLATE.replace("spec:", "spec"), /applications.yaml/],
      ["root/templates/plugin.yaml", `${PLUGIN}\n- [`, /plugin.yaml/],
      ["root/Chart.yaml", "name: [", /Chart.yaml/],
    ]],
    [FLUX_REPOSITORY, { "pay/release.yaml": fluxChart("pay", "1", { chart: { spec: { chart: "pay" } } }) }, [
      ["apps/kustomization.yaml", "resources: [cart.yaml, pya.yaml]", /pya.yaml/],
      ["apps/pay.yaml", "kind: [", /pay.yaml/],
      ["apps/pay.yaml", documents(kustomization("pay", { path: "./pya" })), /pya/],
      ["pay/other.yaml", "{apiVersion: v1, kind: Secret, stringData: {a: hunter2}}", /^(?!.*hunter2).*cannot build/s],
      [
        "clusters/prod/apps.yaml",
        documents(kustomization("apps", { sourceRef: { kind: "GitRepository", name: "gti" } })),
        /gti/,
      ],
    ]],
  ] as [Followed, Files, [string, string, RegExp][]][]
) {
  const files = { ...followed.files, ...unconvertible };
  testFollowing(`a typing error in a parent is shown, and removes no application of ${followed.tool}`, {
    ...followed,
    files,
  }, async (root) => {
    const before = await root.listSpecs();
    assert.equal(Object.values(before).filter(({ convertedFrom }) => convertedFrom!.error).length, 1);
    for (const [path, content, expected] of typos) {
      await root.push({ [path]: content });
      await root.push({ "README.md": content });
      const specs = await root.listSpecs();
      assert.deepEqual(Object.keys(before).filter((name) => !specs[name]), [], content);
      assert.match(Object.values(specs).map(({ convertedFrom }) => convertedFrom!.error).join(), expected);
      await root.push({ [path]: files[path] });
    }
  });
}
