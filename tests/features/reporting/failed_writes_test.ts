/**
 * Convoy's API server can keep rejecting a controller's write. Tests that the Release's conditions report the error
 * until the write succeeds.
 */
import assert from "node:assert/strict";
import { GIT_REPOSITORIES, RELEASES } from "../../../shared/api/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import type { Tamper } from "../../harness/full_installation.ts";
import { inGit, startFleet, versioned } from "../../harness/simulated_fleet.ts";

const WRITES: [name: string, request: RegExp, condition: string, object: string][] = [
  ["inventory", /releaseinventories.*convoy-release-inventory/, "Delayed", "ReleaseInventory default/web"],
  ["Render", /\/renders .*"release":"web"/, "Delayed", "Render sha256-"],
  ["health results", /releaseinventories.*convoy-health/, "Healthy", "ReleaseInventory default/web"],
  ["drift results", /releaseinventories.*convoy-drift/, "InSync", "ReleaseInventory default/web"],
];

Deno.test("a Release names the write that keeps failing", async (t) => {
  await using stack = new AsyncDisposableStack();
  let rejected: RegExp | undefined;
  const tamper: Tamper = (inner) => ({
    close: () => inner.close(),
    request: (request) =>
      request.method !== "GET" && rejected?.test(`${request.path} ${request.body}`)
        ? Promise.reject(failure(413, "RequestEntityTooLarge", "Request entity too large"))
        : inner.request(request),
  });
  const fleet = await startFleet(stack, ["c1", "c2"], {
    tamper,
    async prepare(fleet) {
      await fleet.commit({ "web/web.yaml": versioned("web", "0") });
      await fleet.apply(GIT_REPOSITORIES, "apps", { spec: { ...fleet.platform.sources.specs.git, interval: "5s" } });
    },
  });
  await fleet.applyRelease("web", "c1", inGit("web"));
  await fleet.expect({ web: "0 -" });
  let version = 0;
  const commit = (): Promise<string> => fleet.commit({ "web/web.yaml": versioned("web", String(++version)) });

  for (const [name, request, type, object] of WRITES) {
    await t.step(`of its ${name}`, async () => {
      const describe = (): Promise<string> => fleet.describe(RELEASES, "web", type);
      rejected = request;
      await commit();
      await fleet.run(9);
      assert.doesNotMatch(await describe(), /WriteFailed/, "a short fault is not reported");
      await fleet.until(describe, new RegExp(`^WriteFailed: Cannot write ${object}.*: Request entity too large`));
      assert.match(await fleet.output("status web"), /State: +Failing[^]*Request entity too large/);

      rejected = undefined;
      await fleet.until(describe, /^(?!WriteFailed)/);
      await fleet.expect({ web: `${version} -` });
      await fleet.until(() => fleet.output("status web"), /State: +Ready/);
    });
  }

  await t.step("of the commits that its source has fetched", async () => {
    rejected = /\/renders .*"release":"apps"/;
    await commit();
    await fleet.until(() => fleet.describe(RELEASES, "web", "Applied"), /Cannot write Render .*too large/);
    rejected = undefined;
    await fleet.expect({ web: `${version} -` });
  });
});
