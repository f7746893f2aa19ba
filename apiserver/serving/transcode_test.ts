/** Tests which responses are transcoded to protobuf. */
import assert from "node:assert/strict";
import { acceptJson, toProtobuf } from "./transcode.ts";

const PROTOBUF = "application/vnd.kubernetes.protobuf";

Deno.test("acceptJson selects transcoding only for protobuf-only clients and kinds with a protobuf encoding", () => {
  const maps = "/api/v1/namespaces/n/configmaps";
  assert.equal(acceptJson(PROTOBUF, maps), "application/json");
  assert.equal(acceptJson(`text/html, ${PROTOBUF};stream=watch`, `${maps}?watch=1`), "application/json;stream=watch");
  for (const path of ["/api", "/apis", "/apis/convoy.kumodo.io/v1alpha1", "/apis/coordination.k8s.io/v1/leases"]) {
    assert.equal(acceptJson(PROTOBUF, path), "application/json", path);
  }
  for (const other of ["application/json", "application/yaml;q=0.1", "*/*", "application/*"]) {
    assert.equal(acceptJson(`${PROTOBUF},${other}`, maps), undefined, other);
  }
  assert.equal(acceptJson(`${PROTOBUF};as=Table;v=v1;g=meta.k8s.io`, maps), undefined);
  const releases = "/apis/convoy.kumodo.io/v1alpha1/releases";
  const metadata = ";as=PartialObjectMetadata;g=meta.k8s.io;v=v1";
  for (const path of [releases, "/version", "/"]) assert.equal(acceptJson(PROTOBUF, path), undefined, path);
  assert.equal(acceptJson(PROTOBUF + metadata, releases), "application/json" + metadata);
});

Deno.test("toProtobuf encodes Kubernetes objects and leaves other responses unchanged", () => {
  const json = { "content-type": "application/json", "audit-id": "a" };
  const encoded = toProtobuf({ status: 404, headers: json, body: '{"apiVersion":"v1","kind":"Status","code":404}' });
  assert.deepEqual(encoded.headers, { "content-type": PROTOBUF, "audit-id": "a" });
  assert.equal(new TextDecoder().decode((encoded.body as Uint8Array).subarray(0, 3)), "k8s");
  for (const response of [{ status: 200, headers: json, body: "[]" }, { status: 200, headers: {}, body: "ok" }]) {
    assert.equal(toProtobuf(response), response);
  }
});
