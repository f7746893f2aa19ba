import assert from "node:assert/strict";
import type { FollowedImage } from "../../../api/mod.ts";
import { replaceImages } from "./replace_images.ts";

/** Each key of `entries` is the name of an entry, and the tag that it has selected. */
function replace(tags: string[], entries: Record<string, Partial<FollowedImage>>): string[] {
  const spec = { containers: tags.map((tag) => ({ image: `app:${tag}` })) };
  const object = { apiVersion: "v1", kind: "Pod", metadata: { name: "a" }, spec };
  const policies = Object.entries(entries).map(([name, policy]) => ({ ...policy, name }) as FollowedImage);
  const images = policies.map((policy) => ({
    ...policy,
    image: "app",
    tag: policy.name,
    digest: "sha256:d",
    useDigest: false,
  }));
  const { objects, notes } = replaceImages([{ object, file: "", line: 0 }], images, policies);
  const { containers } = objects[0]!.object.spec as typeof spec;
  return [...containers.map(({ image }) => image.slice("app:".length)), ...notes.map(({ message }) => message)];
}

const VARIANTS = { a2: { pattern: "^a" }, b2: { pattern: "^b" } };

Deno.test("replaceImages() gives each tag the selection of the entry that allows it", () => {
  assert.deepEqual(replace(["unset", "unset"], { a2: VARIANTS.a2 }), ["a2", "a2"]);
  assert.deepEqual(replace(["b1", "a1", "b1"], VARIANTS), ["b2", "a2", "b2"]);
  assert.deepEqual(replace(["2.0.0", "1.0.0"], { one: { semver: "1.x" }, two: { semver: "2.x" } }), ["two", "one"]);
  assert.deepEqual(replace(["debug", "a1"], { a2: VARIANTS.a2, debug: { tag: "debug" } }), ["debug", "a2"]);
  assert.deepEqual(replace(["a2", "unset"], { a2: { assign: [{ value: "tag" }] }, b2: {} }), ["a2", "b2"]);
  assert.match(replace(["b1"], VARIANTS).join(), /^b2,.*name=a2\] has no effect, .* has the tag of another entry/);
});

Deno.test("replaceImages() never gives different tags the same selection, and does not guess between entries", () => {
  assert.throws(() => replace(["a1", "b1"], { a2: VARIANTS.a2 }), /app:a1.*app:b1.*replaces/);
  assert.throws(() => replace(["a0", "a1"], VARIANTS), /replaces/);
  assert.throws(() => replace(["unset"], VARIANTS), /replaces/);
  assert.throws(() => replace(["a1"], { ...VARIANTS, any: { order: "Alphabetical" } }), /replaces/);
});
