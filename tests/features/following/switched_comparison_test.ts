/** Lets Convoy deploy each recorded case. The cluster must have what Argo CD or Flux has left after each commit. */
import assert from "node:assert/strict";
import { NAMESPACES, type Release, RELEASES } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { asRecord } from "../../../shared/base/json_fields/mod.ts";
import { sleep } from "../../../shared/base/runtime/mod.ts";
import type { Unstructured } from "../../../shared/kube/client/mod.ts";
import { condition, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { getTestTime } from "../../support/base/test_time.ts";
import { listCases, makeCommit, readCase, readRecording } from "../../support/comparison/cases.ts";
import { listObjects, readAppliedContent } from "../../support/comparison/cluster_state.ts";
import { createRoot, ROOT } from "../../support/comparison/root.ts";

const MARKER = /^(convoy\.kumodo\.io\/|kubernetes\.io\/metadata\.name$)/;

/** Omits Convoy's own labels and annotations, and the label that Kubernetes gives a Namespace. */
function readDeployed(object: Unstructured): unknown {
  const content = JSON.stringify(readAppliedContent(object));
  const isEmpty = (value: unknown): boolean => typeof value === "object" && Object.keys(value ?? {}).length === 0;
  return JSON.parse(content, (key, value) => MARKER.test(key) || isEmpty(value) ? undefined : value);
}

/** The recording of a client-side apply has a Secret as it was written. */
function encodeStringData({ stringData, ...content }: JsonObject): JsonObject {
  const entries = Object.entries(asRecord(stringData)).map(([key, text]) => [key, btoa(String(text))]);
  return stringData ? { ...content, data: { ...asRecord(content.data), ...Object.fromEntries(entries) } } : content;
}

async function describeReleases(system: System): Promise<string> {
  const { items } = await system.client.list<Release>(RELEASES);
  return items.map((release) => `${release.metadata.name}: ${condition(release, "Applied")?.message}`).join("\n");
}

for (const name of listCases()) {
  Deno.test(`switched ${name}: ${readCase(name).description}`, async () => {
    await using system = await startVirtualSystem();
    await using stack = new AsyncDisposableStack();
    const client = stack.adopt(await system.cluster().client(), (one) => one.close());
    const { url } = system.repository;
    const input = readCase(name, url);
    const recording = readRecording(name, url);
    for (const name of ["argocd", "flux-system"]) {
      await client.create(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } });
    }
    const installation = await listObjects(client);
    const kept = new Set<string>();
    let before = installation;
    for (const [index, commit] of input.commits.entries()) {
      // From here on, the case documents that Convoy renders something else.
      if (Object.keys(commit.differences).length > 0) break;
      const hash = await makeCommit(system.repository, commit);
      if (index === 0) await createRoot(system, input, true);
      await system.until(ROOT, ({ status }) => Boolean(status?.source?.revision.endsWith(hash)), commit.message);
      const time = getTestTime();
      await time.passUntil(sleep(time.clock, 40_000));

      // The tool's own objects are recorded without content.
      const expected = Object.entries(recording[index]!.cluster).filter(([, content]) => content.apiVersion);
      const objects = await listObjects(client);
      for (const id of commit.kept) kept.add(id);
      const actual = [...objects].filter(([id]) => !installation.has(id) && !kept.has(id));
      const context = `after "${commit.message}":\n${await describeReleases(system)}\n`;
      try {
        assert.deepEqual(
          Object.fromEntries(actual.map(([id, object]) => [id, readDeployed(object)])),
          Object.fromEntries(expected.map(([id, content]) => [id, encodeStringData(content)])),
        );
      } catch (cause) {
        throw new Error(context + (cause as Error).message);
      }
      const recreated = actual.filter(([id, { metadata }]) =>
        metadata.uid !== (before.get(id)?.metadata ?? metadata).uid
      );
      assert.deepEqual(recreated.map(([id]) => id), [], `recreated ${context}`);
      before = objects;
    }
  });
}
