/** Tests the built-in kinds through the API server. */
import assert from "node:assert/strict";
import { type JsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import { builtinKinds } from "./mod.ts";
import { withServer } from "../../tests/support/builtin/kinds.ts";

const PATH = "/apis/apps/v1/namespaces/n/deployments/d";

function deployment(container: JsonObject, extra: JsonObject = {}): JsonObject {
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: "d", ...extra },
    spec: {
      selector: { matchLabels: { a: "b" } },
      template: { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "i:1", ...container }] } },
    },
  };
}

function getContainer(object: JsonObject): JsonObject {
  const spec = object["spec"] as { template: { spec: { containers: JsonObject[] } } };
  return spec.template.spec.containers[0]!;
}

Deno.test("A: a port without a protocol matches the live TCP port, and a UDP port is a separate item", () =>
  withServer(async (server) => {
    const live = deployment({ ports: [{ containerPort: 53, name: "t", protocol: "TCP" }] });
    assert.equal((await server.apply(PATH, live)).status, 201);
    const ports = [{ containerPort: 53, name: "t" }, { containerPort: 53, protocol: "UDP", name: "u" }];
    const response = await server.apply(PATH, deployment({ ports }));
    assert.equal(response.status, 200, stringifyJson(response.body));
    assert.deepEqual(getContainer(response.body)["ports"], [
      { name: "t", containerPort: 53, protocol: "TCP" },
      { name: "u", containerPort: 53, protocol: "UDP" },
    ]);
    const again = await server.apply(PATH, deployment({ ports }));
    assert.deepEqual(again.body["metadata"], response.body["metadata"], "a repeated apply is a no-op");
  }));

Deno.test("B: duplicate live items survive an apply that omits their list", () =>
  withServer(async (server) => {
    const env = [{ name: "P", value: "a" }, { name: "P", value: "$(P):b" }];
    const created = await server.send("POST", PATH.slice(0, -2), deployment({ env }));
    assert.equal(created.status, 201, stringifyJson(created.body));
    const labels = { apiVersion: "apps/v1", kind: "Deployment", metadata: { name: "d", labels: { team: "x" } } };
    const response = await server.apply(PATH, labels);
    assert.equal(response.status, 200, stringifyJson(response.body));
    assert.deepEqual(getContainer(response.body)["env"], env);
  }));

Deno.test("C: duplicates in the applied manifest are rejected with the path and the key", () =>
  withServer(async (server) => {
    const response = await server.apply(
      PATH,
      deployment({ env: [{ name: "P", value: "a" }, { name: "P", value: "b" }] }),
    );
    assert.ok(response.status === 400 || response.status === 500, String(response.status));
    assert.match(String(response.body["message"]), /\.env: duplicate entries for key \[name="P"\]/);
    assert.equal((await server.send("GET", PATH)).status, 404);
  }));

Deno.test("D: changing an applied port from TCP to UDP leaves only the UDP port", () =>
  withServer(async (server) => {
    const path = "/api/v1/namespaces/n/services/s";
    const service = (protocol: string) => ({
      apiVersion: "v1",
      kind: "Service",
      metadata: { name: "s" },
      spec: { selector: { a: "b" }, ports: [{ port: 80, protocol }] },
    });
    assert.equal((await server.apply(path, service("TCP"))).status, 201);
    const response = await server.apply(path, service("UDP"));
    assert.equal(response.status, 200, stringifyJson(response.body));
    const { ports } = response.body["spec"] as { ports: JsonObject[] };
    assert.deepEqual(ports, [{ protocol: "UDP", port: 80, targetPort: 80 }]);
  }));

/** The minimal valid manifest of each kind. Other kinds need only metadata, or a selector and a template. */
const MINIMAL_MANIFESTS: Record<string, JsonObject> = {
  Pod: { spec: { containers: [{ name: "c", image: "i" }] } },
  Service: { spec: { ports: [{ port: 80 }] } },
  PersistentVolume: {
    spec: { capacity: { storage: "1Gi" }, accessModes: ["ReadWriteOnce"], hostPath: { path: "/x" } },
  },
  PersistentVolumeClaim: {
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  },
  LimitRange: { spec: { limits: [{ type: "Container", max: { cpu: "1" } }] } },
  PodTemplate: { template: { spec: { containers: [{ name: "c", image: "i" }] } } },
  "events.k8s.io/Event": {
    regarding: { kind: "Pod", name: "p", namespace: "n" },
    eventTime: "2026-01-01T00:00:00.000000Z",
    reportingController: "test",
    reportingInstance: "test-1",
    action: "Testing",
    reason: "Tested",
    type: "Normal",
  },
  Event: { involvedObject: { kind: "Pod", name: "p", namespace: "n" }, reason: "Tested", type: "Normal" },
  CronJob: {
    spec: {
      schedule: "0 * * * *",
      jobTemplate: {
        spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] } } },
      },
    },
  },
  Job: { spec: { template: { spec: { restartPolicy: "Never", containers: [{ name: "c", image: "i" }] } } } },
  RoleBinding: { roleRef: { kind: "Role", name: "r" } },
  ClusterRoleBinding: { roleRef: { kind: "ClusterRole", name: "r" } },
  Ingress: { spec: { defaultBackend: { service: { name: "s", port: { number: 80 } } } } },
  IngressClass: { spec: { controller: "example.com/x" } },
  NetworkPolicy: { spec: { podSelector: {} } },
  PodDisruptionBudget: { spec: { minAvailable: 1, selector: { matchLabels: { a: "b" } } } },
  HorizontalPodAutoscaler: {
    spec: { maxReplicas: 2, scaleTargetRef: { apiVersion: "apps/v1", kind: "Deployment", name: "d" } },
  },
  StorageClass: { provisioner: "p" },
  CSIDriver: { spec: {} },
  PriorityClass: { value: 1 },
  ControllerRevision: { revision: 1, data: { spec: { any: ["thing", 1] } } },
  EndpointSlice: { addressType: "IPv4", endpoints: [] },
  APIService: { spec: { group: "g.example.com", version: "v1", groupPriorityMinimum: 1, versionPriority: 1 } },
  CustomResourceDefinition: {
    spec: {
      group: "example.com",
      scope: "Namespaced",
      names: { plural: "things", kind: "Thing" },
      versions: [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema: { type: "object" } } }],
    },
  },
};

const KINDS_WITH_SELECTOR = new Set(["Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController"]);

Deno.test("every built-in kind can be created from a minimal manifest, reapplied as a no-op and updated", () =>
  withServer(async (server) => {
    for (const kind of builtinKinds()) {
      const version = kind.versions[0]!.name;
      const apiVersion = kind.group ? `${kind.group}/${version}` : version;
      const root = kind.group ? `/apis/${kind.group}/${version}` : `/api/${version}`;
      const scope = kind.namespaced ? "/namespaces/n" : "";
      const name = kind.kind === "CustomResourceDefinition"
        ? "things.example.com"
        : kind.kind === "APIService"
        ? "v1.g.example.com"
        // Both Event APIs share their storage, so the two Events need different names.
        : kind.group === "events.k8s.io"
        ? "y"
        : "x";
      const template = { metadata: { labels: { a: "b" } }, spec: { containers: [{ name: "c", image: "i" }] } };
      const selector = kind.kind === "ReplicationController" ? { a: "b" } : { matchLabels: { a: "b" } };
      const minimal = KINDS_WITH_SELECTOR.has(kind.kind)
        ? { spec: { selector, template } }
        : MINIMAL_MANIFESTS[`${kind.group}/${kind.kind}`] ?? MINIMAL_MANIFESTS[kind.kind] ?? {};
      const manifest: JsonObject = { apiVersion, kind: kind.kind, metadata: { name, labels: { t: "x" } }, ...minimal };
      const path = `${root}${scope}/${kind.plural}/${name}`;
      const created = await server.apply(path, manifest);
      assert.equal(created.status, 201, `${path}: ${stringifyJson(created.body)}`);
      const again = await server.apply(path, manifest);
      assert.equal(again.status, 200, `${path}: ${stringifyJson(again.body)}`);
      assert.deepEqual(again.body, created.body, `${path} must not change when applied again`);
      const { generation } = created.body["metadata"] as { generation?: number };
      assert.equal(generation, kind.noGeneration ? undefined : 1, path);
      const replaced = await server.send("PUT", path, again.body);
      assert.equal(replaced.status, 200, `${path}: ${stringifyJson(replaced.body)}`);
    }
  }));

Deno.test("invalid built-in objects are rejected, and a 422 response names the invalid field", () =>
  withServer(async (server) => {
    const other = deployment({});
    (other["spec"] as JsonObject)["selector"] = { matchLabels: { a: "c" } };
    const response = await server.send("POST", PATH.slice(0, -2), other);
    assert.equal(response.status, 422);
    const details = response.body["details"] as { causes: { field: string; reason: string }[] };
    assert.deepEqual(details.causes.map((c) => [c.field, c.reason]), [
      ["spec.template.metadata.labels", "FieldValueInvalid"],
    ]);
    const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: "s" }, data: { k: "hunter2!" } };
    const bad = await server.send("POST", "/api/v1/namespaces/n/secrets", secret);
    assert.ok(bad.status === 422 || bad.status === 400, String(bad.status));
    assert.ok(!stringifyJson(bad.body).includes("hunter2"));
    const map = { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "m" }, data: { k: 1 } };
    const number = await server.send("POST", "/api/v1/namespaces/n/configmaps", map);
    assert.ok(number.status === 400 || number.status === 422, String(number.status));
  }));

Deno.test("the OpenAPI document describes the fields of built-in kinds", () =>
  withServer(async (server) => {
    const { body } = await server.send("GET", "/openapi/v3/api/v1");
    const { schemas } = body["components"] as { schemas: Record<string, Record<string, JsonObject>> };
    const secret = schemas["io.k8s.api.core.v1.Secret"]!;
    const reference = schemas["io.k8s.api.core.v1.ObjectReference"]!;
    for (const property of [secret["properties"]!["data"], reference["properties"]!["kind"]]) {
      assert.match(String((property as JsonObject)["description"]), /\w+ \w+/);
    }
  }));

Deno.test("the all-namespaces collection of a namespaced kind is read-only", () =>
  withServer(async (server) => {
    await server.send("POST", "/api/v1/namespaces/n/configmaps", { metadata: { name: "kept" } });
    for (const method of ["POST", "PUT", "DELETE"]) {
      const { status } = await server.send(method, "/api/v1/configmaps", method === "DELETE" ? undefined : {});
      assert.equal(status, 405, method);
    }
    const { body } = await server.send("GET", "/api/v1/configmaps");
    assert.equal((body["items"] as JsonObject[]).length, 1);
  }));
