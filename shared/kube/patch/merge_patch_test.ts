import assert from "node:assert/strict";
import type { JsonObject } from "../../base/json/mod.ts";
import type { Storage } from "../../../apiserver/storage/mod.ts";
import { TestServer, widget, WIDGETS, withServer } from "../../../tests/support/generic/server.ts";

const type = "application/merge-patch+json";

Deno.test("merge patch reports unknown fields in a list, including after a conflict retry", async () => {
  const server = new TestServer();
  try {
    await server.send("POST", WIDGETS, { body: widget("a") });
    const body = { spec: { items: [{ name: "x", nope: 1 }] } };
    const strict = await server.send("PATCH", `${WIDGETS}/a?fieldValidation=Strict`, { type, body });
    assert.equal(strict.status, 422);
    assert.match(String(strict.body.message), /\\"nope\\":1/);
    // Simulate one concurrent write to force a retry.
    const storage = server.storage as Storage;
    const update = storage.update.bind(storage);
    let concurrentWrites = 1;
    storage.update = async (key, value, expected, options) => {
      if (concurrentWrites-- > 0) {
        const stored = (await storage.get(key))!;
        const object = JSON.parse(stored.value) as JsonObject;
        (object["metadata"] as JsonObject)["labels"] = { other: "yes" };
        await update(key, JSON.stringify(object), stored.revision);
      }
      return update(key, value, expected, options);
    };
    const warned = await server.send("PATCH", `${WIDGETS}/a`, { type, body });
    assert.equal(warned.status, 200);
    assert.deepEqual((warned.body.metadata as JsonObject)["labels"], { other: "yes" });
    assert.match(warned.headers["warning"] ?? "", /unknown field .*spec\.items\[0\]\.nope/);
  } finally {
    await server.close();
  }
});

Deno.test("malformed patches produce different errors with fieldValidation=Ignore", () =>
  withServer(async (server) => {
    await server.send("POST", WIDGETS, { body: widget("a") });
    const sendPatch = async (type: string, body: unknown, query = "") => {
      const response = await server.send("PATCH", `${WIDGETS}/a${query}`, { type, body });
      return `${response.status}${response.status === 200 ? "" : ` ${response.body.message}`}`;
    };
    const json = "application/json-patch+json";
    const ignore = "?fieldValidation=Ignore";
    const unmarshal = "json: cannot unmarshal";
    const rejected = "422 the server rejected our request due to an error in our request";
    const cases: [type: string, body: unknown, checked: string, unchecked: string][] = [
      [json, null, "200", "200"],
      [
        json,
        {},
        `400 error decoding patch: ${unmarshal} object into Go value of type []handlers.jsonPatchOp`,
        `400 ${unmarshal} object into Go value of type jsonpatch.Patch`,
      ],
      [
        json,
        [5],
        `400 error decoding patch: ${unmarshal} number into Go value of type handlers.jsonPatchOp`,
        `400 ${unmarshal} number into Go value of type jsonpatch.Operation`,
      ],
      [
        json,
        [{ op: "add", path: 5 }],
        `400 error decoding patch: ${unmarshal} number into Go struct field jsonPatchOp.path of type string`,
        rejected,
      ],
      [
        json,
        [{ op: 5, path: "/spec" }],
        `400 error decoding patch: ${unmarshal} number into Go struct field jsonPatchOp.op of type string`,
        rejected,
      ],
      [type, null, "400 Invalid JSON Patch", "400 Invalid JSON Patch"],
      [
        type,
        5,
        `400 error decoding patch: ${unmarshal} number into Go value of type map[string]interface {}`,
        "400 Invalid JSON Patch",
      ],
    ];
    for (const [type, body, checked, unchecked] of cases) {
      assert.equal(await sendPatch(type, body), checked);
      assert.equal(await sendPatch(type, body, ignore), unchecked);
    }
    assert.match(
      await sendPatch(type, [{ a: null, b: [null, { c: null }] }], ignore),
      /^422 {2}"" is invalid: patch: Invalid value: "\[\{\\"b\\":\[null,\{\}\]\}\]": couldn't get version\/kind; json parse error: /,
    );
  }));
