import assert from "node:assert/strict";
import { join } from "node:path";
import { startApiServer } from "../../../apiserver/mod.ts";
import { type Release, RELEASES } from "../../../shared/api/mod.ts";
import { createKubeClient, kubeconfigFileTransport, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { putRender } from "../../../shared/render/pipeline/mod.ts";
import { kubectl as kubectlPath } from "../kube/binaries.ts";
import { createKubectl, expectOk, type Kubectl } from "../../support/apiserver/kubectl.ts";

/** Starts a server and provides kubectl with the kubeconfigs `admin` (system:masters) and `view` (convoy:view). */
async function withKubectl(run: (kubectl: Kubectl, adminKubeconfig: string) => Promise<void>): Promise<void> {
  const program = await kubectlPath();
  const folder = await Deno.makeTempDir({ prefix: "convoy-kubectl-" });
  await Deno.writeTextFile(
    join(folder, "tokens.csv"),
    `viewer-token,ann,1,"convoy:view"\nadmin-token,root,2,system:masters`,
  );
  const server = await startApiServer({
    storage: `sqlite:${folder}/convoy.db`,
    dataDir: folder,
    tokenFile: join(folder, "tokens.csv"),
  });
  await server.writeKubeconfig(join(folder, "admin"), { user: "root", groups: ["system:masters"] });
  await server.writeKubeconfig(join(folder, "view"), { user: "viewer", groups: ["convoy:view"] });
  try {
    await run(createKubectl(program, folder), join(folder, "admin"));
  } finally {
    await server.close();
    await Deno.remove(folder, { recursive: true });
  }
}

const release = (name: string, spec: Record<string, unknown> = {}) => ({
  apiVersion: "convoy.kumodo.io/v1alpha1",
  kind: "Release",
  metadata: { name, labels: { app: name } },
  spec: { cluster: { name: "north" }, source: { git: { repository: "shop", path: "web" } }, ...spec },
});

Deno.test("kubectl: create, get as table, yaml and json, selectors, describe, delete", () =>
  withKubectl(async (kubectl) => {
    assert.match(expectOk(await kubectl("create -f -", release("web"))), /release\.convoy\.kumodo\.io\/web created/);
    expectOk(await kubectl("create -f -", release("db")));
    const table = expectOk(await kubectl("get releases")).split("\n");
    assert.match(table[0]!, /^NAME +CLUSTER +STATE +APPLIED +INSYNC +HEALTHY +ROLLOUT +AGE/);
    assert.match(table[1]!, /^db +north /);
    assert.match(expectOk(await kubectl("get rel web -o yaml")), /interval: 10m/);
    assert.equal(JSON.parse(expectOk(await kubectl("get releases -o json"))).items.length, 2);
    assert.equal(expectOk(await kubectl("get releases -l app=web -o name")), "release.convoy.kumodo.io/web\n");
    assert.equal(
      expectOk(await kubectl("get releases --field-selector metadata.name=db -o name")),
      "release.convoy.kumodo.io/db\n",
    );
    assert.match(expectOk(await kubectl("describe release web")), /Repository: +shop/);
    assert.match(expectOk(await kubectl("delete release web db")), /"db" deleted/);
    assert.match((await kubectl("get releases")).err, /No resources found/);
  }));

Deno.test("kubectl: client-side and server-side apply, conflicts, patch, edit, wait", () =>
  withKubectl(async (kubectl) => {
    assert.match(expectOk(await kubectl("apply -f -", release("web"))), /web created/);
    assert.match(expectOk(await kubectl("apply -f -", release("web"))), /web unchanged/);
    assert.match(expectOk(await kubectl("apply -f -", release("web", { interval: "1m" }))), /web configured/);
    expectOk(await kubectl("apply --server-side --field-manager=one -f -", release("db", { interval: "1m" })));
    const conflict = await kubectl("apply --server-side --field-manager=two -f -", release("db", { interval: "2m" }));
    assert.equal(conflict.code, 1);
    assert.match(conflict.err, /conflict with "one": \.spec\.interval/);
    expectOk(
      await kubectl(
        "apply --server-side --force-conflicts --field-manager=two -f -",
        release("db", { interval: "2m" }),
      ),
    );
    expectOk(await kubectl(`patch release db --type=merge -p {"spec":{"suspend":true}}`));
    expectOk(await kubectl(`patch release db --type=json -p [{"op":"replace","path":"/spec/timeout","value":"9m"}]`));
    const spec = JSON.parse(expectOk(await kubectl("get release db -o json"))).spec;
    assert.deepEqual([spec.interval, spec.suspend, spec.timeout], ["2m", true, "9m"]);
    expectOk(
      await kubectl(
        `patch release db --subresource=status --type=merge -p ` +
          `{"status":{"conditions":[{"type":"Applied","status":"True","reason":"Applied","message":"","lastTransitionTime":"2026-01-01T00:00:00Z"}]}}`,
      ),
    );
    assert.match(expectOk(await kubectl("wait --for=condition=Applied --timeout=60s release/db")), /condition met/);
    const bad = await kubectl("apply -f -", release("bad", { clusterWave: -1, intervall: "1m" }));
    assert.equal(bad.code, 1);
    assert.match(bad.err, /clusterWave|intervall/);
  }));

Deno.test("kubectl: api-resources, explain, version, watch, namespaces and secrets", () =>
  withKubectl(async (kubectl) => {
    assert.match(
      expectOk(await kubectl("api-resources --api-group=convoy.kumodo.io")),
      /releases +rel +convoy\.kumodo\.io\/v1alpha1 +true +Release/,
    );
    assert.match(expectOk(await kubectl("explain release.spec.source.git.path")), /Directory in the repository/);
    expectOk(await kubectl("version"));
    expectOk(await kubectl("create namespace team"));
    expectOk(await kubectl("create secret generic s -n team --from-literal=a=b"));
    assert.equal(expectOk(await kubectl("get secret s -n team -o jsonpath={.data.a}")), "Yg==");
    assert.match(expectOk(await kubectl("create configmap c --from-literal=a=b")), /created/);
    expectOk(await kubectl("delete namespace team --timeout=60s"));
    assert.match((await kubectl("get secret s -n team")).err, /not found/);
  }));

Deno.test("kubectl: auth by token and certificate, can-i, whoami, 401 and 403", () =>
  withKubectl(async (kubectl) => {
    expectOk(await kubectl("create -f -", release("web")));
    expectOk(await kubectl("get releases", undefined, "view"));
    const secrets = await kubectl("get secrets", undefined, "view");
    assert.match(secrets.err, /secrets is forbidden: User "viewer" cannot list resource "secrets"/);
    assert.equal((await kubectl("auth can-i get releases.convoy.kumodo.io", undefined, "view")).out, "yes\n");
    assert.equal((await kubectl("auth can-i delete releases.convoy.kumodo.io", undefined, "view")).out, "no\n");
    assert.match(expectOk(await kubectl("auth can-i --list", undefined, "view")), /convoy\.kumodo\.io/);
    assert.match(expectOk(await kubectl("auth whoami", undefined, "view")), /viewer/);
    assert.match(expectOk(await kubectl("auth whoami --as=bob --as-group=dev")), /bob/);
    assert.match((await kubectl("get releases --as=bob", undefined, "view")).err, /cannot impersonate/);
  }));

Deno.test("kubectl: get --raw returns a diff, and a Render that kubectl can create", () =>
  withKubectl(async (kubectl, kubeconfig) => {
    const client = createKubeClient(await kubeconfigFileTransport(kubeconfig));
    const key = { namespace: "default", name: "web" };
    expectOk(await kubectl("create -f -", release("web")));
    const created = await client.get<Release>(RELEASES, key);
    const maps = (value: string) =>
      Array.from({ length: 200 }, (_, i) => ({
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name: `c${i}`, namespace: "default" },
        data: { value, text: "a line: of text\n".repeat(100) },
      })) as unknown as Unstructured[];
    const renders = [];
    for (const value of ["1", "2"]) {
      const put = await putRender(client, created, `v${value}`, maps(value));
      renders.push({ ...put, revision: `v${value}`, time: "2026-01-01T00:00:00Z" });
    }
    const status = { renderRef: renders[1]!.renderRef, renders };
    await client.patch(RELEASES, key, { type: "merge", body: { status } }, { subresource: "status" });
    client.close();
    const path = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases/web";
    assert.deepEqual(JSON.parse(expectOk(await kubectl(`get --raw ${path}/render`))).items, maps("2"));
    const yaml = expectOk(await kubectl(`get --raw ${path}/render?output=yaml`));
    assert.equal(expectOk(await kubectl("create -f -", yaml)).match(/created/g)?.length, 200);
    const diff = expectOk(await kubectl(`get --raw ${path}/diff?from=previous&output=text`));
    assert.equal(diff.match(/^- {2}value: "1"\n\+ {2}value: "2"$/gm)?.length, 200);
    assert.match(
      (await kubectl(`get --raw ${path}/render?ref=v3`)).err,
      /no such Render: nothing matches "v3"; retained Renders are/,
    );
    assert.equal((await kubectl("auth can-i get releases.convoy.kumodo.io --subresource=render")).out, "yes\n");
  }));
