import assert from "node:assert/strict";
import { committedRecordings } from "../../tests/ssa_replay/recordings.ts";
import type { OpenApiSchema } from "../../shared/kube/ssa/mod.ts";
import { PACKED_SCHEMAS } from "../../shared/kube/schemas/gen/schemas.ts";
import { builtinKinds } from "./mod.ts";
import { pack, unpack } from "../../shared/kube/schemas/pack.ts";
import { getKind } from "../../tests/support/builtin/kinds.ts";

Deno.test("builtinKinds: schemas survive a packing round trip and are parsed only once", () => {
  const unpacked = unpack(JSON.parse(PACKED_SCHEMAS));
  assert.deepEqual(JSON.parse(JSON.stringify(pack(unpacked))), JSON.parse(PACKED_SCHEMAS));
  assert.equal(builtinKinds()[0], builtinKinds()[0]);
  assert.ok(PACKED_SCHEMAS.length < 250_000, `${PACKED_SCHEMAS.length} bytes`);
  assert.ok(!PACKED_SCHEMAS.includes('"description":"'));
});

Deno.test("builtinKinds: every schema reference resolves", () => {
  for (const kind of builtinKinds()) {
    const walk = (schema: OpenApiSchema): void => {
      if (schema.$ref) assert.ok(kind.definitions?.[schema.$ref.slice("#/components/schemas/".length)], schema.$ref);
      for (const p of Object.values(schema.properties ?? {})) walk(p);
      for (const p of schema.allOf ?? []) walk(p);
      if (schema.items) walk(schema.items);
    };
    Object.values(kind.definitions!).forEach(walk);
    walk(kind.versions[0]!.schema);
  }
});

Deno.test("builtinKinds: schemas equal those recorded from kube-apiserver", async () => {
  const { read } = await committedRecordings();
  const recorded = ["deployment", "service", "lease", "secret", "podtemplate", "configmap"];
  let compared = 0;
  for (const name of recorded) {
    const recording: { schemas: Record<string, OpenApiSchema> } = JSON.parse(read(`schemas/builtin-${name}.json`));
    const unpacked = unpack(JSON.parse(PACKED_SCHEMAS)).schemas;
    for (const [schema, value] of Object.entries(recording.schemas)) {
      assert.deepEqual(unpacked[schema], value, schema);
      compared++;
    }
  }
  assert.ok(compared > 100);
});

Deno.test("env lists are keyed by name, and port lists by port and protocol, which defaults to TCP", () => {
  const { definitions } = getKind("Deployment");
  const container = definitions!["io.k8s.api.core.v1.Container"]!.properties!;
  assert.deepEqual(container["ports"]!["x-kubernetes-list-map-keys"], ["containerPort", "protocol"]);
  assert.deepEqual(container["env"]!["x-kubernetes-list-map-keys"], ["name"]);
  assert.equal(definitions!["io.k8s.api.core.v1.ContainerPort"]!.properties!["protocol"]!.default, "TCP");
  const service = getKind("Service").definitions!["io.k8s.api.core.v1.ServiceSpec"]!.properties!;
  assert.deepEqual(service["ports"]!["x-kubernetes-list-map-keys"], ["port", "protocol"]);
});
