/** Tests `convoy check` against healthy and broken standalone installations. */
import assert from "node:assert/strict";
import { join } from "node:path";
import type { Finding } from "../../../cli/check/finding.ts";
import { API_VERSION, GROUP } from "../../../shared/api/mod.ts";
import { LEASES } from "../../../shared/kube/controller/mod.ts";
import { withTempDir } from "../../support/apiserver/server.ts";
import { eventually } from "../../support/base/mod.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { startSystem, targetResource } from "../../harness/system.ts";

/** Repeats the check until it has this exit code and every pattern matches a line `RESULT CHECK: MESSAGE`. */
function expectCheck(kubeconfig: string, code: number, patterns: RegExp[], ...args: string[]): Promise<string> {
  return eventually(async () => {
    const result = await runConvoy(kubeconfig, "check", "-o", "json", ...args);
    const checks: Finding[] = JSON.parse(result.out).checks;
    const text = checks.map((c) => `${c.result} ${c.check}: ${c.message}`).join("\n");
    for (const pattern of patterns) assert.match(text, pattern);
    assert.deepEqual(checks.filter((c) => c.result === "failed" && !c.fix), []);
    assert.equal(result.code, code, text);
    return text;
  }, { every: 200, on: "convoy check" });
}

async function writeKubeconfig(file: string, cluster: object, user: object = {}): Promise<string> {
  const contexts = [{ name: "c", context: { cluster: "c", user: "c" } }];
  const config = { "current-context": "c", contexts, clusters: [{ name: "c", cluster }], users: [{ name: "c", user }] };
  await Deno.writeTextFile(file, JSON.stringify(config));
  return file;
}

Deno.test("convoy check in one process", async (t) => {
  await using system = await startSystem();
  const kubeconfig = system.ready.kubeconfig!;
  const cluster = { server: system.ready.url, "insecure-skip-tls-verify": true };
  await system.repository.commit({ "a.txt": "" });
  await system.addRepository();

  await t.step("passes when everything works", async () => {
    const text = await expectCheck(kubeconfig, 0, [/client certificate: valid/, /ok roles: heartbeat/, /1 of 1 ready/]);
    assert.doesNotMatch(text, /^(?!ok )/m);
  });

  await t.step("reports what a tenant may not check as unknown", async () => {
    const rbac = "rbac.authorization.k8s.io";
    await system.apply(targetResource(rbac, "v1", "rolebindings", "RoleBinding"), {
      apiVersion: `${rbac}/v1`,
      kind: "RoleBinding",
      metadata: { name: "tenant", namespace: "default" },
      roleRef: { apiGroup: rbac, kind: "ClusterRole", name: "view" },
      subjects: [{ apiGroup: rbac, kind: "User", name: "tenant" }],
    });
    const tenant = join(system.dir, "tenant");
    const admin = await Deno.readTextFile(kubeconfig);
    await Deno.writeTextFile(tenant, admin.replace(/^( +)client-key-data:/m, "$1as: tenant\n$&"));
    const patterns = [/^unknown roles/m, /^unknown clusters: 1 of 1 .* "default"/m, /^warning permissions: .* sync/m];
    assert.doesNotMatch(await expectCheck(tenant, 3, patterns), /^ok roles/m);
    await expectCheck(tenant, 1, [/^failed permissions/m, /^unknown clusters/m], "-n", "other");
  });

  await t.step("fails for rejected and expired credentials, and warns before they expire", async () => {
    for (const [days, pattern] of [[-1, /^failed token: expired/m], [1, /^warning token: expires/m]] as const) {
      const claims = btoa(JSON.stringify({ iat: 0, exp: Date.now() / 1000 + days * 86_400 }));
      const file = await writeKubeconfig(join(system.dir, "token"), cluster, { token: `e30.${claims}.x` });
      await expectCheck(file, 1, [pattern, /^failed connection: Unauthorized/m, /^unknown other checks/m]);
    }
  });

  await t.step("names broken and paused Clusters and sources", async () => {
    await system.addRepository({ ref: { branch: "mian" } }, "typo");
    await system.addCluster("broken", "{}");
    await runConvoy(kubeconfig, "pause", "cluster/c1");
    const failures = [/^failed gitrepositories: default\/typo: RefNotFound/m, /^failed clusters: default\/broken/m];
    await expectCheck(kubeconfig, 1, [...failures, /^warning clusters: default\/c1: paused/m]);
    assert.match((await runConvoy(kubeconfig, "check")).out, /^FAILED +gitrepositories: [^]*^ +Fix: Push the branch/m);
  });
});

Deno.test("convoy check does not report stopped roles as running", async () => {
  await using system = await startSystem({ flags: { role: ["apiserver"] } });
  await system.apply(LEASES, {
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    metadata: { name: "convoy-health-heartbeat", namespace: "convoy-system" },
    spec: { holderIdentity: "stopped", renewTime: "2020-01-01T00:00:00.000000Z" },
  });
  await expectCheck(system.ready.kubeconfig!, 1, [
    /^failed roles: no heartbeat .*\(drift\)/m,
    /^failed roles: heartbeat was last renewed at 2020.*\(health\)/m,
    /^warning roles: live objects and logs are unavailable, .*\(inspect\)/m,
    /^unknown roles: no Lease .*\(cluster, /m,
    /^unknown clusters: default\/c1: no result/m,
  ]);
});

Deno.test("convoy check reports an older server, a missing APIService and a server that is down", () =>
  withTempDir(async (dir) => {
    const release = { "x-kubernetes-group-version-kind": [{ group: GROUP, kind: "Release" }], properties: {} };
    const responses: Record<string, unknown> = { "/version": { gitVersion: "v1.36.0" }, "/apis": { groups: [] } };
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
      const body = responses[new URL(request.url).pathname];
      return body ? Response.json(body) : new Response("404 page not found", { status: 404 });
    });
    const file = await writeKubeconfig(join(dir, "kubeconfig"), { server: `http://127.0.0.1:${server.addr.port}` });
    try {
      await expectCheck(file, 1, [/^failed APIService: .* not registered/m, /^failed API: /m]);
      responses[`/apis/${API_VERSION}`] = { resources: [] };
      responses[`/openapi/v3/apis/${API_VERSION}`] = { components: { schemas: { release } } };
      await expectCheck(file, 1, [/^warning version: the server is older .* Release\.spec/m]);
    } finally {
      await server.shutdown();
    }
    assert.doesNotMatch(await expectCheck(file, 1, [/^failed connection/m]), /^ok/m);
    await expectCheck(join(dir, "missing"), 1, [/^failed kubeconfig/m]);
  }));
