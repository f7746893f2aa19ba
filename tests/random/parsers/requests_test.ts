/** Fuzz tests for the parsers of selectors, request paths, HTTP headers and the token file. */
import assert from "node:assert/strict";
import * as fc from "fast-check";
import { negotiate } from "../../../apiserver/generic/codec/negotiate.ts";
import { matchesListSelector, parseSelector } from "../../../apiserver/generic/handlers/selectors.ts";
import type { ServedResource } from "../../../apiserver/generic/registry.ts";
import { parseRequest } from "../../../apiserver/generic/request_info.ts";
import { parseTokens } from "../../../apiserver/serving/token_file.ts";
import { parseChallenges } from "../../../controllers/sources/registry/challenge.ts";
import { matchesLabels } from "../../../shared/api/queries/labels.ts";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { StatusError } from "../../../shared/kube/client/mod.ts";
import { parseWarnings } from "../../../shared/base/format/mod.ts";
import { hostileText, parseOrReject, tokenSoup } from "../../support/base/fuzz.ts";
import { runs } from "../../support/base/long.ts";

const OPTIONS = { numRuns: runs(5000) };
const RESOURCE = { kind: { custom: true, def: {} }, version: { selectable: [".spec.a"] } } as unknown as ServedResource;
const hasCode = (code: number) => (error: Error) => error instanceof StatusError && error.code === code;
const quote = (text: string) => `"${text.replace(/["\\]/g, "\\$&")}"`;
const headerText = fc.string({ unit: fc.constantFrom(...'ab ,="\\/:', "299 - ") });

function selects(query: Record<string, string>, object: JsonObject): boolean {
  return matchesListSelector(parseSelector(new URLSearchParams(query), RESOURCE), JSON.stringify(object), () => object);
}

Deno.test("an invalid selector is a bad request", async () => {
  const tokens = ["a", "spec.a", "1", ",", "=", "!", " in ", " notin ", "(", ")", "<", " ", "\\", "/", ".", "-"];
  await fc.assert(
    fc.property(fc.constantFrom("labelSelector", "fieldSelector"), hostileText(tokens, 5000), (name, text) => {
      parseOrReject(() => selects({ [name]: text }, { metadata: { labels: { a: "1" } } }), hasCode(400));
    }),
    OPTIONS,
  );
});

Deno.test("a label selector in text selects the same objects as its structured form", async () => {
  const key = fc.constantFrom("a", "in", "x.io/notin", "constructor");
  const value = fc.constantFrom("", "1", "in", "a.b");
  const requirement = fc.record({
    key,
    operator: fc.constantFrom("In", "NotIn", "Exists", "DoesNotExist"),
    values: fc.array(value, { minLength: 1, maxLength: 12 }),
  });
  await fc.assert(
    fc.property(fc.array(requirement, { maxLength: 3 }), fc.dictionary(key, value), (matchExpressions, labels) => {
      const labelSelector = matchExpressions.map(({ key, operator, values }) => {
        if (operator.includes("Exist")) return operator === "Exists" ? key : `!${key}`;
        if (values.length === 1) return `${key}${operator === "In" ? "==" : " != "}${values[0]}`;
        return `${key} ${operator.toLowerCase()} (${values.join(", ")})`;
      }).join(",");
      assert.equal(selects({ labelSelector }, { metadata: { labels } }), matchesLabels({ matchExpressions }, labels));
    }),
    OPTIONS,
  );
});

Deno.test("a field selector matches exactly its escaped value", async () => {
  const text = tokenSoup(["a", ",", "=", "!", "\\", " "]);
  await fc.assert(
    fc.property(text, text, (value, other) => {
      const escaped = value.replace(/[\\,=]/g, "\\$&");
      for (const a of [value, other]) {
        assert.equal(selects({ fieldSelector: `spec.a=${escaped}` }, { spec: { a } }), a === value);
        assert.equal(selects({ fieldSelector: `spec.a!=${escaped}` }, { spec: { a } }), a !== value);
      }
    }),
    OPTIONS,
  );
});

Deno.test("no request path or Accept header causes an internal error", async () => {
  const path = hostileText(
    ["/", "/api/v1", "/apis/g/v1", "/namespaces", "/watch", "/a", "%", "%2F", "?", "&", "="],
    5000,
  );
  const accept = hostileText(["application/json", "*/*", ",", ";", ";q=", "0.5", ";as=Table", ";v=v1", "=", '"'], 5000);
  await fc.assert(
    fc.property(path, accept, fc.boolean(), (path, accept, isList) => {
      parseRequest(isList ? "GET" : "DELETE", path);
      parseOrReject(() => negotiate(accept, isList), hasCode(406));
    }),
    OPTIONS,
  );
});

Deno.test("WWW-Authenticate and Warning headers survive formatting, and malformed ones never throw", async () => {
  const challenge = fc.record({
    scheme: fc.constantFrom("basic", "bearer"),
    params: fc.dictionary(fc.constantFrom("realm", "scope", "bearer"), headerText).map((p) =>
      new Map(Object.entries(p))
    ),
  }, { noNullPrototype: true });
  const malformed = hostileText(["Bearer", " ", "a", "=", '"', "\\", ",", "299 - "], 20_000);
  await fc.assert(
    fc.property(fc.array(challenge), fc.array(headerText), malformed, (challenges, warnings, malformed) => {
      const header = challenges.map(({ scheme, params }) =>
        `${scheme.toUpperCase()} ${[...params].map(([name, value]) => `${name}=${quote(value)}`).join(",")}`
      ).join(", ");
      assert.deepEqual(parseChallenges(header), challenges);
      assert.deepEqual(parseWarnings(warnings.map((text) => `299 - ${quote(text)}`).join(", ")), warnings);
      parseChallenges(malformed);
      parseWarnings(malformed);
    }),
    OPTIONS,
  );
});

Deno.test("a token file survives formatting, and its errors never quote it", async () => {
  const word = fc.string({ unit: fc.constantFrom(...'ab"#é'), minLength: 1 });
  const entry = fc.record({ token: word.map((w) => `${w},`), name: word, groups: fc.array(word) });
  const csv = (text: string) => `"${text.replaceAll('"', '""')}"`;
  const entries = fc.uniqueArray(entry, { selector: ({ token }) => token });
  await fc.assert(
    fc.property(entries, fc.constantFrom("\n", "\r\n", "\n\n# comment\n"), (entries, newline) => {
      const text = entries.map((e) => [e.token, e.name, "", e.groups.join(",")].map(csv).join(",")).join(newline);
      assert.deepEqual(
        parseTokens(text),
        entries.map(({ token, name, groups }) => ({ token, user: { name, groups } })),
      );
    }),
  );
  await fc.assert(
    fc.property(hostileText(["hunter2", ",", ",u,1", '"', " ", "\n", "\r", "#"], 20_000), (text) => {
      const isDeclared = ({ message }: Error) => /^Cannot read .*: line \d+/.test(message) && !/hunter/.test(message);
      for (const { token } of parseOrReject(() => parseTokens(text), isDeclared) ?? []) assert.match(token, /^\S+$/);
    }),
    OPTIONS,
  );
});
