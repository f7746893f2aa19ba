import assert from "node:assert/strict";
import { SECRETS } from "../../api/mod.ts";
import { silentLogger } from "../../base/runtime/mod.ts";
import { failure, type KubeClient } from "../../kube/client/mod.ts";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { eventually } from "../../../tests/support/base/mod.ts";
import { MAX_WATCHES_PER_CLUSTER, ReferenceWatches, UNWATCHED_POLL_MS } from "./reference_watches.ts";

Deno.test("watches on a cluster are shared and bounded, and objects without a working watch are polled", async () => {
  const clock = new FakeClock();
  const watched = new Set<string>();
  const enqueued = new Set<string>();
  const deny = async (_: unknown, { fieldSelector }: { fieldSelector: string }) => {
    watched.add(fieldSelector);
    throw failure(403, "Forbidden", "denied");
  };
  const client = { list: deny, watch: deny } as unknown as KubeClient;
  const watches = new ReferenceWatches({ clock, logger: silentLogger });
  watches.enqueue = (key) => enqueued.add(key);
  const follow = (release: string, name: string) =>
    watches.follow(release, [{ client, cluster: "default/c1", resource: SECRETS, namespace: "shop", name }]);
  for (let i = 0; i <= MAX_WATCHES_PER_CLUSTER; i++) follow(`r${i}`, `s${i}`);
  follow("shared", "s0");
  await eventually(async () => {
    await clock.advance(UNWATCHED_POLL_MS);
    return enqueued.size === MAX_WATCHES_PER_CLUSTER + 2;
  });
  assert.equal(watched.size, MAX_WATCHES_PER_CLUSTER);

  watches.follow("r1", []);
  follow(`r${MAX_WATCHES_PER_CLUSTER}`, `s${MAX_WATCHES_PER_CLUSTER}`);
  await eventually(() => watched.has(`metadata.name=s${MAX_WATCHES_PER_CLUSTER}`));
  watches.close();
  enqueued.clear();
  await clock.advance(2 * UNWATCHED_POLL_MS);
  assert.equal(enqueued.size, 0);
});

Deno.test("a watch is not restarted for a new client of the same cluster, but uses it for its next request", async () => {
  const clock = new FakeClock();
  const used: string[] = [];
  const watches = new ReferenceWatches({ clock, logger: silentLogger });
  const follow = (id: string) => {
    const deny = async () => {
      used.push(id);
      throw failure(403, "Forbidden", "denied");
    };
    const client = { list: deny, watch: deny } as unknown as KubeClient;
    watches.follow("web", [{ client, cluster: "default/c1", resource: SECRETS, namespace: "shop", name: "db" }]);
  };
  follow("first");
  await eventually(() => used.includes("first"));
  follow("second");
  follow("third");
  await eventually(async () => {
    await clock.advance(UNWATCHED_POLL_MS);
    return used.includes("third");
  });
  watches.close();
  assert.equal(used.includes("second"), false);
});
