import assert from "node:assert/strict";
import { shortenCause } from "./set_headline.ts";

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
