import assert from "node:assert/strict";
import type { StepStatus } from "../kinds/release_set_status.ts";
import { shortenCause } from "./set_headline.ts";
import { readRunningVersions } from "./versions.ts";

Deno.test("a shortened cause keeps the name of its file", () => {
  const filler = "word ".repeat(40);
  const short = shortenCause(`Cannot render: ${filler}at (app/templates/bad.yaml:12): ${filler}not defined`, 100);
  assert.match(short, /^Cannot render: .* app\/templates\/bad.yaml:12 .*not defined$/);
  assert.ok(short.length <= 100, short);
  assert.equal(
    shortenCause('template: app/a.yaml:3:5: executing "a" at <tpl .x .>: error calling tpl: template: gotpl:1: nil'),
    "template: app/a.yaml:3:5: template: gotpl:1: nil",
  );
});

Deno.test("a step claims no change that follows only from an incomplete list of images", () => {
  const listChanges = (running: string[], items: string[]): string[] | undefined =>
    readRunningVersions({}, { step: 1, versions: { running, rollout: { items, phase: "rolling out" } } } as StepStatus)
      .rollout?.items;
  const ten = Array.from({ length: 10 }, (_, i) => `app${i}:1`);
  assert.equal(listChanges(ten, [...ten.slice(1), "redis:alpine"]), undefined);
  assert.deepEqual(listChanges(ten, ["app0:2", "redis:alpine"]), ["app0:2"]);
  assert.deepEqual(listChanges([...ten.slice(1), "shop-1.0.0"], ["shop-1.1.0"]), ["shop-1.1.0"]);
  assert.deepEqual(listChanges(["app0:1"], ["app0:1", "redis:alpine"]), ["redis:alpine"]);
});
