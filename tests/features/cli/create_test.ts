/** `convoy create release` deploys from a URL without YAML. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { GIT_REPOSITORIES, HELM_REGISTRIES, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { Http1Agent } from "../../../shared/kube/client/http/http1.ts";
import { patch } from "../../harness/platform/patch.ts";
import { FakeRegistry, tarGz } from "../../support/base/mod.ts";
import { ChartRepository } from "../../support/sources/chart_repository.ts";
import { configMap } from "../../harness/manifests.ts";
import { type CommandResult, runConvoy } from "../../harness/run_convoy.ts";
import { NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

Deno.test("create release", async (t) => {
  await using charts = await ChartRepository.start();
  await using registry = await FakeRegistry.start();
  await using system = await startVirtualSystem();
  const create = (line: string): Promise<CommandResult> =>
    runConvoy(system.ready.kubeconfig!, "create", "release", ...line.split(" "));
  const count = async (resource: Resource): Promise<number> => (await system.client.list(resource)).items.length;
  const git = `--git ${system.repository.url}`;
  await system.repository.commit({ "a/c.yaml": configMap("a", {}, "shop"), "b/c.yaml": configMap("b", {}, NS) });

  await t.step("deploys a Git directory, and can be run again", async () => {
    const line = `a ${git} --path a --target-namespace shop --create-namespace --wait`;
    assert.match((await create(line)).out, /^gitrepository "\S+" created\nrelease "a" created\nrelease "a" rolled out/);
    assert.match((await create(line)).out, /reused\nrelease "a" unchanged/);
  });

  await t.step("accepts a Release that an earlier version has created with keepGenerated", async () => {
    assert.deepEqual((await system.release("a")).status?.warnings ?? [], []);
    const body = { spec: { render: { helm: { keepGenerated: true } } } };
    await system.client.patch(RELEASES, { namespace: NS, name: "a" }, { type: "merge", body });
    assert.match((await create(`a ${git} --path a --target-namespace shop --create-namespace`)).out, /"a" unchanged/);
  });

  await t.step("reuses only a source with the same files", async () => {
    await system.addRepository({ include: ["x"] }, "filtered");
    await system.addRepository({}, "mine");
    assert.match((await create(`b ${git}/ --branch main --path b`)).out, /^gitrepository "mine" reused/);
    assert.equal(await count(GIT_REPOSITORIES), 3);
  });

  await t.step("changes nothing if it fails", async () => {
    const [source] = parseDocuments((await create(`c ${git} --tag v1 --cluster c1 --export`)).out);
    await system.addRepository({}, (source!.value as unknown as Unstructured).metadata.name);
    for (
      const [line, expected] of [
        [`a ${git} --tag v2`, /Release "a" already exists with a different spec/],
        [`c ${git} --tag v1`, /GitRepository "\S+" already exists with other settings/],
        [`c ${git} --tag v2 --cluster typo`, /Cluster "typo" does not exist/],
        [`c ${git} --tag v2 --path ../x`, /spec.source.git.path/],
        [`c ${git} --create-namespace`, /without --target-namespace/],
        ["c --chart redis", /--chart NAME --repo URL/],
        ["c", /without a source/],
      ] as const
    ) {
      const { code, err } = await create(line);
      assert.match(err, expected);
      assert.notEqual(code, 0);
    }
    assert.deepEqual([await count(RELEASES), await count(GIT_REPOSITORIES)], [2, 4]);
  });

  await t.step("accepts a user name in a Git URL", async () => {
    for (const url of ["https://org@git.invalid/org/shop/_git/a", "git+ssh://ann@mail.invalid@git.invalid:22/a"]) {
      const { out, err } = await create(`c --git ${url} --cluster c1 --export`);
      assert.ok(out.includes(url), err);
    }
  });

  await t.step("rejects credentials in a URL without quoting them", async () => {
    for (
      const flags of [
        "--git https://me:hunter2@git.invalid/a",
        "--git https://ghp_hunter2@git.invalid/a",
        "--git https://me:hunter2/x@git.invalid/a",
        "--git https://git.invalid/a?token=hunter2",
        "--git ssh://git:hunter2@git.invalid/a",
        "--git me:hunter2@git.invalid:a",
        "--chart oci://hunter2@registry.invalid/a",
        "--chart a --repo https://me:hunter2@charts.invalid",
      ]
    ) {
      const { code, out, err } = await create(`c ${flags} --cluster c1 --export`);
      assert.deepEqual([code, out, err.includes("hunter2")], [2, "", false], flags);
      assert.match(err, /--secret NAME/);
    }
    for (const url of ["git@git.invalid:team/apps.git", "ssh://git@git.invalid:22/team/apps.git"]) {
      assert.match((await create(`c --git ${url} --cluster c1 --export`)).out, /name: apps-[0-9a-f]{6}\n/);
    }
  });

  await t.step("deploys charts from HTTP and OCI repositories, with merged values", async () => {
    await charts.add("redis", "1.2.0", { "templates/c.yaml": configMap("redis", {}, NS) });
    const data = await tarGz({
      "lib/Chart.yaml": "apiVersion: v2\nname: lib\nversion: 2.0.0\n",
      "lib/templates/c.yaml": configMap("lib", {}, NS),
    });
    registry.push("team/lib", "2.0.0", [{ mediaType: "application/vnd.cncf.helm.chart.content.v1.tar+gzip", data }]);
    const [first, second] = [join(system.dir, "1.yaml"), join(system.dir, "2.yaml")];
    await Deno.writeTextFile(first, "a: {b: 1, c: 2}");
    await Deno.writeTextFile(second, "a: {c: null}");
    for (
      const line of [
        `redis --chart redis --repo ${charts.url} --chart-version 1.x -f ${first} -f ${second}`,
        `lib --chart ${registry.url}/team/lib --insecure`,
      ]
    ) {
      const { code, err } = await create(`${line} --wait --timeout 60`);
      assert.equal(code, 0, err);
      assert.match((await create(line)).out, /unchanged/);
    }
    assert.deepEqual((await system.release("redis")).spec.render.helm?.values, { a: { b: 1, c: null } });
    assert.equal(await count(HELM_REGISTRIES), 2);
  });

  await t.step("a command that has failed for lack of --secret can be repeated with it", async () => {
    const login = { username: "ann", password: "hunter2" };
    await using locked = await ChartRepository.start({ login });
    await locked.add("db", "1.0.0", { "templates/c.yaml": configMap("db", {}, NS) });
    for (const name of ["login", "rotated"]) {
      await system.apply(SECRETS, {
        apiVersion: "v1",
        kind: "Secret",
        metadata: { namespace: NS, name },
        stringData: login,
      });
    }
    const line = `db --chart db --repo ${locked.url} --wait`;
    assert.match((await create(line)).err, /was not applied: SourceFailed/);
    assert.match(
      (await create(`${line} --secret login`)).out,
      /created\nrelease "db" configured\nrelease "db" rolled out/,
    );

    const { err } = await create(`${line} --secret rotated`);
    const [, name, patch] = /kubectl patch helmregistries\S+ (\S+) -n default --type merge -p '(.*)'/.exec(err)!;
    await system.client.patch(HELM_REGISTRIES, { namespace: NS, name: name! }, {
      type: "merge",
      body: JSON.parse(patch!),
    });
    assert.match(
      (await create(`${line} --secret rotated`)).out,
      /reused\nrelease "db" unchanged\nrelease "db" rolled out/,
    );
  });

  await t.step("exports a Release for a shared Cluster and source", async () => {
    const [release, ...others] = parseDocuments((await create("c --cluster p/prod --source p/apps --export")).out);
    assert.deepEqual([(release!.value as unknown as Unstructured)["spec"], others], [{
      cluster: { namespace: "p", name: "prod" },
      source: { namespace: "p", git: { repository: "apps" } },
      render: {},
    }, []]);
  });
});

Deno.test("create release reuses a source that a concurrent command has just created", async () => {
  await using system = await startVirtualSystem();
  using _ = patch(Http1Agent.prototype, "request", (send) =>
    async function (this: Http1Agent, ...args) {
      const [{ method, path }] = args;
      if (method === "POST" && path.includes("/gitrepositories")) await send.apply(this, args);
      return await send.apply(this, args);
    });
  const { out, err } = await runConvoy(
    system.ready.kubeconfig!,
    "create",
    "release",
    "a",
    "--git",
    system.repository.url,
  );
  assert.match(out, /^gitrepository "\S+" reused\nrelease "a" created/, err);
});

Deno.test("bootstrap keeps the access that a concurrent command has just created", async () => {
  await using system = await startVirtualSystem();
  using _ = patch(Http1Agent.prototype, "request", (send) =>
    async function (this: Http1Agent, ...args) {
      const [{ method, path }] = args;
      if (method === "POST" && /\/(serviceaccounts|roles|rolebindings)/.test(path)) await send.apply(this, args);
      return await send.apply(this, args);
    });
  const { out, err } = await runConvoy(
    system.ready.kubeconfig!,
    "bootstrap",
    "--git",
    system.repository.url,
    "--no-wait",
  );
  assert.match(out, /rolebinding "\S+" unchanged[^]*release "fleet" created/, err);
});
