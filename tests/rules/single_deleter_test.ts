/** Fails when code other than the deletion guard can delete an object on a target cluster. */
import assert from "node:assert/strict";
import { walkSource } from "./source_files.ts";

const GUARD = "shared/cluster/deletion/guard.ts";

/** These API clients only send or forward delete requests and do not decide what to delete. */
const PLUMBING = /^shared\/(kube\/client\/|cluster\/target\/(guarded_client|background|confine|hub)\.ts$)/;

/** These files delete objects on Convoy's own API server or in its store. */
const OWN_API_CLIENTS: readonly string[] = [
  "controllers/releaseset/members.ts",
  "apiserver/aggregated/kubeconfigs.ts",
  "cli/create/adopt_source.ts",
  "cli/pipeline/hub_checks.ts",
];

/** `convoy switch --finish` deletes only the stopped objects of Argo CD and Flux, which no Release manages. */
const TOOL_REMOVAL = /^cli\/switch\/\w+\/remove\.ts$/;

/** `Map.delete` and `Set.delete` take one argument; a client's `delete` takes a resource and a key. */
const DELETE_CALL = /\.delete\(\s*((?:[^,()]|\([^()]*\))+),\s*[^\s)]|method:\s*"DELETE"/g;

function deletesTargetObjects(text: string): boolean {
  return [...text.replace(/(\bguard|Guard\((?:[^()]|\([^()]*\))*\))\s*\.delete\(/g, "").matchAll(DELETE_CALL)]
    .some(([, resource = ""]) => !["PLANS", "RENDERS", "RELEASE_INVENTORIES", "RELEASES"].includes(resource));
}

Deno.test("only the deletion guard deletes objects on target clusters", async () => {
  const deleters = (await walkSource())
    .filter(({ path, text }) =>
      /^(controllers|observer|shared)\//.test(path) || text.includes("shared/cluster/target/")
    )
    .filter(({ path, text }) =>
      !PLUMBING.test(path) && !TOOL_REMOVAL.test(path) && !OWN_API_CLIENTS.includes(path) && deletesTargetObjects(text)
    );
  assert.deepEqual(deleters.map(({ path }) => path), [GUARD]);
});

Deno.test("the rule recognizes delete requests however the client is named", () => {
  for (
    const text of [
      "target.client.delete(resource, key)",
      "c.delete(\n  of(a, b),\n  key,\n)",
      'raw({ method: "DELETE" })',
    ]
  ) {
    assert.ok(deletesTargetObjects(text), text);
  }
  for (const text of ["ids.delete(idOf(a, b))", "guard.delete(resource, live)", "client.delete(RENDERS, key)"]) {
    assert.ok(!deletesTargetObjects(text), text);
  }
});
