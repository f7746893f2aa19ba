/** Validation errors for Convoy's kinds name the field and the fix, and never include secrets. */
import assert from "node:assert/strict";
import { parseDocuments } from "../../../shared/base/yaml/mod.ts";
import { API_VERSION } from "../../../shared/api/mod.ts";
import { kindDefinitions } from "../../../apiserver/convoy/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { createApiHandler } from "../../../apiserver/generic/mod.ts";
import { MemoryStorage } from "../../../apiserver/storage/mod.ts";
import { servedKinds } from "../../../apiserver/mod.ts";
import { buildInvalidObject, INVALID_CASES, VALID_OBJECTS } from "../../support/apiserver/validation_cases.ts";

const BASE = "/apis/convoy.kumodo.io/v1alpha1/namespaces/default";

interface Cause {
  field: string;
  message: string;
}

function createServer() {
  const api = createApiHandler({ kinds: servedKinds(), storage: new MemoryStorage(), checkNamespaces: false });
  return {
    async post(plural: string, object: JsonObject): Promise<{ code: number; text: string; causes: Cause[] }> {
      const response = await api.handle({
        method: "POST",
        path: `${BASE}/${plural}?dryRun=All`,
        headers: { "content-type": "application/json" },
        body: JSON.stringify(object),
        user: { name: "ann", groups: ["system:masters"] },
      });
      const text = String(response.body);
      return { code: response.status, text, causes: JSON.parse(text).details?.causes ?? [] };
    },
    [Symbol.asyncDispose]: () => api.close(),
  };
}

Deno.test("a valid object of each Convoy kind is accepted", async () => {
  await using s = createServer();
  for (const [plural, object] of Object.entries(VALID_OBJECTS)) {
    const { code, text } = await s.post(plural, object);
    assert.equal(code, 201, `${plural}: ${text}`);
  }
});

Deno.test("each invalid object is rejected with the field and a fix, without revealing passwords", async () => {
  await using s = createServer();
  for (const invalidCase of INVALID_CASES) {
    const { code, text, causes } = await s.post(invalidCase.plural, buildInvalidObject(invalidCase));
    const description = `${invalidCase.plural} ${invalidCase.path}=${JSON.stringify(invalidCase.value)}: ${text}`;
    assert.equal(code, 422, description);
    const field = invalidCase.field ?? invalidCase.path;
    assert.ok(causes.some((c) => c.field === field && c.message.includes(invalidCase.message)), description);
    assert.doesNotMatch(text, /geheim|undefined|\[object Object\]/, description);
  }
});

Deno.test("the Convoy objects in examples/ are accepted", async () => {
  await using s = createServer();
  const files: URL[] = [];
  for (const name of ["convoy", "release-set"]) {
    const folder = new URL(`../../../examples/${name}/`, import.meta.url);
    for await (const entry of Deno.readDir(folder)) files.push(new URL(entry.name, folder));
  }
  let seen = 0;
  for (const file of files) {
    const documents = parseDocuments(await Deno.readTextFile(file));
    for (const document of documents) {
      const object = document.value as JsonObject | null;
      if (object?.["apiVersion"] !== API_VERSION) continue;
      const kind = kindDefinitions().find((k) => k.kind === object["kind"])!;
      delete (object["metadata"] as JsonObject)["namespace"];
      const { code, text } = await s.post(kind.plural, object);
      assert.equal(code, 201, `${file}: ${text}`);
      seen++;
    }
  }
  assert.ok(seen >= 10, `${seen} objects`);
});
