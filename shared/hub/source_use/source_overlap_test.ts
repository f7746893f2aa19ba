import assert from "node:assert/strict";
import type { GitRepository, Release } from "../../api/mod.ts";
import { sourceOverlap } from "./source_overlap.ts";

Deno.test("sourceOverlap(): Releases that ReleaseSets hold at different digests of one tag can hand over objects", () => {
  const at = (resolved: string) =>
    ({
      metadata: { namespace: "n" },
      spec: { source: { oci: { registry: "r", repository: "app", resolved } } },
    }) as Release;
  const none = { get: () => undefined };
  const sources = { repositories: none, registries: { HelmRegistry: none, OCIRegistry: none } };
  assert.equal(sourceOverlap(at("latest@sha256:aa"), at("latest@sha256:bb"), sources), "ref");
});

Deno.test("sourceOverlap(): two spellings of a repository's URL are the same remote", () => {
  const overlap = (a: string, b: string) => {
    const urls = new Map([["n/a", a], ["n/b", b]]);
    const none = { get: () => undefined };
    const repositories = { get: (key: string) => ({ metadata: {}, spec: { url: urls.get(key) } }) as GitRepository };
    const from = (repository: string) =>
      ({ metadata: { namespace: "n" }, spec: { source: { git: { repository } } } }) as Release;
    return sourceOverlap(from("a"), from("b"), { repositories, registries: { HelmRegistry: none, OCIRegistry: none } });
  };
  assert.equal(
    overlap("https://org@dev.azure.com/org/shop/_git/apps", "git@ssh.dev.azure.com:v3/org/shop/apps"),
    "ref",
  );
  assert.equal(overlap("https://github.com/org/apps", "ssh://git@ssh.github.com:443/org/apps.git"), "ref");
  assert.equal(overlap("https://github.com/org/apps", "https://github.com/org/other"), undefined);
});
