/** Tests what the API server accepts as a Plan, and who sees its files and its report. */
import { allow } from "../../tests/support/apiserver/roles.ts";
import assert from "node:assert/strict";
import { API_VERSION, GRANTS, GROUP, NAMESPACES, type Plan, PLANS, RENDERS } from "../../shared/api/mod.ts";
import type { PlannedRelease, ServedPlanReport } from "../../shared/api/plan/mod.ts";
import { forEachLimit } from "../../shared/base/runtime/mod.ts";
import { collectionPath, type KubeClient } from "../../shared/kube/client/mod.ts";
import { buildPlan, finishPlan } from "../../tests/support/apiserver/plans.ts";
import { withServer, withTempDir } from "../../tests/support/apiserver/server.ts";
import { eventually } from "../../tests/support/base/mod.ts";
import { withCli } from "../../tests/support/storage/backup.ts";
import { encodeRecord } from "../backup/record.ts";
import { MAX_PLANS_PER_NAMESPACE } from "./admission/plans/plan.ts";

const KEY = { namespace: "default", name: "a" };
const CONTENT = btoa("password: dummy");
const FILES = [{ path: "secret.yaml", content: CONTENT }];

Deno.test("Plan: no write changes the spec, names another requester or poses as a pull request", () =>
  withServer({}, async (_, as) => {
    await allow(await as("root", "system:masters"), { resources: ["*"] });
    const ci = await as("ci", "builders");
    const requester = { username: "root", groups: ["system:masters"] };
    const manifest = buildPlan("a", { requester, files: FILES });
    const patch = (spec: object) => ci.patch<Plan>(PLANS, KEY, { type: "merge", body: { spec } } as never);
    const apply = (plan: Plan) => ci.apply<Plan>(PLANS, plan as never, { fieldManager: "test", force: true });
    const written = [
      await eventually(() => ci.create<Plan>(PLANS, manifest)),
      await apply(manifest),
      await apply(buildPlan("b", { requester })),
      await patch({ requester }),
      await patch({ requester: null }),
    ];
    for (const { spec } of written) {
      assert.deepEqual(spec.requester, { username: "ci", groups: ["builders", "system:authenticated"] });
    }
    for (const spec of [{ ref: "other" }, { pullRequest: 1 }, { files: null }]) {
      await assert.rejects(
        patch(spec),
        ({ message }: Error) => /immutable/.test(message) && !message.includes(CONTENT),
      );
    }
    const generated = { ...buildPlan(""), metadata: { ...KEY, name: "", generateName: "pr." } };
    for (const plan of [buildPlan("c", { pullRequest: 1 }), buildPlan("pr.apps"), generated]) {
      await assert.rejects(ci.create(PLANS, plan), /reserved for Convoy/);
    }
    const manager = await as("manager", "convoy:controller-manager");
    const { spec } = await manager.create<Plan>(PLANS, buildPlan("pr.apps", { pullRequest: 1, requester }));
    assert.equal(spec.requester, undefined);
    await assert.rejects((await as("viewer", "convoy:view")).get(PLANS, KEY), { code: 403 });
  }));

Deno.test("Plan: refs, files, Grants and the limit of a namespace", () =>
  withCli({}, async (_, client) => {
    const check = (spec: Partial<Plan["spec"]>) => client.create(PLANS, buildPlan("a", spec), { dryRun: true });
    for (const ref of ["deps/@types/node-22.x", "größe", "v1.2.0+3", "refs/pull/42/head"]) await check({ ref });
    for (const ref of ["", "--all", "+a", "a:b", "a..b", "main~1", "a@{1}", "a\nb", "a\\b", "refs/*"]) {
      await assert.rejects(check({ ref }), /spec.ref: Invalid/, ref);
    }
    for (const path of ["", "/a", "a/", "a//b", "../a", "a/./b", "a/.GIT/config", "a\0"]) {
      await assert.rejects(check({ files: [{ path }] }), /files\[0\].path: Invalid/, path);
    }
    const large = { path: "a/b", content: btoa("x".repeat(2 ** 20)) };
    await check({ files: [{ path: "a" }, large, { path: ".github/a b", content: "" }] });
    await assert.rejects(check({ files: [large, { ...large, path: "c" }] }), /more than 1 MiB/);
    await assert.rejects(check({ files: [large, { path: "a", content: "" }] }), /below another file/);
    await assert.rejects(check({ files: [...FILES, ...FILES] }), /must be unique/);
    await assert.rejects(check({ files: [{ path: "a", content: "a: 1" }] }), /content: Invalid value: must be base64/);
    await assert.rejects(check({ files: [{ path: "a", symlink: true }] }), /must be the target/);

    const source = { namespace: "shared", name: "apps" };
    await assert.rejects(check({ source }), /No Grant allows namespace default to use GitRepository shared\/apps/);
    await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "shared" } });
    const spec = { namespaces: ["default"], sources: [{ kind: "GitRepository", name: "apps" }] };
    await client.create(GRANTS, { apiVersion: API_VERSION, kind: "Grant", metadata: source, spec });
    await check({ source });

    const plans = Array.from({ length: MAX_PLANS_PER_NAMESPACE }, (_, i) => buildPlan(`p${i}`));
    await forEachLimit(plans, async (plan) => void await client.create(PLANS, plan));
    await assert.rejects(check({}), /limit of 1000 Plans/);
    await check({ pullRequest: 1 });

    await finishPlan(client, await client.create<Plan>(PLANS, buildPlan("a", {}, "shared")));
    await client.delete(NAMESPACES, { name: "shared" });
    await eventually(() => assert.rejects(client.get(NAMESPACES, { name: "shared" }), { code: 404 }).then(() => true));
    for (const kind of [PLANS, RENDERS]) assert.deepEqual((await client.list(kind, { namespace: "shared" })).items, []);
  }));

Deno.test("plans/diff: a reader sees only the Releases that they may diff, and the rest makes it incomplete", () =>
  withServer({}, async (_, as) => {
    const admin = await as("root", "system:masters");
    const read = (client: KubeClient) =>
      client.raw<ServedPlanReport>({ method: "GET", path: `${collectionPath(PLANS, "default")}/a/diff` });
    const plan = await admin.create<Plan>(PLANS, buildPlan("a"));
    await assert.rejects(read(admin), /has not finished/);
    const keys = [["hidden", "web"], ["default", "hidden"], ["default", "web"]] as const;
    await finishPlan(admin, plan, {
      releases: keys.map(([namespace, name], diff): PlannedRelease => (
        { namespace, name, diff, cluster: "prod", action: "Update", consequences: [] }
      )),
      diffs: keys.map((key) => ({ objects: [], text: `+${key}` })),
    });
    assert.equal((await read(admin)).result, "Changed");
    await allow(admin, { resources: ["plans/diff"] }, { resources: ["releases/diff"], resourceNames: ["web"] });
    const ci = await as("ci");
    const report = await eventually(() => read(ci));
    assert.equal(report.result, "Incomplete");
    assert.deepEqual(report.releases.map(({ diff }) => report.diffs[diff!]!.text), ["+default,web"]);
    assert.match(report.notChecked[0]!.message, /2 Releases that you may not see/);
    assert.doesNotMatch(JSON.stringify(report), /hidden/);
    await assert.rejects(read(await as("viewer", "convoy:view")), { code: 403 });
  }));

Deno.test("Plan: its files reach neither the audit log nor a backup, and a restore creates none", () =>
  withTempDir(async (dir) => {
    const policy = { apiVersion: "audit.k8s.io/v1", kind: "Policy", rules: [{ level: "RequestResponse" }] };
    await Deno.writeTextFile(`${dir}/policy`, JSON.stringify(policy));
    await withCli({ audit: { policyFile: `${dir}/policy`, path: `${dir}/audit` } }, async (convoy, client) => {
      await finishPlan(client, await client.create<Plan>(PLANS, buildPlan("a", { files: FILES })));
      assert.match((await convoy("get", "plans")).out, /RESULT +REQUESTER +AGE\na +apps +fix +Unchanged +root/);
      assert.equal((await convoy("backup", `${dir}/backup`)).code, 0);
    });
    const audit = await Deno.readTextFile(`${dir}/audit`);
    assert.ok(audit.includes('"resource":"plans"') && !audit.includes(CONTENT));
    assert.doesNotMatch(await Deno.readTextFile(`${dir}/backup`), /\/plans\//);

    await withCli({}, async (convoy, client, server) => {
      assert.equal((await convoy("restore", `${dir}/backup`)).code, 0);
      await eventually(async () => (await client.list(RENDERS)).items.length === 0);
      const records = [encodeRecord(`/${GROUP}/plans/default/a`, JSON.stringify(buildPlan("a")))];
      for (const step of ["begin", "write", "finish"]) {
        const { status } = await server.handler.handle({
          method: "POST",
          path: `/apis/${API_VERSION}/restores`,
          headers: { "content-type": "application/json" },
          body: JSON.stringify({ step, id: "edited", revision: 1, aggregated: false, records }),
          user: { name: "root", groups: ["system:masters"] },
        });
        assert.equal(status, 200);
      }
      assert.deepEqual((await eventually(() => client.list(PLANS))).items, []);
    });
  }));

Deno.test("Plan: the write of the result erases the contents of its files", () =>
  withCli({}, async (_, client) => {
    const others = [{ path: "deleted" }, { path: "link", content: btoa("target"), symlink: true }];
    const manifest = buildPlan("a", { files: [...FILES, ...others] });
    const annotations = { "kubectl.kubernetes.io/last-applied-configuration": JSON.stringify(manifest) };
    const plan = await client.create<Plan>(PLANS, { ...manifest, metadata: { ...KEY, annotations } });
    const erased = [{ path: "secret.yaml", content: "" }, ...others];
    const setFiles = (files: object[]) =>
      client.patch(PLANS, KEY, { type: "merge", body: { spec: { files }, status: { result: "Changed" } } } as never);
    await assert.rejects(setFiles(erased), /immutable/);
    await finishPlan(client, plan);
    const finished = await client.get<Plan>(PLANS, KEY);
    assert.deepEqual([finished.spec.files, finished.metadata.generation], [erased, 1]);
    assert.ok(!JSON.stringify(finished).includes(CONTENT));
    await assert.rejects(setFiles([{ path: "secret.yaml", content: btoa("other") }, ...others]), /immutable/);
  }));
