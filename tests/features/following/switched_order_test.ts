/** A chart from a registry is not upgraded ahead of the rest of its commit. */
import assert from "node:assert/strict";
import type { Release } from "../../../shared/api/mod.ts";
import { type SimulatedFleet, testFleet, versioned } from "../../harness/simulated_fleet.ts";
import { FLUX_REPOSITORY } from "../../support/following/repositories.ts";
import { type Files, FollowingRoot } from "../../support/following/root.ts";
import { documents } from "../../support/import/argocd.ts";
import { flux, helmRelease, kustomization } from "../../support/import/flux_repository.ts";
import { content } from "./observed_children.ts";

/** Version N of the chart reads the value `keyN`. */
function chart(version: number): Files {
  const sourceRef = { kind: "HelmRepository", name: "charts", namespace: "flux-system" };
  const spec = {
    chart: { spec: { chart: "cart", version: `${version}.0.0`, sourceRef } },
    valuesFrom: [{ kind: "ConfigMap", name: "values" }],
  };
  return { "cart/release.yaml": documents(helmRelease("cart", spec, { metadata: { namespace: "default" } })) };
}

function values(version: number): Files {
  const metadata = { name: "values", namespace: "default" };
  const data = { "values.yaml": `key${version}: set` };
  return { "cart/settings.yaml": JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata, data }) };
}

function testOrder(title: string, run: (root: FollowingRoot, fleet: SimulatedFleet) => Promise<void>): void {
  const files = {
    ...FLUX_REPOSITORY.files,
    "clusters/prod/charts.yaml": documents(
      flux("source", "HelmRepository", "charts", { url: "https://charts.invalid" }),
    ),
    "apps/kustomization.yaml": "resources: [cart.yaml, db.yaml]",
    "apps/cart.yaml": documents(kustomization("cart", { dependsOn: [{ name: "db" }] })),
    "apps/db.yaml": documents(kustomization("db")),
    ...content("db", "1"),
    ...chart(1),
    ...values(1),
  };
  testFleet(
    title,
    files,
    async (fleet) => {
      for (const version of [1, 2, 3, 4]) {
        await fleet.platform.sources.publishChart("cart", `${version}.0.0`, {
          "Chart.yaml": `{apiVersion: v2, name: cart, version: ${version}.0.0}`,
          "templates/app.yaml": versioned("cart", `${version} {{ .Values.key${version} }}`),
        });
      }
      await run(await FollowingRoot.create(fleet, FLUX_REPOSITORY), fleet);
    },
    undefined,
    true,
  );
}

testOrder("a chart gets its new version together with its values", async (root, fleet) => {
  await root.patchConvert({ finished: {} });
  await fleet.expect({ cart: "1 set -" });
  for (const version of [2, 3]) {
    await root.push({ ...chart(version), ...values(version), ...content("db", `${version}`) });
    await fleet.expect({ cart: `${version} set -` });
  }
  const { status }: Release = await root.get("cart.default.c1");
  assert.equal(status!.history!.length, 3);
});
