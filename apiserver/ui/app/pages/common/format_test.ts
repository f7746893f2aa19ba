import assert from "node:assert/strict";
import { abbreviateRevision } from "./format.ts";

Deno.test("a message shows seven digits of a commit with either hash, and keeps a digest", () => {
  const digest = `sha256:${"a".repeat(64)}`;
  for (const commit of [`sha1:${"a".repeat(40)}`, digest]) {
    assert.equal(abbreviateRevision(`8 objects of ${commit} applied`), "8 objects of aaaaaaa applied");
  }
  assert.equal(abbreviateRevision(`expected ${digest}`), `expected ${digest}`);
});
