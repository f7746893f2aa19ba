import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { Pacer } from "./pacer.ts";

Deno.test("a plan stops while a rollout starts, and continues slowly if rollouts never end", async () => {
  const clock = new FakeClock();
  const handlers: { onUpdate(old: object, current: object): void }[] = [];
  const informer = { addHandler: (handler: never) => handlers.push(handler) } as never;
  const pacer = new Pacer({ clock, releases: informer, repositories: informer });
  let steps = 0;
  const run = async (ms: number): Promise<number> => {
    for (let i = 0; i < 10; i++) void pacer.awaitTurn(new AbortController().signal).then(() => steps++);
    for (let i = 0; i < ms; i++) await setImmediate().then(() => clock.advance(1));
    return steps;
  };
  assert.equal(await run(60), 10);
  handlers[0]!.onUpdate({ metadata: {} }, { metadata: { annotations: { webhook: "now" } } });
  for (let elapsed = 60; elapsed < 3_000; elapsed += 60) {
    assert.equal(await run(60), 10);
    handlers[0]!.onUpdate({ metadata: {} }, { metadata: {}, status: { artifact: { digest: "new" } } });
  }
  assert.equal(await run(120), 13);
});
