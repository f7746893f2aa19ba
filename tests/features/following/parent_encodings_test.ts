/**
 * Checks that the child Applications of an app of apps are found in every file format that Argo CD reads, such as
 * UTF-16 or JSON.
 */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { configMap } from "../../harness/manifests.ts";
import { follow } from "../../support/following/conversion.ts";
import { application, documents, REPO_URL } from "../../support/import/argocd.ts";
import { LOCAL } from "../../support/switch/argocd.ts";

const app = (name: string): object =>
  application(name, { targetRevision: "main" }, { destination: { server: LOCAL, namespace: "argocd" } });
const TEXT = documents(app("web"));
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le");

function start(): ReturnType<typeof follow> {
  const files = { "root/a.yaml": TEXT, "web/a.yaml": configMap("web", {}) };
  return follow({ tool: "ArgoCD", url: REPO_URL, objects: [app("root")], files });
}

Deno.test("a parent has the same Releases in every form that Argo CD reads", async () => {
  const convert = start();
  const { specs } = await convert();
  assert.deepEqual(Object.keys(specs), ["web"]);
  for (const data of [utf16(TEXT), utf16(TEXT).swap16(), JSON.stringify(app("web")).replaceAll("/", "\\/")]) {
    assert.deepEqual((await convert({ "root/a.yaml": data })).specs, specs);
  }
});

Deno.test("a parent in another encoding fails, and keeps its Releases", async () => {
  const convert = start();
  const { specs: before } = await convert();
  for (const data of [utf16(TEXT).subarray(2), utf16(TEXT).subarray(0, -1), Buffer.from(`# ü\n${TEXT}`, "latin1")]) {
    const { specs } = await convert({ "root/a.yaml": data });
    assert.deepEqual(specs["web"], before["web"]);
    assert.match(specs["root"]!.convertedFrom!.error!, /root\/a\.yaml.*save it as UTF-8/);
  }
});

Deno.test("a new parent in UTF-16 reports its syntax error", async () => {
  const { specs } = await start()({ "root/a.yaml": utf16(`${TEXT}\n---\na: [`) });
  assert.match(specs["root"]!.convertedFrom!.error ?? "", /root\/a\.yaml/);
});
