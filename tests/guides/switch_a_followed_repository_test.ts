/** Runs the guide from a followed repository to a ReleaseSet. The test answers refresh requests in place of Argo CD. */
import assert from "node:assert/strict";
import { type Application, APPLICATIONS } from "../../cli/switch/argocd/application.ts";
import { CONFIG_MAPS, GIT_REPOSITORIES, NAMESPACES, RELEASES } from "../../shared/api/mod.ts";
import { parseYaml, toYaml } from "../../shared/base/yaml/mod.ts";
import type { KubeObject } from "../../shared/kube/client/mod.ts";
import { configMap, deployment } from "../harness/manifests.ts";
import { DEPLOYMENTS, NS } from "../harness/system.ts";
import { application } from "../support/import/argocd.ts";
import { AUTOMATED, CASCADE, create, installKind, LOCAL } from "../support/switch/argocd.ts";
import { startGuide } from "./harness/guide.ts";

const REFRESH = "argocd.argoproj.io/refresh";
const WEB = deployment("web", { image: "web:1.4", namespace: NS });
const WORKER = configMap("worker", { a: "1" }, NS);

Deno.test("guide: switch a followed repository", async () => {
  await using stack = new AsyncDisposableStack();
  const page = "docs/migration/switch-a-followed-repository.md";
  const guide = stack.use(await startGuide(page, { clusters: ["prod", "staging"] }));
  const { repository } = guide.system;
  const client = stack.adopt(await guide.cluster("prod").client(), (client) => client.close());
  const build = (name: string): Application =>
    application(name, { repoURL: repository.url }, {
      destination: { server: LOCAL, namespace: NS },
      syncPolicy: { automated: AUTOMATED },
    }, { finalizers: [CASCADE] }) as Application;
  await repository.commit({
    "root/web.yaml": toYaml(build("web")),
    "root/worker.yaml": toYaml(build("worker")),
    "web/deployment.yaml": WEB,
    "worker/settings.yaml": WORKER,
  });
  await create(client, NAMESPACES, { name: "argocd" });
  await installKind(client, APPLICATIONS);
  const resources = {
    root: ["web", "worker"].map((name) => ({
      group: APPLICATIONS.group,
      kind: "Application",
      namespace: "argocd",
      name,
    })),
    web: [{ group: "apps", kind: "Deployment", namespace: NS, name: "web" }],
    worker: [{ kind: "ConfigMap", namespace: NS, name: "worker" }],
  };
  for (const [name, list] of Object.entries(resources)) {
    const status = { sync: { status: "Synced" }, resources: list.map((one) => ({ ...one, status: "Synced" })) };
    await client.create(APPLICATIONS, { ...build(name), status });
  }
  const web = await client.create(DEPLOYMENTS, parseYaml(WEB).value as unknown as KubeObject);
  const worker = await client.create(CONFIG_MAPS, parseYaml(WORKER).value as unknown as KubeObject);
  let round = Promise.resolve();
  const answerRefreshes = async (): Promise<void> => {
    for (const { metadata } of (await client.list(APPLICATIONS)).items) {
      if (!metadata.annotations?.[REFRESH]) continue;
      await client.patch(APPLICATIONS, metadata, {
        type: "merge",
        body: { metadata: { annotations: { [REFRESH]: null } } },
      });
    }
  };
  stack.defer(() => round);
  stack.adopt(setInterval(() => round = round.then(answerRefreshes), 250), clearInterval);

  const bootstrap = "convoy bootstrap --from argocd --cluster prod";
  const readSettings = (): Promise<string> => guide.sh("kubectl get release prod -o jsonpath='{.spec.render.convert}'");
  guide.before("convoy switch web --dry-run", async () => {
    await guide.sh(bootstrap);
    const { items: [source] } = await guide.system.client.list(GIT_REPOSITORIES);
    guide.replace("repository: apps", `repository: ${source!.metadata.name}`);
  });
  guide.expectExit("convoy switch web --dry-run", 1);
  let objects: unknown;
  guide.before("--finish", async () => void ({ objects } = JSON.parse(await guide.sh(bootstrap).then(readSettings))));
  guide.after("--finish", async () => {
    const settings = JSON.parse(await readSettings());
    assert.match(await guide.sh(bootstrap), /match the cluster: 2 of 2/);
    assert.deepEqual(JSON.parse(await readSettings()), { ...settings, objects });
    assert.deepEqual([settings.switched.length, settings.finished], [2, { except: [] }]);
  });
  await guide.run();

  // A confirmation has nothing left to uninstall.
  await guide.sh("convoy sync prod --confirm-prune --yes --wait || true");
  const { items } = await guide.system.client.list(RELEASES);
  assert.deepEqual(items.map(({ metadata }) => metadata.name), ["prod", "web-prod", "web-staging", "worker.prod"]);
  const live = await guide.read("prod", DEPLOYMENTS, NS, "web");
  assert.deepEqual([live.metadata.uid, live.spec.template.spec.containers[0].image], [web.metadata.uid, "web:1.5"]);
  assert.equal(live.metadata.annotations["convoy.kumodo.io/release"], "default/web-prod");
  assert.equal((await guide.read("prod", CONFIG_MAPS, NS, "worker")).metadata.uid, worker.metadata.uid);
});
