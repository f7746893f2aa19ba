/** Replays sequences that are longer than those that the exhaustive check reaches in CI. */
import assert from "node:assert/strict";
import { replay } from "./search.ts";

const SEQUENCES = {
  "a hotfix stays after its pin, although a later commit has superseded it":
    "approval: commit good; commit good; pin 2; commit good; wait; wait; unpin",
  "a rolled-back version stays away while its fix soaks": "chain: rollback 2; commit good; unpin",
  "an approval is not used for a change that is merged again":
    "approval: commit bad b; approve; wait; revert; wait; merge again",
  "drift on a rolled-back canary holds the revision that it returned to":
    "soak: hold b; commit good; wait; commit crash; wait; repair a",
  "drift on a rolled-back canary holds an approved revision":
    "approval: commit crash; wait; repair a; rollback 2; unpin; approve",
  "an edited Release is rolled back with its step":
    "upTo: commit good; edit-release a; edit steps; wait; commit bad; wait",
  "a set whose only Release is edited waits for its Pods":
    "upTo: leave c; pause b; edit-release a; commit crash; edit steps",
  "a rollback after the end of a pin changes a cluster or fails":
    "soak: commit bad; wait; rollback 1; rollback 1; unpin; rollback 1",
  "a rollback undoes a pin that never reached its cluster": "approval: leave a; commit good; pin 1; join a; rollback 1",
  "a paused cluster with withdrawn content is named": "chain: edit timeout; pause b; rollback; unpin",
  "a rollback passes over a pending edit that changed no object": "soak: edit timeout; wait; edit steps; rollback",
  "a rollback goes back one version while a Release is missing":
    "soak: commit good; pause set; delete-release a; rollback",
  "a rollback leaves content that passed together with the last change":
    "soak: rollback 1; unpin; commit good b; wait; rollback",
  "a rolled-back step suggests no sync for a superseded revision":
    "approval: commit bad b; approve; wait; rollback 1; commit good; wait",
};

for (const [name, script] of Object.entries(SEQUENCES)) {
  const [configuration, ...sequence] = script.split(/[:;] /);
  Deno.test(name, () => assert.doesNotReject(replay(configuration!, sequence, undefined)));
}
