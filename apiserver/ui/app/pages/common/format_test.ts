import assert from "node:assert/strict";
import { abbreviateRevision, formatMessage, formatReason, formatVersion } from "./format.ts";

Deno.test("a message shows seven digits of a commit with either hash, and keeps a digest", () => {
  const digest = `sha256:${"a".repeat(64)}`;
  for (const commit of [`sha1:${"a".repeat(40)}`, digest]) {
    assert.equal(abbreviateRevision(`8 objects of ${commit} applied`), "8 objects of aaaaaaa applied");
  }
  assert.equal(abbreviateRevision(`expected ${digest}`), `expected ${digest}`);
});

Deno.test("a version is the short commit, or the version of a chart, an artifact or an image", () => {
  const names = {
    [`main@sha1:${"a".repeat(40)}`]: "aaaaaaa",
    [`v1.2.0@sha1:${"a".repeat(40)}`]: "aaaaaaa",
    ["a".repeat(40)]: "aaaaaaa",
    [`1.2.0@sha256:${"b".repeat(64)}`]: "1.2.0",
    [`latest@sha256:${"b".repeat(64)}`]: "latest@bbbbbbb",
    [`sha256:${"b".repeat(64)}`]: "bbbbbbb",
    [`example.com/team/web:1.2@sha256:${"b".repeat(64)}`]: "web:1.2",
    "1.2.0": "1.2.0",
  };
  for (const [revision, name] of Object.entries(names)) assert.equal(formatVersion(revision), name);
});

Deno.test("a reason becomes plain words, unless it is one that users know from Kubernetes", () => {
  assert.deepEqual(
    ["WaitingForApproval", "TimedOut", "InvalidURL", "ConfigMapIncomplete", "CrashLoopBackOff"].map(formatReason),
    ["Waiting for approval", "Timed out", "Invalid URL", "ConfigMap incomplete", "CrashLoopBackOff"],
  );
});

Deno.test("a message has plain phrases, but keeps a field that the user has to edit", () => {
  const messages = {
    "The Release is paused: spec.suspend is true": "The Release is paused",
    "spec.observeOnly is true, so nothing is applied": "The Release only observes, so nothing is applied",
    "3 objects match the render": "3 objects match the manifests",
    "Fix the source, or set spec.allowEmpty: true": "Fix the source, or set spec.allowEmpty: true",
  };
  for (const [stored, shown] of Object.entries(messages)) assert.equal(formatMessage(stored), shown);
});

Deno.test("a message has local times, short commits and no hash of a Render", () => {
  const text = `Render sha256-${"c".repeat(40)} of main@sha1:${"a".repeat(40)} waits until 2020-06-15T12:00:00.000Z.`;
  assert.match(formatMessage(text), /^Version aaaaaaa waits until Jun 1\d, 2020, \d+:\d\d\s[AP]M \S+\.$/);
});
