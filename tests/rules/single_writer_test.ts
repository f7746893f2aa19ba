/** Fails when a second writer of a status or inventory field appears in the source. */
import assert from "node:assert/strict";
import { buildReleaseContent } from "../../shared/api/releaseset/mod.ts";
import { loadWriters } from "../../scripts/docs/owners.ts";
import { inventoryOwners, statusOwner } from "./owners.ts";
import { walkSource } from "./source_files.ts";
import {
  sendOwned,
  writeHealth,
  writeInSync,
  writeReleaseStatus,
  writeToolObject,
} from "../../shared/status/release/mod.ts";

const PREVIEW = "shared/release/render/preview_renderer.ts";

/** Maps each field manager to the only files that may contain its name. */
const OWNERS: Record<string, readonly string[]> = {
  "convoy-release-controller": ["shared/status/release/release_controller.ts"],
  "convoy-drift": ["shared/status/release/in_sync.ts", "shared/status/inventory/drift.ts"],
  "convoy-health": ["shared/status/release/health.ts", "shared/status/inventory/health.ts"],
  "convoy-tool-object": ["shared/status/release/tool_object.ts"],
  "convoy-release-inventory": ["shared/status/inventory/membership.ts"],
  "convoy-release-hooks": ["shared/status/inventory/hooks.ts"],
  // The ReleaseSet controller writes the spec and metadata of its Releases, never their status.
  // Admission only compares the name, to recognize those writes.
  "convoy-releaseset": ["controllers/releaseset/members.ts", "apiserver/convoy/admission/sets/set_member.ts", PREVIEW],
};

/** Maps each resource that several loops share to the only files that may write it. */
const WRITERS: Record<string, readonly string[]> = {
  RELEASES: [
    "shared/status/release/release_controller.ts",
    "shared/status/release/in_sync.ts",
    "shared/status/release/health.ts",
    "shared/status/release/tool_object.ts",
    // The finalizer is added and removed with an Update.
    "controllers/release/load.ts",
    "controllers/release/modes/delete.ts",
    // The annotations of a restore are updated and removed with a merge patch.
    "controllers/release/restore/restore.ts",
    // A following root annotates a child whose objects stay, before it deletes that child.
    "controllers/release/prune/remove.ts",
    // When a Release prunes a ReleaseSet, it labels that set's Releases as its own, so that it can prune them too.
    "controllers/release/prune/removed_sets.ts",
    // When a parent Release prunes a paused child Release, it annotates the child instead of deleting it. The child
    // removes the annotation if its manifest returns to Git.
    "controllers/release/prune/postponed_deletion.ts",
    // Convoy 0.5.0 stored possibly secret values in the spec of a root Release that follows an Argo CD or Flux
    // repository. The controller moves them to a Secret, and removes them from the spec.
    "controllers/release/entry_value_migration.ts",
    // A ReleaseSet creates, updates and deletes its Releases.
    "controllers/releaseset/members.ts",
    "controllers/releaseset/writes.ts",
    PREVIEW,
  ],
  RELEASE_INVENTORIES: [
    "shared/status/inventory/membership.ts",
    "shared/status/inventory/hooks.ts",
    "shared/status/inventory/health.ts",
    "shared/status/inventory/drift.ts",
    // The inventory is deleted when its Release is finalized.
    "controllers/release/modes/delete.ts",
  ],
};

Deno.test("the preview of a set's revision sends only a dry run", async () => {
  const { text } = (await walkSource()).find(({ path }) => path === PREVIEW)!;
  assert.deepEqual(text.match(/client\.\w+.*RELEASES.*/g)?.map((call) => call.includes("body, options")), [true]);
  assert.match(text, /const options = \{.*dryRun: true/);
});

const LOOPS = /^(controllers|observer|shared)\//;

/** Maps each writer's entry point to the folder of the only loop that may call it. */
const CALLERS: Record<string, string> = {
  [writeReleaseStatus.name]: "controllers/release/",
  [writeInSync.name]: "observer/drift/",
  [writeToolObject.name]: "observer/drift/",
  [writeHealth.name]: "observer/health/",
  membershipWriter: "controllers/release/",
  hooksWriter: "controllers/release/",
  driftWriter: "observer/drift/",
  healthWriter: "observer/health/",
};

/** Matches a write to the resource, through a client, a helper that takes a client, or `sendOwned`. */
function writePattern(resource: string): RegExp {
  const clientCall = String.raw`\.(apply|patch|update|create|delete)\s*(<[^(]*>)?\((\s*|.*)`;
  return new RegExp(String.raw`(${clientCall}|\bclient,\s*|\b${sendOwned.name}\([^;]*resource: )\b${resource}\b`);
}

/** Returns the matching source files. Tests compare the exact list, so a pattern that stops matching makes them fail. */
async function findFiles(pattern: RegExp): Promise<string[]> {
  return (await walkSource()).filter(({ text }) => pattern.test(text)).map(({ path }) => path);
}

Deno.test("each field manager name appears only in its writer", async () => {
  for (const [name, files] of Object.entries(OWNERS)) {
    assert.deepEqual(await findFiles(new RegExp(`"${name}"`)), files.toSorted(), name);
  }
});

Deno.test("each writer declares the fields that the other tests expect it to own", async () => {
  for (const { manager, fields } of await loadWriters()) {
    for (const [parent, names] of Object.entries(fields)) {
      for (const name of names) {
        const field = parent === "status.conditions" ? `[{"type":"${name}"}]` : `.${name}`;
        const path = `.${parent.replace("[]", "[{}]")}${field}`;
        assert.deepEqual(inventoryOwners(path) ?? [statusOwner(path)], [manager], `${path} in tests/rules/owners.ts`);
      }
    }
  }
});

Deno.test("only the designated files write Releases and ReleaseInventories", async () => {
  for (const [resource, files] of Object.entries(WRITERS)) {
    const writers = (await findFiles(writePattern(resource))).filter((path) => LOOPS.test(path));
    assert.deepEqual(writers, files.toSorted(), resource);
  }
});

Deno.test("only the status and inventory writers use sendOwned", async () => {
  const writers = Object.values(OWNERS).flat().filter((path) => path.startsWith("shared/status/"));
  const expected = [...writers, "shared/status/release/writer.ts"];
  assert.deepEqual(await findFiles(new RegExp(`\\b${sendOwned.name}\\b`)), expected.sort());
});

Deno.test("each writer is called only by its owning loop", async () => {
  for (const [writer, folder] of Object.entries(CALLERS)) {
    const callers = (await findFiles(new RegExp(`\\b${writer}\\b`))).filter((path) =>
      !path.startsWith("shared/status/")
    );
    assert.ok(callers.length > 0, `${writer} has no callers; update CALLERS if it was renamed`);
    assert.deepEqual(callers.filter((path) => !path.startsWith(folder)), [], writer);
  }
});

Deno.test("applies and dry runs share one definition of their field manager", async () => {
  const named = (await walkSource()).filter(({ path, text }) =>
    LOOPS.test(path) && /fieldManager: "convoy"|MANAGER = "convoy"/.test(text)
  );
  assert.deepEqual(named.map((f) => f.path), ["shared/cluster/apply/common/manager.ts"]);
});

Deno.test("the ReleaseSet writer sends neither status nor the per-Release operational fields", async () => {
  const [writer] = (await walkSource()).filter(({ path }) => path === "controllers/releaseset/members.ts");
  assert.doesNotMatch(writer!.text, /subresource|status:/);
  const content = { name: "web", template: { spec: { source: { git: { repository: "apps", path: "." } } } } };
  const generated = buildReleaseContent(content as unknown as Parameters<typeof buildReleaseContent>[0], "c1", []);
  assert.ok("digest" in generated);
  const foreign = ["suspend", "desiredState", "pin", "mutations", "lifecycle"].filter((key) => key in generated.spec);
  assert.deepEqual(foreign, []);
});

Deno.test("no Release has a Ready condition", async () => {
  for (const { path, text } of await walkSource()) {
    if (!/^(controllers\/release|observer|shared\/status)\//.test(path)) continue;
    // The Release controller may read the Ready condition of a source.
    const sets = text.split("\n").filter((line) => /"Ready"/.test(line) && !/findCondition/.test(line));
    const suspicious = sets.filter((line) => /type: "Ready"|set\("Ready"/.test(line));
    assert.deepEqual([path, suspicious], [path, []]);
  }
});

Deno.test("the other controllers write status with UpdateStatus and no field manager", async () => {
  for (const { path, text } of await walkSource()) {
    if (
      !/^controllers\/(cluster|common|notifier|releaseset|sources)\//.test(path) ||
      path.endsWith("releaseset/members.ts")
    ) {
      continue;
    }
    assert.ok(!/fieldManager/.test(text), `${path} names a field manager`);
    assert.ok(!/\.(apply|patch)\s*(<[^(]*>)?\(/.test(text), `${path} sends a patch`);
  }
});

Deno.test("the notifier writes only the status of Notifications", async () => {
  const source = (await walkSource()).filter(({ path }) => path.startsWith("controllers/notifier/"))
    .map(({ text }) => text).join("\n");
  assert.deepEqual(source.match(/\bclient\.\w+/g), ["client.get"]);
  assert.deepEqual(source.match(/\bupdateStatus\([^,]+, \w+/g), ["updateStatus(this.ctx.client, NOTIFICATIONS"]);
  assert.doesNotMatch(source, /shared\/status\/(release|inventory)|\btargets\b/);
});
