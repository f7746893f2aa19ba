import assert from "node:assert/strict";
import type { Release } from "../../shared/api/mod.ts";
import { planHandBack } from "./takeover.ts";
import type { ApiConnection } from "../common/connect.ts";

const image = (tag: string) => ({ images: { web: `registry.example.com/web:${tag}@sha256:${"0".repeat(64)}` } });

function listBlockers(spec: object, tags: string[]): string {
  const status = { source: image(tags.at(-1)!), history: tags.map(image), observedSince: "2026-01-01T00:00:00Z" };
  const release = { metadata: { namespace: "default", name: "web" }, spec: { observeOnly: true, ...spec }, status };
  return planHandBack({} as ApiConnection, release as unknown as Release, {}).blockers?.join() ?? "";
}

Deno.test("the way back refuses to undo a followed image, also if the Release observes already", () => {
  const images = [{ name: "web" }];
  assert.match(listBlockers({ images }, ["1.4.0", "1.5.0"]), /has followed .*1\.5\.0/);
  assert.equal(listBlockers({ images }, ["1.4.0"]), "");
  assert.equal(listBlockers({}, ["1.4.0", "1.5.0"]), "");
});
