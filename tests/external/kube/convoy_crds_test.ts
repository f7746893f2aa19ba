/**
 * Installs Convoy's CRDs on kube-apiserver, which shows that their CEL rules are within its cost limits, and checks
 * that both servers reject invalid objects with the same messages.
 */
import assert from "node:assert/strict";
import { customResourceDefinitions, kindDefinitions } from "../../../apiserver/convoy/mod.ts";
import { isObject, type JsonObject, type JsonValue, parseJson, stringifyJson } from "../../../shared/base/json/mod.ts";
import { kubeconfigFileTransport } from "../../../shared/kube/client/mod.ts";
import { createApiHandler } from "../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { buildInvalidObject, INVALID_CASES, VALID_OBJECTS } from "../../support/apiserver/validation_cases.ts";
import { startReferencePlane } from "./control_plane.ts";
import { ownControlPlane } from "./suite.ts";

const CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
const BASE = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default";

interface Reply {
  code: number;
  body: JsonObject;
  warnings: string[];
}
type Send = (
  method: "GET" | "POST" | "PATCH" | "DELETE",
  path: string,
  body?: JsonObject,
  type?: string,
) => Promise<Reply>;

function parseWarnings(header: string | null | undefined): string[] {
  return [...(header ?? "").matchAll(/299 - "((?:[^"\\]|\\.)*)"/g)].map((m) => m[1]!.replace(/\\(.)/g, "$1")).sort();
}

async function withServers(run: (sendToReference: Send, sendToConvoy: Send) => Promise<void>): Promise<void> {
  const plane = await startReferencePlane();
  const transport = await kubeconfigFileTransport(plane.kubeconfig);
  const api = createApiHandler({ kinds: kindDefinitions(), storage: new MemoryStorage(), checkNamespaces: false });
  const headers = (type = "application/json") => ({ "content-type": type, accept: "application/json" });
  const sendToReference: Send = async (method, path, body, type) => {
    const response = await transport.request({
      method,
      path,
      headers: headers(type),
      ...(body ? { body: stringifyJson(body) } : {}),
    });
    const text = await response.text();
    return {
      code: response.status,
      body: parseJson(text) as JsonObject,
      warnings: parseWarnings(response.headers["warning"]),
    };
  };
  const sendToConvoy: Send = async (method, path, body, type) => {
    const response = await api.handle({
      method,
      path,
      headers: headers(type),
      ...(body ? { body: stringifyJson(body) } : {}),
      user: { name: "admin", groups: ["system:masters"] },
    });
    const text = String(response.body);
    return {
      code: response.status,
      body: parseJson(text) as JsonObject,
      warnings: parseWarnings(response.headers["warning"]),
    };
  };
  try {
    for (const crd of customResourceDefinitions() as JsonObject[]) {
      const { name } = crd["metadata"] as { name: string };
      const applied = await sendToReference(
        "PATCH",
        `${CRDS}/${name}?fieldManager=t&force=true`,
        crd,
        "application/apply-patch+yaml",
      );
      assert.ok(applied.code < 300, `${name}: ${stringifyJson(applied.body)}`);
    }
    for (const plural of Object.keys(VALID_OBJECTS)) {
      await eventually(
        async () => (await sendToReference("GET", `${BASE}/${plural}`)).code === 200 || undefined,
        { timeout: 90_000, on: `${plural} is established` },
      );
    }
    await run(sendToReference, sendToConvoy);
  } finally {
    transport.close();
    await api.close();
    await plane.stop();
  }
}

/** Returns the status code, causes and warnings. Causes are sorted, because kube-apiserver's order is random. */
function summarize({ code, body, warnings }: Reply): unknown {
  const details = isObject(body["details"]) ? body["details"] : {};
  const causes = (Array.isArray(details["causes"]) ? details["causes"] as JsonValue[] : []).map((c) =>
    stringifyJson(c)
  );
  return { code, causes: causes.sort(), warnings };
}

ownControlPlane.test("Convoy's CRDs: kube-apiserver rejects each invalid object with the same errors as Convoy", async () => {
  await withServers(async (sendToReference, sendToConvoy) => {
    for (const [plural, object] of Object.entries(VALID_OBJECTS)) {
      for (const send of [sendToReference, sendToConvoy]) {
        const { code, body } = await send("POST", `${BASE}/${plural}?dryRun=All`, object);
        assert.equal(code, 201, `${plural}: ${stringifyJson(body)}`);
      }
    }
    const differences: string[] = [];
    for (const mistake of INVALID_CASES) {
      const object = buildInvalidObject(mistake);
      const path = `${BASE}/${mistake.plural}?dryRun=All`;
      const [expected, actual] = [
        summarize(await sendToReference("POST", path, object)),
        summarize(await sendToConvoy("POST", path, object)),
      ];
      try {
        assert.deepEqual(actual, expected);
      } catch (error) {
        differences.push(
          `${mistake.plural} ${mistake.path}=${stringifyJson(mistake.value ?? null)}: ${(error as Error).message}`,
        );
      }
    }
    assert.equal(differences.length, 0, differences.join("\n\n"));

    // Changes to immutable fields are rejected, while changes to other fields are accepted.
    for (const send of [sendToReference, sendToConvoy]) {
      for (const plural of ["releases", "renders", "plans"]) {
        await send("POST", `${BASE}/${plural}`, VALID_OBJECTS[plural]);
      }
    }
    const merge = "application/merge-patch+json";
    const changes: [string, JsonObject, number][] = [
      ["releases/shop", { spec: { cluster: { name: "other" } } }, 422],
      ["releases/shop", { spec: { cluster: null } }, 422],
      ["releases/shop", { spec: { interval: "7m" } }, 200],
      ["renders/r", { spec: { data: "BB==" } }, 422],
      ["renders/r", { spec: { revision: null } }, 422],
      ["renders/r", { metadata: { labels: { a: "b" } } }, 200],
    ];
    for (const [name, change, code] of changes) {
      const expected = await sendToReference("PATCH", `${BASE}/${name}`, change, merge);
      const actual = await sendToConvoy("PATCH", `${BASE}/${name}`, change, merge);
      assert.equal(expected.code, code, `${name} ${stringifyJson(change)}: ${stringifyJson(expected.body)}`);
      assert.deepEqual(summarize(actual), summarize(expected), `${name} ${stringifyJson(change)}`);
    }
    for (const plural of ["releases/shop", "renders/r"]) await sendToReference("DELETE", `${BASE}/${plural}`);
  });
});
