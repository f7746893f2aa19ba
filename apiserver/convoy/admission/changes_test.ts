import assert from "node:assert/strict";
import { CHANGE_REASON, CHANGED_BY, CHANGES, readChanges } from "../../../shared/api/history/mod.ts";
import { RELEASE_SET } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import type { AdmissionRequest, Authorizer } from "../../generic/mod.ts";
import { recordChanges } from "./changes.ts";

type Stored = { metadata: { labels: Record<string, string>; annotations: Record<string, string> }; spec: JsonObject };

const authorizer: Authorizer = { authorize: (user) => Promise.resolve({ allowed: user.name === "controller" }) };

/** Returns the object that a write stores, starting from the stored annotations. */
async function write(old: Stored | undefined, user: string, spec: JsonObject, annotations: object): Promise<Stored> {
  const metadata = { labels: { [RELEASE_SET]: "web" }, annotations: { ...old?.metadata.annotations, ...annotations } };
  const object = { metadata, spec } as Stored;
  const request = { kind: "Release", user: { name: user, groups: [] }, fieldManager: "convoy-releaseset" };
  await recordChanges(object, old, request as unknown as AdmissionRequest, authorizer, "2026-01-01T00:00:00Z");
  return object;
}

const summarize = (object: Stored): string[] =>
  readChanges(object).map(({ trigger, by, reason }) => [trigger, by, reason].join(" ").trim());

Deno.test("only the ReleaseSet controller can name another user, and no client can edit the record", async () => {
  const forged = JSON.stringify([{ id: 9, trigger: "Pin", by: "ann" }]);
  let object = await write(undefined, "bob", { timeout: "1m" }, { [CHANGES]: forged, [CHANGED_BY]: "ann" });
  object = await write(object, "bob", { timeout: "1m" }, {
    [CHANGES]: "[]",
    [CHANGED_BY]: "ann",
    [CHANGE_REASON]: "x",
  });
  object = await write(object, "controller", { timeout: "2m" }, {});
  for (const timeout of ["3m", "4m"]) {
    object = await write(object, "controller", { timeout }, { [CHANGED_BY]: "ann", [CHANGE_REASON]: "step 2" });
  }
  assert.deepEqual(summarize(object), ["Creation bob", "ReleaseSet", "ReleaseSet ann step 2", "ReleaseSet ann step 2"]);
  assert.deepEqual(Object.keys(object.metadata.annotations), [CHANGES]);
});

Deno.test("the record is bounded, and retains the user of a pause", async () => {
  let object = await write(undefined, "ann", { suspend: true, timeout: "1h" }, { [CHANGE_REASON]: "incident" });
  for (let i = 0; i < 30; i++) object = await write(object, "bob", { suspend: true, timeout: `${i}m` }, {});
  assert.deepEqual(summarize(object), [
    "Creation ann incident",
    "Pause ann incident",
    ...Array(8).fill("SpecChange bob"),
  ]);
});
