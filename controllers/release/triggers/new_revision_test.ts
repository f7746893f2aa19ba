import assert from "node:assert/strict";
import type { GitRepository, Release } from "../../../shared/api/mod.ts";
import { type ArtifactStore, DiskArtifactStore } from "../../../shared/render/artifact/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { enqueueChangedFirst } from "./new_revision.ts";

const NAMES = Array.from({ length: 40 }, (_, i) => `app-${i}`);
const RELEASES = NAMES.map((name) =>
  ({
    metadata: { namespace: "default", name },
    spec: { source: { git: { repository: "apps", path: name } }, render: {} },
  }) as Release
);

function toRepository(digest: string): GitRepository {
  return { metadata: { namespace: "default", name: "apps" }, status: { artifact: { digest } } } as GitRepository;
}

function start(artifacts: Pick<ArtifactStore, "has" | "files" | "pathDigest">, before: string, after: string) {
  const clock = new FakeClock();
  const added: string[] = [];
  const add = (key: string, priority?: boolean) => void added.push(priority ? `${key} first` : key);
  const done = enqueueChangedFirst({ artifacts, clock }, { add }, RELEASES, toRepository(before), toRepository(after));
  return { clock, added, done };
}

Deno.test("a commit enqueues the Releases whose files or bases changed before the others", async () => {
  const dir = await Deno.makeTempDir();
  const store = new DiskArtifactStore(dir);
  const commit = (changes: Record<string, string>) => {
    const files = {
      ...Object.fromEntries(NAMES.map((name) => [`${name}/app.yaml`, ""])),
      "app-7/kustomization.yaml": "resources: [../base]",
      "base/kustomization.yaml": "resources: [app.yaml]",
      "base/app.yaml": "",
      ...changes,
    };
    const entries = Object.entries(files).map(([path, text]) => ({
      path,
      executable: false,
      data: new TextEncoder().encode(text),
    }));
    return store.putEntries(ReadableStream.from(entries));
  };
  try {
    const first = await commit({});
    const some = start(store, first, await commit({ "app-39/app.yaml": "a", "base/app.yaml": "a" }));
    await some.done;
    assert.deepEqual(some.added, ["default/app-7 first", "default/app-39 first"]);
    await some.clock.advance(1_000);
    assert.equal(some.added.length, NAMES.length);

    const everyFile = Object.fromEntries(NAMES.map((name) => [`${name}/app.yaml`, "a"]));
    for (const changes of [{ "README.md": "a" }, everyFile]) {
      const { added, done } = start(store, first, await commit(changes));
      await done;
      assert.deepEqual(added, NAMES.map((name) => `default/${name}`));
    }
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
});

Deno.test("all Releases are enqueued if the artifacts cannot be compared", async () => {
  const has = () => Promise.resolve(true);
  const fail = (): Promise<never> => Promise.reject(new Error("unavailable"));
  const hang = (): Promise<never> => new Promise(() => {});
  const failed = start({ has, files: fail, pathDigest: fail }, "a", "b");
  await failed.done;
  assert.equal(failed.added.length, NAMES.length);
  const hanging = start({ has, files: hang, pathDigest: hang }, "a", "b");
  await hanging.clock.advance(1_000);
  assert.equal(hanging.added.length, NAMES.length);
});
