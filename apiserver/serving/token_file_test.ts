import assert from "node:assert/strict";
import { FakeClock } from "../../tests/support/base/fake_clock.ts";
import { type Logger, silentLogger } from "../../shared/base/runtime/mod.ts";
import { parseTokens, tokenAuthenticator, watchTokenFile } from "./token_file.ts";

Deno.test("parseTokens handles quoted groups, an empty UID, comments and CRLF", () => {
  const text = `# who\r\nabc,alice,u1,"dev,ops"\n\nd"e"f , bob,,\ng,"carol ""c""",3\n`;
  assert.deepEqual(parseTokens(text), [
    { token: "abc", user: { name: "alice", uid: "u1", groups: ["dev", "ops"] } },
    { token: "def", user: { name: "bob", groups: [] } },
    { token: "g", user: { name: `carol "c"`, uid: "3", groups: [] } },
  ]);
});

Deno.test("parseTokens reports the line number of an error without leaking the token", () => {
  const cases: [string, RegExp][] = [
    ["ok,a,1\nsecret,b", /line 2: found 2 fields/],
    [`secret,b,1,"x`, /line 1: a quote is not closed/],
    [",b,1", /line 1: token and user must not be empty/],
    ["secret,,1", /line 1: token and user/],
    ["sec ret,b,1", /line 1: a token must not contain whitespace/],
    ["secret,a,1\nsecret,b,2", /line 2: duplicate token/],
  ];
  for (const [text, expected] of cases) {
    assert.throws(() => parseTokens(text, "tokens.csv"), (e) => {
      const { message } = e as Error;
      return expected.test(message) && message.startsWith("Cannot read tokens.csv: ") && !/sec ?ret/.test(message);
    });
  }
});

Deno.test("watchTokenFile reloads a changed file and keeps the previous tokens if it is invalid", async () => {
  const folder = await Deno.makeTempDir();
  const file = `${folder}/tokens.csv`;
  const clock = new FakeClock();
  const errors: unknown[] = [];
  const logger: Logger = { ...silentLogger, error: (_message, error) => errors.push(error) };
  await Deno.writeTextFile(file, "one,alice,1");
  const authenticator = tokenAuthenticator(watchTokenFile(file, clock, logger));
  const lookUpUser = async (token: string) => {
    const user = await authenticator.authenticate({ headers: { authorization: `Bearer ${token}` } });
    return typeof user === "object" ? user.name : user;
  };
  const rewrite = async (text: string) => {
    await Deno.writeTextFile(file, text);
    await clock.advance(1_000);
  };
  assert.equal(await lookUpUser("one"), "alice");
  assert.equal(await lookUpUser("two"), "invalid");
  await rewrite("two,bob-the-second,1");
  assert.deepEqual([await lookUpUser("one"), await lookUpUser("two")], ["invalid", "bob-the-second"]);
  await rewrite("broken");
  assert.equal(await lookUpUser("two"), "bob-the-second");
  assert.match(String(errors[0]), /line 1/);
  await Deno.remove(file);
  await clock.advance(1_000);
  assert.equal(await lookUpUser("two"), "bob-the-second");
  assert.equal(errors.length, 2);
  await rewrite("three,carol-the-third,1");
  assert.deepEqual([await lookUpUser("two"), await lookUpUser("three")], ["invalid", "carol-the-third"]);
  // A revoked token must stop working even if the clock is set back by a day.
  await Deno.writeTextFile(file, "four,dave-the-fourth,1");
  clock.shiftWallClock(-86_400_000);
  await clock.advance(1_000);
  assert.deepEqual([await lookUpUser("three"), await lookUpUser("four")], ["invalid", "dave-the-fourth"]);
  assert.equal(await authenticator.authenticate({ headers: {} }), undefined);
  await Deno.remove(folder, { recursive: true });
  assert.throws(() => watchTokenFile(file, clock, logger), /Cannot read the token file .*tokens\.csv/);
});
