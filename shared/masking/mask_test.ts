import assert from "node:assert/strict";
import type { Release } from "../api/mod.ts";
import type { Unstructured } from "../kube/client/mod.ts";
import { Mask, recordHiddenSpans } from "./mod.ts";

const RELEASE = { metadata: { name: "web" }, spec: {} } as Release;

function createObject(data: object): Unstructured {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "web" }, data } as Unstructured;
}

function record(data: object, secrets: string[], plain: string): string {
  return recordHiddenSpans([createObject(data)], { secrets, hasUnknownText: true, listPlainTexts: () => [plain] });
}

function show(data: object, hiddenSpans: string): unknown {
  const object = createObject(data);
  return new Mask(RELEASE, [{ objects: [object], secretInputs: true, hiddenSpans }]).object(object)["data"];
}

Deno.test("only the text that no plain input accounts for is hidden", () => {
  const rows: [text: string, secret: string, plain: string, shown: string][] = [
    ["host: db\npass: zebra\n", "zebra", "host: db, pass", "host: db\npass: ***\n"],
    ["db://app:arbez@db/x", "zebra", "db://app:%s@db/x", "db://app:***@db/x"],
    ["postgres-password postgres", "postgres", "postgres-password postgres", "postgres-password ***"],
    ["prod.example.com", "prod", "${ENV}.example.com # such as prod", "***.example.com"],
    ["pin 42", "42", "pin 42", "***"],
    ["red_fox_jumps", "red fox jumps", "jumps fox red", "***"],
    ["a b c d 1 2 3 4", "abcd1234", "4 3 2 1 d c b a", "***"],
    ["v1.2.3 512Mi GEARBOX", "zebra", "1.2.3 512 gearbox", "v1.2.3 512Mi GEARBOX"],
    ["db://app:#!?@db", "#!?", "db://app:%s@db", "db://app:***@db"],
    ["pin @:!", "@:!", "pin", "pin ***"],
    ["a/b /", "/", "a/b", "a/b ***"],
    ["%$#!?", "%$#!?", "", "***"],
  ];
  for (const [text, secret, plain, shown] of rows) {
    assert.deepEqual(show({ text }, record({ text }, [secret], plain)), { text: shown });
  }
});

Deno.test("map keys that were made from a Secret are hidden", () => {
  const data = { "ZEBRA_KEY": "", "x-quartz-1234": "", "pin.47-11.txt": "", "first-name": "", "name": "" };
  const spans = record(data, ["zebra", "u:quartz-1234", "47-11", "name"], "x pin txt first-name");
  assert.deepEqual(Object.keys(show(data, spans)!), ["***_KEY", "***", "pin.***.txt", "first-name", "name"]);
});

Deno.test("a stored record keeps its meaning", () => {
  assert.deepEqual(show({ text: "a zebra\n  plain" }, "1:2-7"), { text: "a ***\n  plain" });
});

Deno.test("a record that is damaged or too long hides more, not less", () => {
  assert.deepEqual(show({ text: "a zebra" }, "1:x"), { text: "***" });
  const secrets = Array.from({ length: 15_000 }, (_, i) => `zebra${i}q`);
  const data = { text: secrets.join("\n") };
  const spans = record(data, secrets, "");
  assert.ok(spans.length < 129 * 1024);
  assert.deepEqual(show(data, spans), { text: "***" });
});
