import assert from "node:assert/strict";
import { failure } from "../kube/client/mod.ts";
import { listLabeled } from "./list_labeled.ts";

Deno.test("listLabeled() reports no error for the kinds that a cluster never stores", async () => {
  const apiVersions = ["v1/Binding", "authorization.k8s.io/v1/LocalSubjectAccessReview", "example.com/v1/Binding"];
  const target = {
    capabilities: () => Promise.resolve({ apiVersions }),
    resourceFor: (groupKind: object) => Promise.resolve({ ...groupKind, version: "v1", plural: "things" }),
    client: { raw: () => Promise.reject(failure(503, "ServiceUnavailable", "not served")) },
  };
  const { listErrors } = await listLabeled(target as never, {
    labelSelector: "a",
    signal: new AbortController().signal,
  });
  assert.deepEqual(listErrors, ["example.com/Binding: not served"]);
});
