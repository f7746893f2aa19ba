import assert from "node:assert/strict";
import { silentLogger } from "../../shared/base/runtime/mod.ts";
import type { KubeClient } from "../../shared/kube/client/mod.ts";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { parseRequest } from "../generic/mod.ts";
import { delegatedAuthorizer } from "./reviews.ts";

Deno.test("delegated authorization reuses a decision briefly, for the same identity only, and fails closed", async () => {
  const clock = new FakeClock();
  let requests = 0;
  let isDown = false;
  const raw =
    () => (requests++, isDown ? Promise.reject(new Error("down")) : Promise.resolve({ status: { allowed: true } }));
  const authorizer = delegatedAuthorizer({ client: { raw } as unknown as KubeClient, clock, logger: silentLogger });
  const isAllowed = async (path = "/apis/g/v1/things", groups = ["a"]) =>
    (await authorizer.authorize({ name: "ann", groups }, parseRequest("GET", path)!)).allowed;
  assert.deepEqual([...await Promise.all([isAllowed(), isAllowed()]), await isAllowed(), requests], [
    true,
    true,
    true,
    1,
  ]);
  isDown = true;
  await assert.rejects(isAllowed(undefined, ["b"]), { code: 503 });
  await clock.advance(10_000);
  await assert.rejects(isAllowed(), { code: 503 });
  assert(await isAllowed("/livez"));
  isDown = false;
  assert(await isAllowed());
});
