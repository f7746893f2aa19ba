/** Builds the tables of holds, inputs and masking. Each function returns its tables by the name of their marker. @module */
import { APPLIED_REASONS } from "../../shared/api/state/mod.ts";
import * as gates from "../../shared/release/gates/gates.ts";
import { type Entry, readCells, readDeclaration, readEntries } from "./comments.ts";
import { code, table } from "./markdown.ts";

const GATES = "shared/release/gates/gates.ts";
/** `shared/masking` has no list of inputs and outputs. This test has both, and the compiler keeps them complete. */
const MASKING = "tests/rules/masking_test.ts";

export function holdTables(): Record<string, string> {
  const names = Object.keys(gates).filter((name) => name.endsWith("_GATES"));
  return Object.fromEntries(names.map((name) => {
    const rows = readEntries(GATES, name).map(describeGate);
    return [name, table(["Hold", "Reason", "What ends it"], rows)];
  }));
}

function describeGate(gate: Entry): string[] {
  const [cause, reason, end] = readCells(gate, ["reason", "end"]);
  if (reason === "none") return [cause!, "None", end!];
  const reasons = reason!.split(/,? /);
  const unknown = reasons.find((name) => !(name in APPLIED_REASONS));
  if (unknown) throw new Error(`${gate.location}: @reason must be "none" or list reasons of Applied, not ${unknown}`);
  return [cause!, reasons.map(code).join(", "), end!];
}

export function inputTables(): Record<string, string> {
  const rows = readEntries("shared/api/state/inputs.ts", "InputKind").map((kind) => readCells(kind, ["revision"]));
  return { InputKind: table(["Input", "Revision"], rows) };
}

export function maskingTables(): Record<string, string> {
  const inputs = readEntries(MASKING, "INPUTS").map((input) => `- ${readCells(input)[0]}`);
  const tested = readEntries(MASKING, "OUTPUTS").map(({ key, comment }) => code(key) + (comment && ` (${comment})`));
  const rows = [
    describeOutputs("Masked", [...tested, ...readUnion("Relaying")]),
    describeOutputs("Not masked", readUnion("Unmasked")),
  ];
  return { INPUTS: inputs.join("\n"), OUTPUTS: table(["Output", "Commands", "Subresources"], rows) };
}

function readUnion(name: string): string[] {
  return [...readDeclaration(MASKING, name).matchAll(/"(.+?)"/g)].map(([, member]) => code(member!));
}

function describeOutputs(title: string, outputs: string[]): string[] {
  const groups = Object.groupBy(outputs.toSorted(), (output) => /^`\w+\//.test(output) ? "subresources" : "commands");
  return [title, groups.commands?.join(", ") ?? "", groups.subresources?.join(", ") ?? ""];
}
