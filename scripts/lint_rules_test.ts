import assert from "node:assert/strict";
import plugin from "./lint_rules.ts";

const countProblems = (source: string, file = "example.ts") =>
  Deno.lint.runPlugin(plugin, `${import.meta.dirname}/../${file}`, source).length;

Deno.test("a statement may declare only one variable", () => {
  for (const source of ["const a = 1, b = 2;", "export let a, b;", "for (;;) { using a = f(), b = f(); }"]) {
    assert.equal(countProblems(source), 1, source);
  }
  for (const source of ["const a = 1; const b = 2;", "const { a, b } = f();", "for (let a = 0, b = 1;;) f();"]) {
    assert.equal(countProblems(source), 0, source);
  }
});

Deno.test("client commands take the time only from their Clock", () => {
  const sources = [
    "Date.now()",
    "new Date()",
    "performance.now()",
    "AbortSignal.timeout(1)",
    "setTimeout(f, 1)",
    "setInterval(f, 1)",
    "sleep(systemClock, 1)",
    'import { setTimeout as delay } from "node:timers/promises"',
  ];
  for (const source of sources) {
    assert.equal(countProblems(source, "cli/wait/poll.ts"), 1, source);
    for (
      const file of [
        "cli/run/process.ts",
        "cli/commands/operate/up.ts",
        "cli/wait/poll_test.ts",
        "tests/features/cli/a.ts",
      ]
    ) {
      assert.equal(countProblems(source, file), 0, `${source} in ${file}`);
    }
  }
  assert.equal(countProblems("new Date(clock.now()); Date.parse(text); clock.after(1, f)", "cli/wait/poll.ts"), 0);
});

Deno.test("only classifiers match the text of a message", () => {
  const matches = [
    'error.message.includes("exceeded quota")',
    'entry?.message?.startsWith("not assessed")',
    '(message ?? "").toLowerCase().endsWith("found")',
    'message?.split(". ")',
    'message.replace(/^Cannot read /, "")',
    "stored.message.startsWith(PREFIX)",
    "/timed out/.test(reason + message)",
    "pattern.exec(result.stderr)",
    'cause.startsWith("No such key")',
    'String(error).includes("denied")',
    "next.message === AWAITS_APPLY",
    '"Required value" !== message',
  ];
  for (const source of matches) {
    for (const file of ["controllers/release/a.ts", "apiserver/ui/app/a.tsx"]) {
      assert.equal(countProblems(source, file), 1, source);
    }
    for (const file of ["shared/kube/client/kube_messages.ts", "shared/a_test.ts", "tests/harness/a.ts"]) {
      assert.equal(countProblems(source, file), 0, `${source} in ${file}`);
    }
  }
  const others = [
    'isKubeMessage(error.message, "QuotaExceeded")',
    "before.message !== after.message",
    'typeof message === "string"',
    'message.split("\\n")',
    'message.replace(/\\s+/g, " ")',
    'message.replaceAll(secret, "[redacted]")',
    'error.reason.startsWith("Signature")',
  ];
  for (const source of others) assert.equal(countProblems(source, "cli/a.ts"), 0, source);
});
