/** Runs the guide to following an Argo CD repository, and the README's four commands for both tools. */
import assert from "node:assert/strict";
import { NAMESPACES } from "../../shared/api/mod.ts";
import { parseYaml } from "../../shared/base/yaml/mod.ts";
import type { KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, NS, targetResource } from "../harness/system.ts";
import { codeBlocks, readSection } from "../support/docs/markdown.ts";
import { create, installKind, LOCAL } from "../support/switch/argocd.ts";
import { type Guide, startGuide, startGuideFromText } from "./harness/guide.ts";

const APPLICATIONS = targetResource("argoproj.io", "v1alpha1", "applications", "Application");
const KUSTOMIZATIONS = targetResource("kustomize.toolkit.fluxcd.io", "v1", "kustomizations", "Kustomization");
const SOURCES = targetResource("source.toolkit.fluxcd.io", "v1", "gitrepositories", "GitRepository");
const WEB = deployment("web", { image: "web:1.4", namespace: NS });

/** Commits an entry point with two applications, and puts it and `web` on the clusters. `worker` is pinned to a tag. */
async function install(guide: Guide, tool: string, clusters: string[]): Promise<void> {
  const { repository } = guide.system;
  const { url } = repository;
  const namespace = tool === "flux" ? "flux-system" : "argocd";
  const resource = tool === "flux" ? KUSTOMIZATIONS : APPLICATIONS;
  const build = ({ group, version, kind }: Resource, name: string, spec: object): KubeObject =>
    ({ apiVersion: `${group}/${version}`, kind, metadata: { namespace, name }, spec }) as KubeObject;
  const deploy = (path: string, targetRevision: string = "HEAD"): KubeObject =>
    build(
      resource,
      path,
      tool === "flux" ? { path, prune: true, sourceRef: { kind: "GitRepository", name: "apps" } } : {
        project: "default",
        source: { repoURL: url, path, targetRevision },
        destination: { server: LOCAL, namespace: NS },
      },
    );
  await repository.commit({
    "root/web.yaml": JSON.stringify(deploy("web")),
    "root/worker.yaml": JSON.stringify(deploy("worker", "refs/tags/v1")),
    "web/deployment.yaml": WEB,
    "worker/settings.yaml": configMap("worker", { a: "1" }, NS),
  });
  await repository.git("tag", "v1");
  for (const name of clusters) {
    await using stack = new AsyncDisposableStack();
    const client = stack.adopt(await guide.cluster(name).client(), (client) => client.close());
    await create(client, NAMESPACES, { name: namespace });
    for (const kind of [resource, SOURCES]) await installKind(client, kind);
    if (tool === "flux") await client.create(SOURCES, build(SOURCES, "apps", { url, ref: { branch: "main" } }));
    await client.create(resource, deploy("root"));
    await client.create(DEPLOYMENTS, parseYaml(WEB).value as unknown as KubeObject);
  }
}

async function assertUntouched(guide: Guide): Promise<void> {
  assert.equal((await guide.read("prod", DEPLOYMENTS, NS, "web")).spec.template.spec.containers[0].image, "web:1.4");
}

Deno.test("guide: follow an Argo CD repository", async () => {
  const unregistered = ["prod", "staging"];
  await using guide = await startGuide("docs/migration/follow.md", { clusters: [], unregistered });
  await install(guide, "argocd", unregistered);
  guide.expectExit("convoy diff", 1);
  guide.expectExit("convoy plan", 1);
  await guide.run();
  await assertUntouched(guide);
  assert.ok(await guide.read("staging", DEPLOYMENTS, NS, "web"));
  assert.doesNotMatch(await guide.sh("kubectl get releases -o name"), /staging/);
  const exported = await guide.sh(
    "convoy bootstrap --from argocd --cluster prod --export -n default --target-context prod",
  );
  assert.match(exported, /kind: Application\n/);
  assert.match(
    await guide.sh("convoy bootstrap --from argocd --cluster prod --target-context staging || true"),
    /does not point to Cluster/,
  );
});

for (const tool of ["argocd", "flux"]) {
  Deno.test(`README: from a clone and a kubeconfig to a plan in four commands, with ${tool}`, async () => {
    const section = readSection("README.md", "Follow it");
    assert.equal(codeBlocks(section, "sh").join("").trim().split("\n").length, 4);
    await using guide = await startGuideFromText("README.md", section, { clusters: [], unregistered: ["prod"] });
    await install(guide, tool, ["prod"]);
    delete guide.env["CONVOY_KUBECONFIG"];
    await Deno.writeTextFile(guide.env["KUBECONFIG"]!, guide.cluster("prod").kubeconfig());
    guide.replace("--role=all", "--role=all --listen=127.0.0.1:0 --metrics-listen=none --allow-file-repositories");
    guide.replace("kind-kind", "prod");
    guide.replace("--from argocd", `--from ${tool}`);
    guide.background("convoy run");
    guide.before("convoy plan", () => guide.sh("sed -i s/web:1.4/web:1.5/ web/deployment.yaml"));
    guide.expectExit("convoy plan", 1);
    await guide.run();
    assert.match(guide.output, /match the cluster: 1 of 2.*web:1\.5/s);
    assert.equal((await guide.sh("git status --short")).trim(), "M web/deployment.yaml");
    await assertUntouched(guide);
  });
}
