/** Takes each recorded case through a following root, whose Releases must render what Argo CD or Flux has deployed. */
import assert from "node:assert/strict";
import { CONFIG_MAPS, NAMESPACES, type Release, RELEASES, SECRETS } from "../../../shared/api/mod.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { getObject } from "../../../shared/base/json_fields/mod.ts";
import { sleep } from "../../../shared/base/runtime/mod.ts";
import { loadStoredObjects } from "../../../shared/hub/mod.ts";
import { selectManagedObjects } from "../../../shared/render/pipeline/mod.ts";
import { condition, type System } from "../../harness/system.ts";
import { startVirtualSystem } from "../../harness/virtual_system.ts";
import { getTestTime } from "../../support/base/test_time.ts";
import {
  type CaseCommit,
  formatId,
  getId,
  listCases,
  makeCommit,
  readCase,
  readRecording,
  type RecordedCommit,
} from "../../support/comparison/cases.ts";
import { isToolObject, readContent } from "../../support/comparison/content.ts";
import { createRoot, ROOT } from "../../support/comparison/root.ts";

/** Gives the cluster the objects that a render can read, as the tool has left them. */
async function replaceInputs(system: System, { cluster }: RecordedCommit, before?: RecordedCommit): Promise<void> {
  const client = await system.cluster().client();
  for (const name of ["argocd", "flux-system"]) {
    await client.apply(NAMESPACES, { apiVersion: "v1", kind: "Namespace", metadata: { name } }, {
      fieldManager: "installer",
    });
  }
  for (const resource of [NAMESPACES, CONFIG_MAPS, SECRETS]) {
    const { kind } = resource;
    const ids = Object.keys({ ...before?.cluster, ...cluster }).filter((id) => id.startsWith(`${kind} `));
    for (const id of ids) {
      const [name, namespace = ""] = id.slice(kind.length + 1).split("/").reverse();
      const metadata = { ...getObject(cluster[id], "metadata"), namespace, name: name! };
      const object = { apiVersion: "v1", ...cluster[id], kind, metadata };
      await (cluster[id]
        ? client.apply(resource, object, { fieldManager: "tool" })
        : client.delete(resource, metadata));
    }
  }
  await client.close();
}

/** Returns the content of the observed Render by ID, or the reason why the commit was not rendered. */
async function readRender(system: System, release: Release): Promise<Record<string, JsonObject> | string> {
  const applied = condition(release, "Applied");
  if (applied?.reason !== "ObserveOnly" && applied?.reason !== "Suspended") {
    return `${applied?.reason}: ${applied?.message}`;
  }
  const objects = await loadStoredObjects(release.status!.next!.renderRef, release, system.client);
  const { inventory = [] } = await system.inventory(release.metadata.name);
  return Object.fromEntries(
    selectManagedObjects(objects!).filter((object) => !isToolObject(object)).map((object) => {
      // A manifest can omit its namespace.
      const { kind, metadata } = object;
      const entry = inventory.find((one) =>
        one.kind === kind && one.name === metadata.name && [one.namespace, undefined].includes(metadata.namespace)
      );
      return [entry ? formatId(kind, entry.namespace, entry.name) : getId(object), readContent(object as JsonObject)];
    }),
  );
}

async function compare(
  system: System,
  { differences, abandoned }: CaseCommit,
  recorded: RecordedCommit,
): Promise<void> {
  const { items } = await system.client.list<Release>(RELEASES);
  const releases = Map.groupBy(
    items.filter(({ spec }) => spec.convertedFrom),
    ({ spec: { convertedFrom: from } }) => formatId(from!.kind, from!.namespace, from!.name),
  );
  for (const id of new Set([...Object.keys(recorded.applications), ...releases.keys(), ...Object.keys(differences)])) {
    const subject = `${id} after "${recorded.commit}"`;
    const own = releases.get(id) ?? [];
    const renders = await Promise.all(own.map((release) => readRender(system, release)));
    const errors = renders.filter((render) => typeof render === "string");
    const notes = own.flatMap((
      { spec, status },
    ) => [...spec.convertedFrom!.differences ?? [], ...status?.warnings ?? []]);
    const pattern = differences[id];
    const isNamed = pattern !== undefined && [...errors, ...notes].some((text) => new RegExp(pattern).test(text));
    const application = recorded.applications[id];
    if (abandoned.includes(id)) assert.deepEqual(own, [], `${subject} has left Git`);
    else if (application?.refusal) {
      assert.match(errors.join("\n"), new RegExp(pattern ?? "^RenderFailed"), `${subject} must be refused`);
    } else if (!isNamed) {
      assert.ok(application, `${subject} does not exist under the tool, but has a Release. ${errors}`);
      assert.deepEqual(errors, [], `${subject} must render: ${errors}`);
      // The tool's own objects are recorded without content.
      const expected = application.objects.map((one) => [one, recorded.cluster[one]] as const)
        .filter(([, content]) => content?.apiVersion !== undefined || content === undefined);
      assert.deepEqual({ [subject]: Object.assign({}, ...renders) }, { [subject]: Object.fromEntries(expected) });
    }
  }
}

for (const name of listCases()) {
  Deno.test(`${name}: ${readCase(name).description}`, async () => {
    await using system = await startVirtualSystem();
    const { url } = system.repository;
    const input = readCase(name, url);
    const recording = readRecording(name, url);
    assert.deepEqual(recording.map(({ commit }) => commit), input.commits.map(({ message }) => message));
    for (const [index, commit] of input.commits.entries()) {
      await replaceInputs(system, recording[index]!, recording[index - 1]);
      const hash = await makeCommit(system.repository, commit);
      if (index === 0) await createRoot(system, input);
      await system.until(ROOT, ({ status }) => Boolean(status?.source?.revision.endsWith(hash)), commit.message);
      // Virtual time passes only while Convoy is idle.
      const time = getTestTime();
      await time.passUntil(sleep(time.clock, 20_000));
      await compare(system, commit, recording[index]!);
    }
  });
}
