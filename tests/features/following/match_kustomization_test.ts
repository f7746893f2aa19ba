/**
 * Checks that Convoy reports no drift for objects that Flux's kustomize-controller deployed, and that switching the
 * application to Convoy changes none of them.
 */
import assert from "node:assert/strict";
import { listNeededSecrets } from "../../../cli/follow/secrets.ts";
import { NAMESPACES, SECRETS } from "../../../shared/api/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { getField, getString } from "../../../shared/base/json_fields/mod.ts";
import { versioned } from "../../harness/simulated_fleet.ts";
import { CONFIG_MAPS, DEPLOYMENTS, targetResource } from "../../harness/system.ts";
import { type DeployedByTool, testDeployed } from "../../support/following/deployed_by_tool.ts";
import { FLUX_REPOSITORY } from "../../support/following/repositories.ts";
import type { Files, Followed } from "../../support/following/root.ts";
import { documents } from "../../support/import/argocd.ts";
import { kustomization, kustomizeController } from "../../support/import/flux_repository.ts";

const JOBS = targetResource("batch", "v1", "jobs", "Job");
const FLUX = "kustomize-controller";
const DIGEST = `sha256:${"ab".repeat(32)}`;

function job(image: string): object {
  const template = { spec: { restartPolicy: "Never", containers: [{ name: "main", image }] } };
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { namespace: "default", name: "migrate" },
    spec: { template },
  };
}

function deployment(image: string): object {
  const template = { metadata: { labels: { app: "web" } }, spec: { containers: [{ name: "main", image }] } };
  const spec = { selector: { matchLabels: { app: "web" } }, template };
  return { apiVersion: "apps/v1", kind: "Deployment", metadata: { namespace: "default", name: "web" }, spec };
}

function declare(name: string, spec: object): Files {
  return { [`clusters/prod/${name}.yaml`]: documents(kustomization(name, spec)) };
}

function withFiles(files: Files): Followed {
  const { "clusters/prod/flux-system.yaml": entry } = FLUX_REPOSITORY.files;
  return { ...FLUX_REPOSITORY, files: { "clusters/prod/flux-system.yaml": entry, ...files } };
}

async function readImage(tool: DeployedByTool, name: "web" | "migrate"): Promise<string> {
  const object = await tool.get(name === "web" ? DEPLOYMENTS : JOBS, name).catch(() => undefined);
  return getString((getField(object, "spec", "template", "spec", "containers") as object[])?.[0], "image");
}

testDeployed(
  "a Kustomization with force matches, and recreates its Job after the switch",
  withFiles({
    ...declare("migrate", { force: true, wait: true }),
    ...declare("web", { dependsOn: [{ name: "migrate" }] }),
    "migrate/job.yaml": documents(job("shop:1")),
    "web/web.yaml": documents(deployment("shop:1")),
  }),
  async (tool) => {
    const { root, fleet } = tool;
    await tool.deploy(FLUX, JOBS, job("shop:1"));
    await tool.deploy(FLUX, DEPLOYMENTS, deployment("shop:1"));
    await tool.expectMatch("migrate.c1");
    await root.push({ "migrate/job.yaml": documents(job("shop:0")) });
    await tool.until("migrate.c1", "InSync", /^Drifted/);
    await root.push({ "migrate/job.yaml": documents(job("shop:1")) });
    await tool.expectTakeover("migrate.c1", [[JOBS, "migrate"]]);
    await tool.expectTakeover("web.c1", [[DEPLOYMENTS, "web"]]);

    const { uid } = (await tool.get(JOBS, "migrate")).metadata;
    await fleet.commit({
      "migrate/job.yaml": documents(job("shop:2")),
      "web/web.yaml": documents(deployment("shop:2")),
    });
    await fleet.until(() => readImage(tool, "web"), /shop:2/);
    const recreated = await tool.get(JOBS, "migrate");
    assert.notEqual(recreated.metadata.uid, uid);
    assert.deepEqual([await readImage(tool, "migrate"), getField(recreated, "status", "succeeded")], ["shop:2", 1]);

    await root.push({ ...declare("migrate", { wait: true }) });
    await root.push({ "migrate/job.yaml": documents(job("shop:3")) });
    await tool.until("migrate.c1", "Applied", /cannot be updated in place/);
    assert.equal(await readImage(tool, "migrate"), "shop:2");
    await root.push(declare("migrate", { force: true, wait: true }));
    await fleet.until(() => readImage(tool, "migrate"), /shop:3/);
  },
);

const pinned = (newTag: string): Files => declare("web", { images: [{ name: "shop", newTag, digest: DIGEST }] });

testDeployed(
  "an image with a tag and a digest keeps both",
  withFiles({ ...pinned("1"), "web/web.yaml": documents(deployment("shop")) }),
  async (tool) => {
    await tool.deploy(FLUX, DEPLOYMENTS, deployment(`shop:1@${DIGEST}`));
    await tool.expectTakeover("web.c1", [[DEPLOYMENTS, "web"]]);
    await tool.root.push(pinned("2"));
    assert.equal(await readImage(tool, "web"), `shop:2@${DIGEST}`);
  },
);

const folded = (name: string): string =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ${name}, namespace: default}\ndata:\n  rule: >-\n    any(\n      \${WHO})\n`;

testDeployed(
  "a folded text has the blank line that Kustomize adds",
  withFiles({
    ...declare("plain", { postBuild: { substitute: { WHO: "bot" } } }),
    ...declare("built", {}),
    "plain/a.yaml": folded("plain"),
    "built/a.yaml": folded("built"),
    "built/kustomization.yaml": "resources: [a.yaml]",
  }),
  async (tool) => {
    for (const [name, who] of [["plain", "bot"], ["built", "${WHO}"]] as const) {
      const data = { rule: `any(\n\n  ${who})` };
      await tool.deploy(FLUX, CONFIG_MAPS, { ...parseYaml(folded(name)).value as object, data });
      await tool.expectTakeover(`${name}.c1`, [[CONFIG_MAPS, name]]);
    }
  },
);

const OPERATOR_MARKERS = {
  "kustomize.toolkit.fluxcd.io/ssa": "Ignore",
  "kustomize.toolkit.fluxcd.io/prune": "Disabled",
};

testDeployed("the Flux Operator's marker on the entry point is neither a difference nor a blocker", {
  ...FLUX_REPOSITORY,
  objects: (FLUX_REPOSITORY.objects as { metadata: object }[])
    .map((one) => ({ ...one, metadata: { ...one.metadata, annotations: OPERATOR_MARKERS } })),
  files: { "clusters/prod/settings.yaml": versioned("settings", "1") },
}, async (tool) => {
  await tool.deploy(FLUX, CONFIG_MAPS, JSON.parse(versioned("settings", "1")));
  assert.equal((await tool.root.get("flux-system.c1")).spec.convertedFrom!.differences, undefined);
  await tool.expectTakeover("flux-system.c1", [[CONFIG_MAPS, "settings"]]);
  await tool.root.push({ "clusters/prod/settings.yaml": versioned("settings", "2") });
  assert.equal(await tool.fleet.read("settings"), "2");
});

const readFixture = (name: string): string =>
  Deno.readTextFileSync(new URL(`../../../shared/render/sops/testdata/${name}`, import.meta.url));

testDeployed("a Kustomization without a key of its own is decrypted with the controller's", {
  ...withFiles({
    ...declare("web", { targetNamespace: "default", decryption: { provider: "sops" } }),
    "web/login.yaml": readFixture("secret.yaml"),
  }),
  objects: [...FLUX_REPOSITORY.objects, kustomizeController("v1.9.0", "--sops-age-secret", "sops-age")],
}, async (tool) => {
  const [[copy, origin]] = listNeededSecrets(await tool.root.get("web.c1")) as unknown as [[string, object]];
  assert.deepEqual(origin, { namespace: "flux-system", name: "sops-age" });
  await tool.fleet.apply(SECRETS, copy, { stringData: { "age.agekey": readFixture("ours.agekey") } });
  const secret = parseYaml(readFixture("secret.yaml.plain")).value as { metadata: { name: string } };
  await tool.deploy(FLUX, SECRETS, { ...secret, metadata: { ...secret.metadata, namespace: "default" } });
  await tool.expectTakeover("web.c1", [[SECRETS, secret.metadata.name]]);
});

const SHOP = { apiVersion: "v1", kind: "Namespace", metadata: { name: "shop" } };

testDeployed(
  "neither Helm's label on a namespace nor Kustomize's build metadata is a difference",
  withFiles({ ...declare("shop", { buildMetadata: ["originAnnotations"] }), "shop/all.yaml": documents(SHOP) }),
  async (tool) => {
    const annotations = { "config.kubernetes.io/origin": "path: all.yaml\n" };
    await tool.deploy(FLUX, NAMESPACES, { ...SHOP, metadata: { name: "shop", annotations } });
    await tool.deploy("helm-controller", NAMESPACES, { ...SHOP, metadata: { name: "shop", labels: { name: "shop" } } });
    await tool.expectTakeover("shop.c1", [[NAMESPACES, "shop"]], /^config\.kubernetes\.io\/origin$/);
  },
);
