/** Tests the harness itself. The first test is also an example of a fixture. */
import assert from "node:assert/strict";
import { CONFIG_MAPS } from "../harness/system.ts";
import { startGuideFromText } from "./harness/guide.ts";
import { containsOutput } from "./harness/output.ts";

const block = (language: string, ...lines: string[]): string => ["```" + language, ...lines, "```\n"].join("\n");

Deno.test("guide harness: runs commands, writes files and compares output", async () => {
  const page = [
    block("yaml", "# web/settings.yaml", "{ apiVersion: v1, kind: ConfigMap, metadata: { name: settings } }"),
    block("sh", "git add . && git commit -m 'Add web' && git push", "convoy cluster add prod"),
    block(
      "sh",
      "convoy create release web --git https://git.example.com/team/apps.git --path web \\",
      "  --cluster prod --target-namespace default --wait",
      "kubectl get releases -o wide",
    ),
    block("text", "web   prod   Ready   True … main@sha1:4f2a9c1…"),
    block("sh", "kubectl --context prod get configmap missing"),
    block("text", 'configmaps "missing" not found'),
    block("sh", "convoy run --role=all --listen=127.0.0.1:0 --metrics-listen=none --data-dir ~/second"),
    block("sh", "test -f ~/second/convoy.db"),
  ].join("\n");
  await using guide = await startGuideFromText("example", page, { clusters: [], unregistered: ["prod"] });
  guide.expectExit("get configmap missing", 1);
  guide.background("convoy run");
  guide.before("test -f", () => guide.stopBackground());
  await guide.run();
  assert.ok(await guide.read("prod", CONFIG_MAPS, "default", "settings"));
});

Deno.test("guide harness: fails on a failed command, on other output and on a block that would not run", async () => {
  async function run(page: string, expectedToFail?: string): Promise<void> {
    await using guide = await startGuideFromText("page", page, { clusters: [] });
    if (expectedToFail) guide.expectExit(expectedToFail, 1);
    await guide.run();
  }
  await assert.rejects(run(block("sh", "false", "true")), /page:1: a command exited with 1/);
  await assert.rejects(run(block("sh", "false && true")), /a command exited with 1/);
  await assert.rejects(run(block("sh", "true"), "true"), /expected the exit code 1, got 0/);
  await assert.rejects(run(block("sh", "echo a") + block("sh", "echo b") + block("text", "a")), /does not contain/);
  await assert.rejects(run(block("bash", "true")), /the language must be/);
  assert.ok(containsOutput("web  True  0123abc  2m5s  Ready", "web … 4f2a9c1 5s Ready"));
  assert.ok(!containsOutput("Ready web", "web … Ready"));
});
