import assert from "node:assert/strict";
import { captureLogger } from "../../../tests/support/base/capture_logger.ts";
import { MAX_CONCURRENT_PLUGINS, runProgram } from "./mod.ts";

const shell = (script: string) => ({ command: "/bin/sh", args: ["-c", script], env: { MY_TOKEN: "hunter2" } });

Deno.test("logsOutput logs the redacted standard output of a failed program, but never its result", async () => {
  const logger = captureLogger();
  const options = { signal: new AbortController().signal, logger, logsOutput: true };
  await runProgram(shell("echo succeeded"), options);
  const script = `echo "denied: $MY_TOKEN"; echo '{"Username": "u", "Secret": "plain"}'; exit 1`;
  await assert.rejects(runProgram(shell(script), { ...options, logsOutput: false }), /code 1$/);
  await assert.rejects(runProgram(shell(script), options), /code 1$/);
  assert.deepEqual(logger.lines.map(({ fields }) => fields.stdout), ["denied: [redacted]\n[redacted]"]);
});

Deno.test("plugins share a limit, and another namespace waits for one run at most", async () => {
  const started: string[] = [];
  const hanging = Array.from({ length: 30 }, () => new AbortController());
  const run = (namespace: string | undefined, script: string, { signal } = new AbortController()) =>
    runProgram(shell(script), { namespace, signal, onStart: () => started.push(namespace ?? "cli") });
  const ended = Promise.allSettled(hanging.map((abort) => run("a", "exec sleep 600", abort)));
  try {
    const other = run("b", "echo b");
    assert.equal(await run(undefined, "echo cli"), "cli\n");
    assert.deepEqual(started.toSorted(), [...Array(MAX_CONCURRENT_PLUGINS).fill("a"), "cli"]);
    hanging[0]!.abort();
    assert.equal(await other, "b\n");
    assert.equal(started[MAX_CONCURRENT_PLUGINS + 1], "b");
  } finally {
    for (const abort of hanging) abort.abort();
    await ended;
  }
  assert.equal(started.length, MAX_CONCURRENT_PLUGINS + 3, "a run that is canceled while it waits never starts");
});
