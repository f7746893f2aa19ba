import assert from "node:assert/strict";
import type { Unstructured } from "../../../kube/client/mod.ts";
import { substituteObjects } from "./objects.ts";

/** Returns the last object with `${V}` substituted. */
function substitute(value: string, ...objects: object[]): Unstructured {
  const located = objects.map((object) => ({ object: object as Unstructured, file: "a.yaml", line: 1 }));
  return substituteObjects(located, new Map([["V", value]]), true).at(-1)!.object;
}

const metadata = { name: "a" };
const secret = (text: string): object => ({ apiVersion: "v1", kind: "Secret", metadata, stringData: { k: text } });

Deno.test("a field that must be a string receives the variable's exact text", () => {
  const values = "123456789|007|1.10|1e3|0x1F|true|no|null|2024-01-01|[a]|{a: 1}|a: b|*a|&a|#a|a #b|@a|'a".split("|");
  for (const value of values) {
    assert.deepEqual(substitute(value, secret("${V}")).stringData, { k: value });
    assert.deepEqual(substitute(value, secret("key: ${V}")).stringData, { k: `key: ${value}` });
  }
  assert.deepEqual(substitute("80\r", secret("${V}")).stringData, { k: "80" });
});

Deno.test("quotes in a value, unset fields and fields of other types work as in Flux", () => {
  assert.deepEqual(substitute('"8080"', secret("${V}")).stringData, { k: "8080" });
  const spec = { storageClassName: "${V}" };
  for (const value of ["", "null"]) {
    const claim = substitute(value, { apiVersion: "v1", kind: "PersistentVolumeClaim", metadata, spec });
    assert.deepEqual(claim.spec, { storageClassName: null });
  }
  const deployment = (number: unknown, text: string): object => ({
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name: text, labels: { a: text } },
    spec: {
      replicas: number,
      strategy: { rollingUpdate: { maxSurge: number } },
      template: {
        metadata: { annotations: { a: text } },
        spec: { containers: [{ args: [text], env: [{ value: text }] }] },
      },
    },
  });
  assert.deepEqual(substitute("3", deployment("${V}", "${V}")), deployment(3, "3"));
});

Deno.test("the string fields of a custom resource are taken from its CustomResourceDefinition in the render", () => {
  const properties = { id: { type: "string" }, ids: { items: { type: "string" } }, count: { type: "integer" } };
  const definition = {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata,
    spec: {
      group: "example.com",
      names: { kind: "Chat" },
      versions: [{ name: "v1", schema: { openAPIV3Schema: { properties: { spec: { properties } } } } }],
    },
  };
  const chat = {
    apiVersion: "example.com/v1",
    kind: "Chat",
    metadata: { name: "a", labels: { id: "${V}" } },
    spec: { id: "${V}", ids: ["${V}"], count: "${V}" },
  };
  assert.deepEqual(substitute("7", definition, chat).spec, { id: "7", ids: ["7"], count: 7 });
  assert.deepEqual(substitute("7", chat).metadata.labels, { id: "7" });
});
