import assert from "node:assert/strict";
import { GIT_REPOSITORIES } from "../../../shared/api/mod.ts";
import { inGit, startFleet, versioned } from "../../harness/simulated_fleet.ts";
import { sevenKinds } from "../../support/base/seven_kinds.ts";

/** Returns the round trips from the commit's first request to its last deletion. */
async function countRoundTrips(perKind: number): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const requests: { method: string; time: number }[] = [];
  let isDistant = false;
  const fleet = await startFleet(stack, ["c1"], {
    tamper: (transport, _, side) => ({
      ...transport,
      async request(request) {
        if (isDistant && side === "c1") {
          const { clock } = fleet.platform;
          if (request.path.includes("part-")) requests.push({ method: request.method, time: clock.monotonic() });
          await new Promise<void>((resolve) => clock.after(1000, resolve));
        }
        return await transport.request(request);
      },
    }),
  });
  await fleet.commit({ "web/a.yaml": versioned("a", "1"), "web/all.yaml": sevenKinds(perKind) });
  await fleet.apply(GIT_REPOSITORIES, "apps", { spec: fleet.platform.sources.specs.git });
  isDistant = true;
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.cli("wait", "web");
  requests.length = 0;
  await fleet.commit({ "web/all.yaml": undefined });
  await fleet.cli("sync", "web", "--wait");
  const deletions = requests.filter(({ method }) => method === "DELETE");
  assert.equal(deletions.length, 7 * perKind);
  return (deletions.at(-1)!.time - requests[0]!.time) / 1000 + 1;
}

Deno.test("deleting 70 objects of seven kinds takes about as many round trips as deleting 21", async () => {
  const few = await countRoundTrips(3);
  const many = await countRoundTrips(10);
  assert.ok(few <= 25 && many <= few + 2, `${few} and ${many} round trips`);
});
