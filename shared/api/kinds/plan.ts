/** The Plan kind, which predicts what a change to a Git repository would do to every cluster. @module */
import * as z from "zod";
import type { KubeObject } from "../../kube/client/mod.ts";
import { atomicList, conditions, int, observedGeneration, time } from "../schema/common_schemas.ts";
import { forbidPattern, label, objectName, text } from "../schema/rules.ts";

/** The names of the Plans for pull requests start with this. Only Convoy can use it. */
export const PULL_REQUEST_PLAN_PREFIX = "pr.";
/** The cause in the 404 response of `plans/diff` until the result is set. Its message is the progress, if there is any. */
export const PLAN_UNFINISHED = "PlanUnfinished";
export const MAX_PLAN_FILES = 2000;
/** The limit for all paths and base64 contents of `spec.files`. It allows 1 MiB, and keeps a Plan within etcd's limit. */
export const MAX_PLAN_FILES_LENGTH = 1_400_000;

const ref = text(
  255,
  forbidPattern(
    "^$|^@$|^[-+/]|(^|/)[.]|[.][.]|//|[ ~^:?*]|@[{]|[[]|[/.]$|[.]lock(/|$)",
    "must be a branch, a tag, a full ref such as refs/pull/42/head, or a full commit SHA",
  ),
);

export const planSpec = z.object({
  source: z.object({
    name: objectName().describe("Name of the GitRepository."),
    namespace: label().optional().describe("Namespace of the GitRepository. Another namespace needs a Grant."),
  }).describe("The GitRepository into whose branch the change is merged."),
  ref: ref.describe("The change: a branch, a tag, a full ref such as refs/pull/42/head, or a full commit SHA."),
  files: atomicList(
    z.object({
      path: text(4096).describe("Path from the root of the repository."),
      content: text(MAX_PLAN_FILES_LENGTH).optional().describe(
        "The file's new content in base64. Omit it to delete the file. This field is emptied when the Plan finishes.",
      ),
      symlink: z.boolean().optional().describe("Whether the content is the target of a symbolic link."),
    }),
    MAX_PLAN_FILES,
  ).optional().describe(
    "File changes that are not pushed, up to 1 MiB. The plan applies them on top of spec.ref, and then simulates the merge.",
  ),
  exclude: atomicList(text(600), 1000).optional().describe(
    "Releases and ReleaseSets, as NAME or NAMESPACE/NAME. The Plan does not fail just because one of them cannot be fetched or rendered.",
  ),
  pullRequest: int(1).optional().describe("Number of the pull request. Only Convoy can set it."),
  requester: z.object({
    username: z.string().describe("Name of the user."),
    groups: atomicList(z.string()).optional().describe("Groups of the user."),
  }).optional().describe(
    "The user who created the Plan. It covers only the Releases whose diffs this user may read. Set by the API server, except in the Plan of a pull request.",
  ),
}).describe("The change to plan. It is immutable.");

export const planStatus = z.object({
  observedGeneration: observedGeneration(),
  conditions: conditions().optional(),
  result: z.enum(["Unchanged", "Changed", "Failing", "Incomplete"]).optional().describe(
    "The outcome. It is set when the plan has finished.",
  ),
  verdict: z.enum(["Passed", "PassedWithNotes", "Failed", "Unavailable"]).optional().describe(
    "Whether the change can be merged. PassedWithNotes means that no plan can check a part of it before the merge, " +
      "and Unavailable that Convoy could not check it now.",
  ),
  baseCommit: z.string().optional().describe("The commit into which the change was merged."),
  headCommit: z.string().optional().describe("The commit that spec.ref named."),
  reportRef: z.string().optional().describe(
    "Name of the Render that stores the report. The Plan's diff subresource returns the report.",
  ),
  completionTime: time().optional().describe("Time when the plan finished."),
}).describe("Progress and outcome. Written by Convoy.");

export type PlanStatus = z.output<typeof planStatus>;

export interface Plan extends KubeObject {
  spec: z.output<typeof planSpec>;
  status?: PlanStatus;
}
