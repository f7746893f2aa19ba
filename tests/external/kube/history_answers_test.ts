/** The replay's rules for a good commit, and the wrong answers that it must notice. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { type Answers, listWrongAnswers } from "../history/generated/answers.ts";
import { type Application, type Expectation, type Fleet, listExpectations, ROOT } from "../history/generated/oracle.ts";
import { markReverted } from "../history/generated/reverts.ts";

/** Takes the tag of each application. The tag `error` does not render, and a comment follows `#`. */
function toFleet(tags: Record<string, string>): Fleet {
  const toApplication = (inputs: string, output: string): Application =>
    ({ inputs, output, ...output === "error" && { error: "no" } }) as Application;
  const children = Object.entries(tags).map(([name, tag]) => [name, toApplication(tag, tag.split("#")[0]!)] as const);
  return new Map([[ROOT, toApplication(JSON.stringify(tags), "")], ...children]);
}

const HISTORIES: [name: string, cart: string[], isBroken: boolean, expected: string[]][] = [
  ["a later commit carries an earlier one", ["2", "3"], false, ["good cart", "good cart"]],
  ["a commit fails with the one that carries it", ["2", "3"], true, ["bad cart", "bad cart"]],
  ["a commit that changes nothing is good next to a broken application", ["1"], true, ["good "]],
  ["a comment in a broken application has no fixed result", ["1#"], true, ["either "]],
  ["a commit that is undone has no fixed result", ["2", "1"], false, ["either ", "good "]],
  ["a commit that is repaired has no fixed result", ["error", "2"], false, ["either cart", "good cart"]],
];

for (const [name, tags, isBroken, expected] of HISTORIES) {
  Deno.test(`in one fetch, ${name}`, () => {
    const fleets = ["1", ...tags].map((cart) => toFleet({ cart, pay: "1" }));
    const expectations = listExpectations(fleets, new Map(isBroken ? [["cart", "rejected"]] : []));
    assert.deepEqual(expectations.map(({ result, changed }) => `${result} ${changed}`), expected);
  });
}

function answer(hasPassed: boolean, states: string, applications: Record<string, string>): Answers {
  return {
    wait: { hasPassed, message: "" },
    statuses: states.split(" ").map((state) => ({ state, description: "" })),
    applications: Object.entries(applications).map(([name, state]) => ({ name, state })),
  };
}

const ANSWERS: [Expectation["result"], Answers, RegExp][] = [
  ["good", answer(true, "pending success", { cart: "Deployed" }), /^$/],
  ["good", answer(false, "success", { cart: "Deployed" }), /^The wait fails/],
  ["good", answer(true, "pending", { cart: "Deployed" }), /^The commit statuses/],
  ["good", answer(true, "failure success", { cart: "Deployed" }), /^The commit statuses/],
  ["good", answer(true, "success", { cart: "Superseded" }), /says \[cart Superseded]/],
  ["good", answer(true, "success", {}), /does not show the change of \[cart]/],
  ["good", answer(true, "success", { cart: "Deployed", pay: "Deployed" }), /lists \[pay]/],
  ["bad", answer(false, "pending failure", { cart: "Failed" }), /^$/],
  ["bad", answer(true, "failure", { cart: "Failed" }), /^The wait passes/],
  ["bad", answer(false, "success failure", { cart: "Failed" }), /^The commit statuses/],
  ["bad", answer(false, "failure", { cart: "Deployed" }), /says \[cart Deployed]/],
  ["either", answer(false, "error", { cart: "Reverted" }), /^$/],
  ["either", answer(false, "success", { cart: "Reverted" }), /^The commit statuses/],
];

Deno.test("the replay notices each wrong answer, and accepts the right ones", () => {
  for (const [result, answers, expected] of ANSWERS) {
    const mistakes = listWrongAnswers({ result, changed: ["cart"], touched: [ROOT, "cart"] }, answers);
    assert.match(mistakes.join("\n"), expected, JSON.stringify([result, answers]));
  }
});

Deno.test("the replay accepts the state Reverted only for a commit that later ones undo", () => {
  const commits = ["blue 1", "green 1", "blue 1", "blue 2", "green 2", "green 3", "green 1"].map((text) => ({
    changes: new Map([["values.yaml", { mode: "100644", data: Buffer.from(text.replace(" ", "\n")) }]]),
  }));
  assert.deepEqual(markReverted(commits), [false, true, true, true, false, false, false]);
  const good = { result: "good" as const, changed: ["cart"], touched: ["cart"] };
  const answers = answer(true, "success", { cart: "Reverted" });
  assert.deepEqual([true, false].map((isReverted) => listWrongAnswers(good, answers, isReverted).length), [0, 1]);
});
