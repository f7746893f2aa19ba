import assert from "node:assert/strict";
import { createLogger, redactText } from "./mod.ts";

function createTestLogger(options: Parameters<typeof createLogger>[0] = {}) {
  const lines: string[] = [];
  const logger = createLogger({ write: (line) => lines.push(line), now: () => Date.UTC(2026, 0, 1), ...options });
  return { logger, lines };
}

Deno.test("createLogger() writes the text format by default", () => {
  const { logger, lines } = createTestLogger();
  logger.with({ loop: "release" }).info("Release applied", {
    key: "team/shop",
    objects: 3,
    note: "two words",
    none: undefined,
  });
  assert.deepEqual(lines, [
    '2026-01-01T00:00:00.000Z INFO  Release applied loop=release key=team/shop objects=3 note="two words"\n',
  ]);
});

Deno.test("createLogger() writes one JSON object per line in the JSON format", () => {
  const { logger, lines } = createTestLogger({ format: "json" });
  logger.error("Apply failed", new Error("no\nway", { cause: new Error("refused") }), {
    big: 2n ** 60n,
    list: [1, "a"],
  });
  assert.equal(lines[0]!.split("\n").length, 2);
  assert.deepEqual(JSON.parse(lines[0]!), {
    time: "2026-01-01T00:00:00.000Z",
    level: "error",
    message: "Apply failed",
    big: "1152921504606846976",
    list: [1, "a"],
    error: "no\nway: refused",
  });
});

Deno.test("createLogger() drops entries below the configured level", () => {
  const { logger, lines } = createTestLogger({ level: "error" });
  logger.debug("D");
  logger.info("I");
  logger.error("E", "why");
  assert.equal(lines.length, 1);
  const debug = createTestLogger({ level: "debug" });
  debug.logger.debug("D");
  assert.equal(debug.lines.length, 1);
});

for (const format of ["text", "json"] as const) {
  Deno.test(`createLogger() never writes secrets (${format})`, () => {
    const { logger, lines } = createTestLogger({ format });
    const secret = "s3cr3t-value";
    logger.with({ token: secret }).info("X", {
      password: secret,
      Secret: secret,
      authorization: `Bearer ${secret}`,
      kubeconfig: secret,
      clientSecret: secret,
      "api-token": secret,
      nested: { deep: [{ accessToken: secret }] },
      header: `Authorization: Bearer ${secret}`,
      url: `https://user:${secret}@host/x`,
      pem: `-----BEGIN EC PRIVATE KEY-----\n${secret}\n-----END EC PRIVATE KEY-----`,
    });
    logger.error(
      "Y",
      new Error(`cannot fetch https://u:${secret}@git.example/x`, { cause: new Error(`Bearer ${secret}`) }),
    );
    assert(!lines.join("").includes(secret), lines.join(""));
    assert.equal(lines.length, 2);
  });
}

Deno.test("createLogger() tolerates cyclic values, non-JSON values and write errors", () => {
  const { logger, lines } = createTestLogger({ format: "json" });
  const loop: Record<string, unknown> = {};
  loop.self = loop;
  logger.info("X", { loop, f: () => 1, bytes: new Uint8Array(3), "__proto__": 1, n: null, date: new Date(0) });
  assert.equal(lines.length, 1);
  JSON.parse(lines[0]!);
  createTestLogger({
    write() {
      throw new Error("disk full");
    },
  }).logger.info("X");
});

Deno.test("createLogger() includes a stack trace only for programming errors", () => {
  const { logger, lines } = createTestLogger({ format: "json" });
  logger.error("X", new TypeError("a is undefined"));
  logger.error("X", new Error("usual"));
  assert.match(JSON.parse(lines[0]!).stack, /logger_test/);
  assert.equal(JSON.parse(lines[1]!).stack, undefined);
});

Deno.test("redactText() truncates long text and preserves text without credentials", () => {
  assert.equal(redactText("https://host/x?a=b user@host basic things"), "https://host/x?a=b user@host basic things");
  assert.equal(redactText("x".repeat(10_000)).length, 4097);
});

Deno.test("createLogger() escapes control characters in both formats", () => {
  const text = "\x1b[2J\x7f\x9b\u202e\r\n";
  const escaped = String.raw`"\u001b[2J\u007f\u009b\u202e\r\n"`;
  for (const format of ["text", "json"] as const) {
    const { logger, lines } = createTestLogger({ format });
    logger.error("Apply failed", new Error(text), { text, nested: { [text]: [text] } });
    assert.match(lines[0]!, /^[ -~]+\n$/);
    assert.ok(lines[0]!.includes(escaped), lines[0]);
  }
});
