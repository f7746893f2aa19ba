import assert from "node:assert/strict";
import type { ReleaseSet } from "../../../../../shared/api/mod.ts";
import { describeVersion, rewordMessage } from "./wording.ts";

const [ONLY, FIRST, SECOND, UNNAMED] = ["a", "b", "c", "d"].map((digit) => digit.repeat(12));
const at = (
  digit: string,
): object[] => [{ kind: "GitRepository", name: "apps", revision: `main@sha1:${digit.repeat(40)}` }];
const SET = {
  status: {
    revisions: [
      { revision: ONLY, sources: at("1") },
      { revision: FIRST, sources: at("2") },
      { revision: SECOND, sources: at("2") },
      { revision: UNNAMED },
    ],
  },
} as ReleaseSet;

Deno.test("a revision keeps its ID only if no commit names it alone", () => {
  assert.equal(
    rewordMessage(SET, `Revision ${ONLY} failed. Returned to ${FIRST}, not revision ${UNNAMED}`),
    `1111111 failed. Returned to ${FIRST}, not revision ${UNNAMED}`,
  );
  assert.deepEqual(
    [ONLY, FIRST, UNNAMED].map((id) => describeVersion(SET, id!)),
    ["1111111", `2222222 (revision ${FIRST})`, `revision ${UNNAMED}`],
  );
});

Deno.test("a set's messages name the page's buttons in place of commands and fields", () => {
  const target = "releaseset/web --step prod";
  const cases = {
    "deploy a fix, or run convoy approve --skip to accept it": "deploy a fix, or choose Skip to accept it",
    [`run convoy pin ${target} --revision ${ONLY}, and then convoy unpin ${target}. Next`]:
      "Choose Pin queued, and then Unpin. Next",
    [`If it needs none, run convoy unpin ${target} --revision ${ONLY}`]: "If it needs none, choose Name as fix",
    [`Pinned to revision ${ONLY} by ann; convoy unpin ends that`]: "Pinned to 1111111 by ann; Unpin ends that",
    [`The newest revision, ${FIRST} (2222222 "Fix (a), b" by Ann), still has it`]:
      'The newest version, 2222222 "Fix (a), b" by Ann, still has it',
    [`If it needs no further fix, run "convoy unpin ${target} --revision ${ONLY} -n shop"`]:
      "If it needs no further fix, select it below as the version with the fix",
    [`run convoy pin ${target} -n shop --revision ${ONLY}, and then convoy unpin ${target} -n shop. Next`]:
      "Choose Pin queued, and then Unpin. Next",
    [`Or run convoy unpin ${target} --revision ${ONLY} -n my-shop`]: "Or choose Name as fix",
    "So convoy rollback releaseset/web --step 2 -n shop undoes that": "So Roll back undoes that",
    'So run "convoy sync web --confirm-prune -n shop"': "So confirm the prune",
    "So name it with convoy unpin web --revision FIX -n shop": "So name it as the fix",
    "The rollout is suspended by spec.suspend": "The rollout is paused",
    "No window in spec.strategy.steps[1].windows is open": "No deployment window is open",
  };
  for (const [message, expected] of Object.entries(cases)) assert.equal(rewordMessage(SET, message), expected);
});
