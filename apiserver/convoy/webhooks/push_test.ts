/** Tests the parsing of push payloads. */
import assert from "node:assert/strict";
import { normalizeGitUrl } from "../../../shared/base/net/mod.ts";
import { readPush } from "./push.ts";

Deno.test("readPush() reports the refs that a Bitbucket Cloud push deleted", () => {
  const changes = [{ new: { type: "branch", name: "main" } }, { new: null, old: { type: "tag", name: "v1" } }];
  assert.deepEqual(readPush({ push: { changes } }).refs, new Set(["refs/heads/main", "refs/tags/v1"]));
});

Deno.test("normalizeGitUrl() unifies the URL forms of Azure DevOps", () => {
  for (
    const url of [
      "https://org@dev.azure.com/org/My%20Shop/_git/My%20Shop",
      "https://dev.azure.com/org/_git/My%20Shop",
      "git@ssh.dev.azure.com:v3/org/My%20Shop/My%20Shop",
      "ssh://org@vs-ssh.visualstudio.com/v3/org/My%20Shop/My%20Shop",
      "https://org.visualstudio.com/My%20Shop/_git/My%20Shop",
      "https://org.visualstudio.com/DefaultCollection/_git/My%20Shop",
    ]
  ) assert.equal(normalizeGitUrl(url), "dev.azure.com/org/my%20shop/_git/my%20shop", url);
});
