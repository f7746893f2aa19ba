import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { FakeClock } from "../../../tests/support/base/fake_clock.ts";
import { Pacer } from "./pacer.ts";

Deno.test("the steps of a plan slow down while a rollout starts", async () => {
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
  handlers[0]!.onUpdate({ metadata: {} }, { metadata: {}, status: { artifact: { digest: "new" } } });
  assert.equal(await run(60), 12);
});
