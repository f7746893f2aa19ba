/** Tests ReleaseSets that follow an image, against what their clusters run. */
import assert from "node:assert/strict";
import { API_VERSION, OCI_REGISTRIES, type OCIRegistry, SECRETS } from "../../../shared/api/mod.ts";
import { FakeRegistry } from "../../support/base/mod.ts";
import { IMAGE, ImageSet, STEPS } from "../../support/sources/image_set.ts";
import { pushImage, signImage, TRUSTED_KEYS } from "../../support/sources/images.ts";
import { Environments, until } from "../../harness/fixtures/environments.ts";
import { configMap } from "../../harness/manifests.ts";
import { NS } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";

interface Fixture {
  set: ImageSet;
  registry: FakeRegistry;
  /** The revision of the tag 1.0.0. */
  first: string;
  push(tag: string, content?: string): string;
}

function test(name: string, run: (fixture: Fixture) => Promise<void>): void {
  Deno.test(`set images: ${name}`, async () => {
    await using registry = await FakeRegistry.start();
    await using set = await ImageSet.start({ url: registry.url, insecure: true }, startVirtualSystem);
    const push: Fixture["push"] = (tag, content) => pushImage(registry, "web", tag, content);
    await run({ set, registry, push, first: push("1.0.0") });
  });
}

async function deploy(set: ImageSet): Promise<void> {
  await set.run("sync releaseset/web --step staging --wait");
  await set.run("approve web --step prod --wait");
}

test("production gets the approved digest, and a rollback holds although tags move", async ({ set, registry, push, first }) => {
  await set.apply({ strategy: { steps: STEPS, onChange: "Queue" } });
  await deploy(set);
  const second = push("1.1.0");
  await set.run("sync releaseset/web --step staging --wait");
  assert.deepEqual(await set.readImages(), [second, first]);
  const { revision, sources } = (await set.read()).status!;
  assert.deepEqual([sources![1]!.artifact, sources![1]!.revision], ["web", `${registry.host}/web:${second}`]);
  await set.system.until("web-prod", ({ status }) => !!status?.setPreview?.renderRef, "the preview");
  assert.match(await set.run("diff releaseset/web --step prod", 1), /web:1\.0\.0@\S+ -> 1\.1\.0@/);

  const moved = push("1.1.0", "replaced");
  await set.run("sync releaseset/web --step staging --wait");
  await set.run(`approve web --step prod --revision ${revision} --wait`);
  assert.deepEqual(await set.readImages(), [moved, second]);
  assert.match(await set.run("history releaseset/web --step prod"), /web:1\.0\.0@sha256:[^]*web:1\.1\.0@sha256:/);

  await set.run("rollback releaseset/web --step prod --wait");
  const third = push("1.2.0");
  await set.run("sync releaseset/web --step staging --wait");
  assert.deepEqual(await set.readImages(), [third, first]);
});

test("a new URL of the registry goes through the steps", async ({ set, registry, first }) => {
  await set.apply({}, { images: [{ ...IMAGE, replaces: `${registry.host}/web` }] });
  await deploy(set);
  const original = `${registry.host}/web:${first}`;
  await set.applyRegistry({ url: `${registry.url}/mirror` });
  await set.run("sync releaseset/web --step staging --wait", 1);
  assert.deepEqual(await set.readFullImages(), [original, original]);

  assert.equal(pushImage(registry, "mirror/web", "1.0.0"), first);
  const mirrored = `${registry.host}/mirror/web:${first}`;
  await set.run("sync releaseset/web --step staging --wait");
  assert.deepEqual(await set.readFullImages(), [mirrored, original]);
  await set.run("approve web --step prod --wait");
  assert.deepEqual(await set.readFullImages(), [mirrored, mirrored]);
  await set.run("rollback releaseset/web --step prod --wait");
  assert.deepEqual(await set.readFullImages(), [mirrored, original]);
});

test("a sync fails while the newest tag is unsigned or cannot be listed", async ({ set, registry, push, first }) => {
  const metadata = { name: "keys", namespace: NS };
  await set.system.apply(SECRETS, { apiVersion: "v1", kind: "Secret", metadata, stringData: TRUSTED_KEYS });
  await set.applyRegistry({ verify: { secretRef: { name: "keys" } } });
  signImage(registry, "web", first);
  await set.apply();
  await deploy(set);
  const { revision } = (await set.read()).status!;
  const second = push("1.1.0");
  assert.match(await set.run("sync releaseset/web --wait", 1), /SignatureMissing: Tag 1\.1\.0 is not selected/);
  signImage(registry, "web", second);
  registry.before = (_, response) => (response.writeHead(429).end(), true);
  assert.match(await set.run("sync releaseset/web --wait", 1), /rate limiting/);
  assert.equal((await set.read()).status!.revision, revision);
  assert.deepEqual(await set.readImages(), [first, first]);
  registry.before = undefined;
  await set.run("sync releaseset/web --step staging --wait");
  assert.deepEqual(await set.readImages(), [second, first]);
});

test("with commits: Follow a tag reaches all clusters, until Step pins them in place", async ({ set, push }) => {
  await set.apply({ strategy: { steps: STEPS, commits: "Follow" } });
  await deploy(set);
  const second = push("1.1.0");
  await set.run("sync releaseset/web --wait");
  assert.deepEqual(await set.readImages(), [second, second]);

  await set.apply();
  await set.system.until("web-prod", ({ spec }) => !!spec.pinnedInputs?.images?.["web"]?.endsWith(second), "the pin");
  const third = push("1.2.0");
  await set.run("sync releaseset/web --step staging --wait");
  assert.deepEqual(await set.readImages(), [third, second]);
});

test("an override selects its own image, whose failure affects only its cluster", async ({ set, push, first }) => {
  const images = [{ ...IMAGE, semver: "${{ vars.major }}.x" }];
  await set.apply({ variables: { major: "2" }, overrides: [{ clusters: { names: ["prod"] }, spec: { images } }] });
  await until("staging", async () => (await set.readImages())[0] === first);
  const [problem] = (await set.read()).status!.problems!;
  assert.match(`${problem!.cluster} ${problem!.message}`, /^prod .*select a tag of web: VersionNotFound/);
  const second = push("2.0.0");
  await deploy(set);
  assert.deepEqual(await set.readImages(), [first, second]);
});

test("the template's images can contain expressions, and the status names the tag", async ({ set, registry, first }) => {
  const replaces = "${{ vars.name == '' ? 'other' : vars.host + '/' + vars.name + (true ? '' : 'x') }}";
  const images = [
    { ...IMAGE, repository: "${{ vars.name }}", semver: "${{ vars.major }}.x", replaces },
    { ...IMAGE, name: "fixed", semver: undefined, tag: "${{ vars.major }}.0.0" },
  ];
  await set.apply({ variables: { name: "web", major: "1", host: registry.host }, strategy: {} }, { images });
  assert.match(await set.run("wait releaseset/web"), /web:1\.0\.0@sha256:/);
  assert.deepEqual(await set.readImages(), [first, first]);
});

test("a sync selects again for a policy that the set has just started to share", async ({ set, push }) => {
  await set.apply({ strategy: {} }, { images: [{ ...IMAGE, semver: "1.0.x" }] });
  await set.run("wait releaseset/web");
  await set.system.addRelease("other", { cluster: "absent", spec: { images: [IMAGE] } });
  await until("both selections", async () =>
    /1\.x.*1\.0\.0@/.test(JSON.stringify(
      (await set.system.client.get<OCIRegistry>(OCI_REGISTRIES, { namespace: NS, name: "team" })).status,
    )));
  const second = push("1.1.0");
  await set.apply({ strategy: {} });
  await set.run("sync releaseset/web --wait");
  assert.deepEqual(await set.readImages(), [second, second]);
});

Deno.test("set images: a pull request without an image holds back no other", async () => {
  await using registry = await FakeRegistry.start();
  await using envs = await Environments.start({ "web/map.yaml": configMap("web", { value: "${TAG}" }) });
  const metadata = { name: "team", namespace: NS };
  const spec = { url: registry.url, insecure: true, interval: "1s" };
  await envs.system.apply(OCI_REGISTRIES, { apiVersion: API_VERSION, kind: "OCIRegistry", metadata, spec });
  const { semver: _, ...image } = IMAGE;
  const policy = { order: "Alphabetical", pattern: "^pr-${{ item.number }}-", assign: [{ variable: "TAG" }] };
  const render = { targetNamespace: "pr-${{ item.number }}", overrideNamespace: true, substitute: {} };
  await envs.applySet({ render, images: [{ ...image, ...policy }] });
  pushImage(registry, "web", "pr-2-a");
  for (const number of [1, 2]) await envs.push(number, { [`${number}.txt`]: "x" });
  await envs.untilValue(2, "pr-2-a");
  await envs.untilSet(/VersionNotFound/);
  assert.equal(await envs.value(1), undefined);
  for (const tag of ["pr-1-a", "pr-2-b"]) pushImage(registry, "web", tag);
  await envs.untilValue(1, "pr-1-a");
  await envs.untilValue(2, "pr-2-b");
});
