/** A Release that follows images in a registry. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { markRestored } from "../../../apiserver/backup/objects.ts";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  GRANTS,
  NAMESPACES,
  OCI_REGISTRIES,
  type Release,
  RELEASE_SETS,
  RELEASES,
} from "../../../shared/api/mod.ts";
import type { Resource, Unstructured } from "../../../shared/kube/client/mod.ts";
import { eventually, FakeRegistry } from "../../support/base/mod.ts";
import { pushImage } from "../../support/sources/images.ts";
import { configMap, deployment } from "../../harness/manifests.ts";
import { mergeChange, planChange } from "../../harness/fixtures/plans.ts";
import { runConvoy } from "../../harness/run_convoy.ts";
import { condition, DEPLOYMENTS, hasCondition, NS, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

const WEB = { name: "web", registry: "images", repository: "team/web", semver: "1.x" };

class Fixture {
  readonly image: string;
  #pushes = 0;

  private constructor(readonly system: System, readonly registry: FakeRegistry) {
    this.image = `${registry.host}/team/web`;
  }

  /** The registry is fetched only on request. */
  static async start(): Promise<Fixture> {
    const fixture = new Fixture(await startVirtualSystem(), await FakeRegistry.start());
    await fixture.system.repository.commit({ "web/web.yaml": fixture.manifest("web") });
    await fixture.system.addRepository();
    await fixture.applyRegistry();
    return fixture;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.system[Symbol.asyncDispose]();
    await this.registry[Symbol.asyncDispose]();
  }

  manifest(name: string, image = `${this.image}:0.0.1`, replicas = 1): string {
    return deployment(name, { image, replicas, namespace: NS });
  }

  /** Returns TAG@DIGEST. */
  push(tag: string): string {
    return `${tag}@${this.registry.push("team/web", tag, [], { annotations: { push: String(this.#pushes++) } })}`;
  }

  apply(resource: Resource, name: string, spec: object, namespace = NS): Promise<unknown> {
    const { kind } = resource;
    return this.system.apply(resource, { apiVersion: API_VERSION, kind, metadata: { namespace, name }, spec });
  }

  applyRegistry(spec: object = {}): Promise<unknown> {
    return this.apply(OCI_REGISTRIES, "images", { url: this.registry.url, insecure: true, interval: "1h", ...spec });
  }

  /** Requests a fetch as a webhook does. */
  async announce(): Promise<void> {
    const body = { metadata: { annotations: { "convoy.kumodo.io/fetch-requested-at": crypto.randomUUID() } } };
    await this.system.client.patch(OCI_REGISTRIES, { namespace: NS, name: "images" }, { type: "merge", body });
  }

  async convoy(command: string, expected = 0): Promise<string> {
    const limit = /\bwait\b/.test(command) && !command.includes("--timeout") ? ["--timeout", "60"] : [];
    const { code, out, err } = await runConvoy(this.system.ready.kubeconfig!, ...command.split(" "), ...limit);
    assert.equal(code, expected, `${command}: ${out} ${err}`);
    return `${out}\n${err}`;
  }

  async readImage(name = "web"): Promise<string> {
    const target = await this.system.cluster().client();
    const { spec } = Object(await target.get(DEPLOYMENTS, { namespace: NS, name }).finally(target.close));
    return spec.template.spec.containers[0].image;
  }

  async expectRunning(revision: string, name = "web"): Promise<void> {
    assert.equal(await this.readImage(name), `${this.image}:${revision}`);
  }

  untilNext(revision: string): Promise<Release> {
    return this.system.until(
      "web",
      ({ status }) => status?.next?.images?.["web"] === `${this.image}:${revision}`,
      `${revision} is next`,
    );
  }
}

Deno.test("a new tag rolls out, appears in the history, and stays put under a pin, a rollback and a pause", async () => {
  await using f = await Fixture.start();
  const first = f.push("1.0.0");
  f.push("2.0.0");
  await f.system.addRelease("web", { spec: { images: [WEB] } });
  await f.convoy("wait web");
  await f.expectRunning(first);

  const second = f.push("1.1.0");
  assert.match(await f.convoy("sync web --wait"), /image web 1\.1\.0@sha256:/);
  await f.expectRunning(second);
  const { status } = await f.system.release("web");
  for (const rows of [status!.history!, status!.renders!]) {
    assert.deepEqual(rows.map(({ images }) => images), [first, second].map((one) => ({ web: `${f.image}:${one}` })));
  }
  assert.match(await f.convoy("history web"), /image web 1\.0\.0@[^]*image web 1\.1\.0@/);
  assert.match(await f.convoy("status web"), new RegExp(`Follows: +web ${f.image}:${second}`));

  await f.convoy(`pin web --revision ${await f.system.repository.head()} --wait`);
  const third = f.push("1.2.0");
  assert.match(await f.convoy("sync web --wait", 1), /is pinned to main@\S+ and lacks image web 1\.2\.0/);
  await f.untilNext(third);
  assert.match(await f.convoy("status web"), /Pinned,Behind[^]*with image web 1\.2\.0@\S+ is pending/);
  await f.convoy(`pin web --revision ${await f.system.repository.head()} --wait`);
  await f.expectRunning(second);
  await f.convoy("unpin web --wait");
  await f.expectRunning(third);

  await f.convoy("rollback web --wait");
  await f.expectRunning(second);
  await f.convoy("pin web --revision 1.0.0 --wait");
  await f.expectRunning(first);

  await f.convoy("pause web");
  await f.convoy("unpin web");
  const moved = f.push("1.2.0");
  await f.announce();
  await f.untilNext(moved);
  await f.expectRunning(first);
  await f.convoy("unpause web --wait");
  await f.expectRunning(moved);

  const dir = join(f.system.dir, "checkout");
  await Deno.mkdir(dir);
  await Deno.writeTextFile(join(dir, "web.yaml"), f.manifest("web"));
  await f.convoy(`diff web -f ${dir}`);
  await f.system.client.delete(OCI_REGISTRIES, { namespace: NS, name: "images" });
  assert.match(await f.convoy(`diff web -f ${dir}`, 2), /OCIRegistry default\/images not found/);
});

Deno.test("charts, kustomizations, variables and hooks receive the selection, and an unused entry is reported", async () => {
  await using f = await Fixture.start();
  const selected = f.push("1.10.0");
  f.push("12");
  const hook = {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate", namespace: NS, annotations: { "helm.sh/hook": "pre-install" } },
    spec: {
      template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "docker.io/library/job" }] } },
    },
  };
  await f.system.repository.commit({
    "chart/Chart.yaml": "{apiVersion: v2, name: chart, version: 1.0.0}",
    "chart/templates/a.yaml": f.manifest("chart", "{{ .Values.image.name }}:{{ .Values.image.tag }}"),
    "chart/templates/b.yaml": configMap(
      "types",
      { types: "{{ range .Values.list }}{{ typeOf . }} {{ . }},{{ end }}" },
      NS,
    ),
    "chart/templates/hook.yaml": JSON.stringify(hook),
    "overlay/kustomization.yaml": "{resources: [a.yaml], images: [{name: nginx, newTag: old}]}",
    "overlay/a.yaml": f.manifest("overlay", "nginx"),
    "plain/a.yaml": f.manifest("plain", `${f.image}:\${TAG}`),
  });
  const number = { name: "number", registry: "images", repository: "team/web", order: "Numerical" };
  const assign = [{ value: "image.tag" }, { value: "image.name", format: "{name}" }];
  const specs = {
    chart: {
      render: { helm: { values: { image: { tag: "old" }, list: [1, 2] } } },
      images: [{ ...WEB, assign, replaces: "job" }, { ...number, assign: [{ value: "list[1]" }] }],
    },
    overlay: { images: [{ ...WEB, replaces: "docker.io/nginx", useDigest: false }, number] },
    plain: {
      render: { substitute: { variables: { TAG: "old" } } },
      images: [{ ...WEB, assign: [{ variable: "TAG" }] }],
    },
  };
  for (const [name, spec] of Object.entries(specs)) await f.system.addRelease(name, { spec });
  for (const name of ["chart", "plain"]) {
    assert.equal((await f.system.untilRolledOut(name)).status!.warnings, undefined);
    await f.expectRunning(selected, name);
  }
  const rendered = await f.convoy("render release/chart");
  assert.match(rendered, /float64 1,string 12,/);
  assert.equal(rendered.split(`${f.image}:${selected}`).length, 3, "the hook has the image too");
  const { status } = await f.system.untilRolledOut("overlay");
  await f.expectRunning("1.10.0", "overlay");
  assert.match(status!.warnings!.join("\n"), /^spec.images\[name=number\] has no effect, because no container[^\n]*$/);
});

Deno.test("a missing, failed or unverified selection deploys nothing, not even the tag of the manifest", async () => {
  await using f = await Fixture.start();
  f.push("2.0.0");
  await f.system.addRelease("web", { spec: { images: [WEB] } });
  assert.match(await f.convoy("wait web", 1), /Image web: OCIRegistry default\/images: /);
  await assert.rejects(f.readImage(), /not found/);
  const first = f.push("1.0.0");
  await f.convoy("sync web --wait");

  await f.convoy("pause ociregistry/images");
  await f.convoy(
    `wait web --revision ${await f.system.repository.commit({
      "web/web.yaml": f.manifest("web", "x", 1) + "---\n" + f.manifest("more"),
    })}`,
  );
  await f.expectRunning(first, "more");
  assert.match(await f.convoy("sync web --wait", 1), /Cannot fetch OCIRegistry images: it is suspended/);
  await f.convoy("unpause ociregistry/images");

  f.push("1.1.0");
  await f.applyRegistry({ verify: { secretRef: { name: "missing" } } });
  await f.convoy("sync web --wait", 1);
  await f.system.until("web", (r) => hasCondition(r, "Applied", "False", "SourceFailed"), "the failure");
  await f.expectRunning(first, "more");
});

Deno.test("an approval and a freeze override cover only the selection that was shown", async () => {
  await using f = await Fixture.start();
  const first = f.push("1.0.0");
  await f.system.addRelease("web", { spec: { images: [WEB], syncPolicy: "Manual" } });
  await f.convoy("sync web --wait");
  const second = f.push("1.1.0");
  await f.announce();
  const shown = (await f.untilNext(second)).status!.next!.renderRef;
  await f.convoy("wait web --timeout 0.5", 1);
  const commit = await f.system.repository.head();
  assert.match(await f.convoy(`sync web --revision ${commit}`, 1), /does not identify image web 1\.1\.0@/);

  await f.convoy("pause web");
  await f.convoy(`sync web --revision ${shown}`);
  const third = f.push("1.2.0");
  await f.announce();
  await f.untilNext(third);
  await f.convoy("unpause web");
  await f.system.until(
    "web",
    (r) => /image web 1\.2\.0.* waits for a sync/.test(condition(r, "Applied")!.message),
    "a wait",
  );
  await f.expectRunning(first);
  await f.convoy(`sync web --revision ${(await f.untilNext(third)).status!.next!.renderRef} --wait`);
  await f.expectRunning(third);

  // The fetch finds a tag that nobody has seen.
  const fourth = f.push("1.3.0");
  await f.convoy(`sync web --revision ${commit} --wait`, 1);
  await f.expectRunning(third);

  await f.system.addRelease("web", { spec: { images: [WEB] } });
  await f.convoy("wait web");
  await f.convoy("pause cluster/c1 --freeze --for 1h --reason sale");
  const hotfix = f.push("1.3.1");
  await f.convoy(`sync web --revision ${commit} --override-freeze fix --wait`, 1);
  await f.expectRunning(fourth);
  await f.convoy("sync web --override-freeze fix --wait");
  const later = f.push("1.4.0");
  await f.announce();
  assert.equal(condition(await f.untilNext(later), "Applied")!.reason, "Frozen");
  await f.expectRunning(hotfix);
});

Deno.test("an approval of a commit and a freeze override do not cover another URL of the registry", async () => {
  await using f = await Fixture.start();
  const selected = pushImage(f.registry, "team/web", "1.0.0");
  pushImage(f.registry, "mirror/team/web", "1.0.0");
  const images = [{ ...WEB, replaces: f.image }];
  await f.system.addRelease("web", { spec: { images, syncPolicy: "Manual" } });
  await f.convoy("sync web --wait");
  await f.applyRegistry({ url: `${f.registry.url}/mirror` });
  await f.system.until("web", ({ status }) => !!status?.next, "the pending Render");
  const commit = await f.system.repository.head();
  assert.match(await f.convoy(`sync web --revision ${commit} --wait`, 1), /does not identify image web/);
  await f.convoy("pause cluster/c1 --freeze --for 1h --reason sale");
  await f.convoy(`sync web --revision ${commit} --override-freeze fix --wait`, 1);
  await f.expectRunning(selected);
  await f.convoy("sync web --override-freeze fix --wait");
  assert.equal(await f.readImage(), `${f.registry.host}/mirror/team/web:${selected}`);
});

Deno.test("a container keeps its spelling of the image's name", async () => {
  await using f = await Fixture.start();
  const commit = await f.system.repository.commit({ "web/web.yaml": f.manifest("web", "nginx:1.0.0") });
  const images = [{ ...WEB, repository: "library/nginx", useDigest: false }];
  // With a pin, no request goes to Docker Hub.
  const pinnedInputs = { images: { web: `docker.io/library/nginx:1.1.0@sha256:${"a".repeat(64)}` } };
  await f.system.addRelease("web", { spec: { images, pinnedInputs } });
  await f.convoy(`wait web --revision ${commit}`);
  assert.equal(await f.readImage(), "nginx:1.1.0");
});

Deno.test("an automatic rollback lasts until the selection changes, and a dependent waits for the same tag", async () => {
  await using f = await Fixture.start();
  await f.system.repository.commit({ "worker/a.yaml": f.manifest("worker") });
  const images = [{ ...WEB, semver: undefined, order: "Alphabetical", useDigest: false }];
  f.push("a");
  await f.system.addRelease("web", { spec: { images, timeout: "2s", remediation: { rollback: true } } });
  await f.system.addRelease("worker", { spec: { images, dependsOn: [{ name: "web" }] } });
  await f.system.untilRolledOut("worker");
  f.push("broken");
  await f.announce();
  const rolledBack = await f.system.until(
    "web",
    (r) => hasCondition(r, "Applied", "False", "RolledBack"),
    "a rollback",
  );
  assert.match(condition(rolledBack, "Applied")!.message, /with image web a@.* because .* with image web broken@/);
  await f.convoy("wait web", 1);
  const commit = await f.system.repository.commit({ "unrelated.txt": "" });
  await f.convoy(`wait web --revision ${commit}`, 1);
  await f.expectRunning("a");
  await f.expectRunning("a", "worker");

  f.push("c");
  await f.convoy("sync worker --wait");
  await f.expectRunning("c");
  const readTags = async (name: string) =>
    (await f.system.release(name)).status!.history!.map(({ images }) => images!["web"]!.split(/[:@]/).at(-3)).join();
  assert.deepEqual([await readTags("web"), await readTags("worker")], ["a,broken,a,c", "a,c"]);
});

Deno.test("a registry in another namespace needs a Grant that allows the image's URL", async () => {
  await using f = await Fixture.start();
  const selected = f.push("1.0.0");
  await f.system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const grant = (kinds: Record<string, string>, ...urls: string[]) =>
    f.apply(GRANTS, "team", {
      namespaces: ["team"],
      clusters: { selector: {} },
      targetNamespaces: [NS],
      sources: Object.entries({ GitRepository: "apps", ...kinds }).map(([kind, name]) => ({ kind, name })),
      sourceURLs: [f.system.repository.url, ...urls],
    });
  const untilApplied = (message: RegExp) =>
    eventually(async () => {
      const release = await f.system.client.get<Release>(RELEASES, { namespace: "team", name: "web" });
      return message.test(`${condition(release, "Applied")?.status} ${condition(release, "Applied")?.message}`);
    }, { timeout: 60_000, on: String(message) });
  await grant({});
  const source = { namespace: NS, git: { repository: "apps", path: "web" } };
  const render = { targetNamespace: NS };
  await f.apply(RELEASES, "web", { cluster: { namespace: NS, name: "c1" }, source, render, images: [WEB] }, "team");
  await untilApplied(/No Grant allows namespace team to use OCIRegistry default\/images/);
  const path = `/apis/${API_VERSION}/namespaces/team/releases/web/source?part=images&registry=images`;
  await assert.rejects(f.system.client.raw({ method: "GET", path }), /No Grant allows/);
  await grant({ OCIRegistry: "images" }, `${f.registry.url}/other/*`);
  await untilApplied(/does not allow the URL of team\/web in OCIRegistry/);
  await grant({ OCIRegistry: "images" }, `${f.registry.url}/team/*`);
  await untilApplied(/^True/);
  await f.expectRunning(selected);
  assert.equal(
    Object(await f.system.client.raw({ method: "GET", path })).status.artifacts[0].revision,
    `${f.image}:${selected}`,
  );

  const pin = (name: string) => {
    const body = { spec: { pinnedInputs: { images: { web: `${name}:${selected}` } } } };
    return f.system.client.patch(RELEASES, { namespace: "team", name: "web" }, { type: "merge", body });
  };
  await pin(`${f.registry.host}/other/team/web`);
  await untilApplied(/does not allow the image \S+other\/team\/web/);
  await f.applyRegistry({ url: `${f.registry.url}/other` });
  await pin(f.image);
  await untilApplied(/^True/);
  await f.expectRunning(selected);
});

Deno.test("a plan renders both sides with the current selection, and resolves a changed policy", async () => {
  await using f = await Fixture.start();
  f.push("1.0.0");
  const next = f.push("2.0.0");
  const child = (semver: string): string =>
    JSON.stringify({
      apiVersion: API_VERSION,
      kind: "Release",
      metadata: { name: "web", namespace: NS },
      spec: {
        cluster: { name: "c1" },
        source: { git: { repository: "apps", path: "web" } },
        images: [{ ...WEB, semver }],
      },
    });
  await f.system.repository.commit({ "hub/web.yaml": child("1.x") });
  await f.convoy(`bootstrap --git ${f.system.repository.url} --branch main --path hub -n ${NS}`);
  await f.convoy("wait web");
  const scaled = await planChange(f.system, { "web/web.yaml": f.manifest("web", `${f.image}:ignored`, 2) });
  assert.deepEqual([scaled.notChecked, scaled.releases.flatMap(({ consequences }) => consequences)], [[], []]);
  await f.convoy(`wait web --revision ${await mergeChange(f.system)}`);
  assert.equal((await f.system.release("web")).status!.renderRef, scaled.releases[0]!.renderRef);

  const { releases, notChecked } = await planChange(f.system, { "hub/web.yaml": child("2.x") });
  assert.deepEqual(notChecked, []);
  assert.ok(JSON.stringify(releases.find(({ name }) => name === "web")!.consequences).includes(next));
});

Deno.test("a plan names the Releases whose image's registry or Grant it edits", async () => {
  await using f = await Fixture.start();
  f.push("1.0.0");
  await f.system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "team" } });
  const file = (kind: string, spec: object) => ({
    [`hub/${kind}.yaml`]: JSON.stringify({
      apiVersion: API_VERSION,
      kind,
      metadata: { name: "own", namespace: NS },
      spec,
    }),
  });
  const registry = (url: string) => file("OCIRegistry", { url, insecure: true });
  const grant = (...others: object[]) =>
    file("Grant", {
      namespaces: ["team"],
      clusters: { selector: {} },
      targetNamespaces: [NS],
      sources: [{ kind: "GitRepository", name: "fixed" }, ...others],
    });
  await f.system.repository.commit({ ...registry(f.registry.url), ...grant({ kind: "OCIRegistry", name: "own" }) });
  await f.convoy(`bootstrap --git ${f.system.repository.url} --branch main --path hub -n ${NS}`);
  // The change does not affect this repository, so only the image connects it to the Release.
  const ref = { commit: await f.system.repository.head() };
  await f.apply(GIT_REPOSITORIES, "fixed", { url: f.system.repository.url, ref });
  await f.apply(RELEASES, "web", {
    cluster: { namespace: NS, name: "c1" },
    source: { namespace: NS, git: { repository: "fixed", path: "web" } },
    render: { targetNamespace: NS },
    images: [{ ...WEB, registry: "own" }],
  }, "team");
  await f.convoy("wait web -n team");
  const moved = await planChange(f.system, registry(`${f.registry.url}/mirror`));
  assert.match(JSON.stringify(moved.notChecked), /A plan does not fetch it.*"web"/);
  const revoked = await planChange(f.system, grant());
  assert.match(JSON.stringify(revoked.notChecked), /No Grant allows namespace team to use OCIRegistry.*"web"/);
});

Deno.test("under hub.scope Release, a child follows images of its own namespace, and of another only with a Grant", async () => {
  await using f = await Fixture.start();
  const selected = f.push("1.0.0");
  const manifest = (kind: string, name: string, spec: object): string =>
    JSON.stringify({ apiVersion: API_VERSION, kind, metadata: { name }, spec });
  const child = (namespace?: string): string =>
    manifest("Release", "web", {
      cluster: { name: "c1" },
      source: { namespace, git: { repository: "apps", path: "web" } },
      images: [{ ...WEB, registry: "own" }],
    });
  const registry = { url: f.registry.url, insecure: true };
  await f.system.repository.commit({
    "hub/map.yaml": configMap("root", {}, NS),
    "team/registry.yaml": manifest("OCIRegistry", "own", registry),
    "team/web.yaml": child(),
  });
  await f.convoy(`bootstrap --git ${f.system.repository.url} --branch main --path hub -n ${NS}`);
  await f.system.addRelease("team", { spec: { hub: { scope: "Release" } } });
  await f.convoy("wait team");
  await f.convoy("wait web");
  await f.expectRunning(selected);

  f.push("1.1.0");
  await f.system.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } });
  await f.apply(OCI_REGISTRIES, "own", registry, "other");
  await f.apply(GIT_REPOSITORIES, "apps", { url: f.system.repository.url }, "other");
  await f.apply(GRANTS, "git", { namespaces: [NS], sources: [{ kind: "GitRepository", name: "apps" }] }, "other");
  await f.system.repository.commit({ "team/web.yaml": child("other") });
  const isDenied = (release: Release): boolean =>
    /No Grant allows .* OCIRegistry other\/own/.test(condition(release, "Applied")!.message);
  await f.system.until("web", isDenied, "the rejection");
  await f.expectRunning(selected);
});

Deno.test("after a restore, a selection does not replace an image that was deployed after the backup", async () => {
  await using f = await Fixture.start();
  f.push("1.0.0");
  await f.system.addRelease("web", { spec: { images: [WEB] } });
  await f.system.untilRolledOut("web");
  await f.convoy("pause web");
  const key = { namespace: NS, name: "web" };
  // The backup lacks the change of the range with which Convoy has deployed this tag.
  const lost = f.push("2.0.0");
  const target = await f.system.cluster().client();
  const { apiVersion, kind, metadata: { labels, annotations, managedFields }, spec } = Object(
    await target.get(DEPLOYMENTS, key),
  );
  spec.template.spec.containers[0].image = `${f.image}:${lost}`;
  const { manager: fieldManager } = managedFields.find(({ operation }: { operation: string }) => operation === "Apply");
  const deployed = { apiVersion, kind, metadata: { ...key, labels, annotations }, spec };
  await target.apply(DEPLOYMENTS, deployed, { fieldManager }).finally(target.close);
  const older = f.push("1.1.0");
  await f.announce();
  await f.untilNext(older);

  const restored = await f.system.release("web");
  markRestored(restored as unknown as Unstructured, 0, false);
  const body = { metadata: { annotations: restored.metadata.annotations }, spec: { suspend: false } };
  await f.system.client.patch(RELEASES, key, { type: "merge", body });
  const isDecided = (release: Release): boolean => /RestoreBlocked|Applied/.test(condition(release, "Applied")!.reason);
  const { message } = condition(await f.system.until("web", isDecided, "a decision"), "Applied")!;
  assert.match(message!, /would revert .*web \(.*image\)/);
  await f.expectRunning(lost);
});

Deno.test("a sync fetches the images of a set that follows, and fails for a member that is pinned to an older tag", async () => {
  await using f = await Fixture.start();
  f.push("1.0.0");
  const applySet = (commits?: string) =>
    f.apply(RELEASE_SETS, "web", {
      clusters: { selector: {} },
      template: { spec: { source: { git: { repository: "apps", path: "web" } }, images: [WEB] } },
      strategy: { commits },
    });
  await applySet("Follow");
  await f.convoy("wait releaseset/web");
  const second = f.push("1.1.0");
  await f.convoy("sync releaseset/web --wait");
  await f.convoy("wait web-c1");
  await f.expectRunning(second);

  await applySet();
  await f.convoy("wait releaseset/web");
  await f.convoy("pin web-c1 --wait");
  f.push("1.2.0");
  assert.match(await f.convoy("sync web-c1 --wait", 1), /does not get the newest revision: it is pinned/);
});

Deno.test("invalid entries of spec.images are rejected", async () => {
  await using system = await startVirtualSystem();
  const cases: [object, RegExp][] = [
    [{ semver: "one" }, /images\[0\].semver: .*must be a version or a range/],
    [{ pattern: "(?=a)" }, /images\[0\].pattern: .*RE2/],
    [{ semver: undefined, tag: "stable", pattern: "a" }, /pattern: .*cannot be combined with tag/],
    [{ extract: "$1" }, /extract: .*requires pattern/],
    [{ pattern: "(a)", extract: "$2" }, /extract: .*no group "2"/],
    [{ descending: true }, /descending: .*requires order/],
    [{ replaces: "web:1" }, /replaces: .*without a tag/],
    [{ assign: [{ variable: "TAG" }] }, /assign\[0\].variable: .*requires spec.render.substitute/],
    [{ assign: [{ value: "a..b" }] }, /assign\[0\].value: .*must be a path/],
    [{ assign: [{ value: "a", format: "{version}" }] }, /format: .*\{version\} is unknown/],
  ];
  for (const [fields, message] of cases) {
    await assert.rejects(system.addRelease("web", { spec: { images: [{ ...WEB, ...fields }] } }), message);
  }
});

Deno.test("variants of one image each get the selection of their own entry, or nothing is applied", async () => {
  await using f = await Fixture.start();
  const agent = f.push("agent-2");
  const client = f.push("client-2");
  const createFiles = (...tags: string[]) => ({
    "web/web.yaml": tags.map((tag, i) => f.manifest(`web-${i}`, `${f.image}:${tag}`)).join("---\n"),
  });
  const images = ["agent", "client"]
    .map((name) => ({ ...WEB, name, semver: undefined, pattern: `^${name}-`, order: "Alphabetical" }));
  await f.system.repository.commit(createFiles("agent-1", "client-1"));
  await f.system.addRelease("web", { spec: { images } });
  await f.convoy("sync web --wait");
  await f.expectRunning(agent, "web-0");
  await f.expectRunning(client, "web-1");
  assert.deepEqual((await f.system.release("web")).status!.warnings ?? [], []);

  const swapped = await planChange(f.system, createFiles("client-1", "client-1"));
  assert.match(JSON.stringify(swapped.releases), /agent-2\S+ -> \S+client-2[^}]+"web-0"/);
  const ambiguous = await planChange(f.system, createFiles("agent-1", "debug"));
  assert.match(JSON.stringify(ambiguous.releases), /debug.*replaces","type":"Reject"/);
  await mergeChange(f.system);
  assert.match(await f.convoy("sync web --wait", 1), /debug.*replaces/);
  await f.expectRunning(client, "web-1");
});
