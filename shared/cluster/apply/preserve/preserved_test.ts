import assert from "node:assert/strict";
import { release } from "../../../../tests/support/cluster/apply.ts";
import type { JsonObject } from "../../../base/json/mod.ts";
import { withoutIgnoredPaths } from "./ignored_paths.ts";
import { resolveApplyPolicy } from "./policy.ts";

const INJECTED = btoa("-----BEGIN CERTIFICATE-----a");
const OWN = btoa("-----BEGIN CERTIFICATE-----b");
const service = { namespace: "apps", name: "api" };

/** Returns the spec that an apply sends. */
function sentSpec(apiVersion: string, kind: string, spec: JsonObject, liveSpec: JsonObject): unknown {
  const desired = { apiVersion, kind, metadata: { name: "api" }, spec };
  const live = { ...desired, spec: liveSpec };
  return withoutIgnoredPaths(desired, live, resolveApplyPolicy(release(), desired, live, {})).body.spec;
}

Deno.test("an APIService keeps its injected CA bundle and its TLS verification", () => {
  const send = (spec: JsonObject) =>
    sentSpec("apiregistration.k8s.io/v1", "APIService", { service, ...spec }, { service, caBundle: INJECTED });
  assert.deepEqual(send({ caBundle: "Cg==" }), { service });
  assert.deepEqual(send({ insecureSkipTLSVerify: true }), { service });
  assert.deepEqual(send({ caBundle: OWN }), { service, caBundle: OWN });
});

Deno.test("a conversion webhook keeps its injected CA bundle", () => {
  const spec = (config: JsonObject) => ({ conversion: { webhook: { clientConfig: { service, ...config } } } });
  const send = (caBundle: string | null) =>
    sentSpec("apiextensions.k8s.io/v1", "CustomResourceDefinition", spec({ caBundle }), spec({ caBundle: INJECTED }));
  for (const placeholder of ["Cg==", "", null]) assert.deepEqual(send(placeholder), spec({}));
  assert.deepEqual(send(OWN), spec({ caBundle: OWN }));
});
