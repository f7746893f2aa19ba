/** Defines the masked values and intended differences for comparing built-in kinds. @module */
import { isObject, type JsonObject, type JsonValue, stringifyJson } from "../../../../shared/base/json/mod.ts";
import { type Rule, RULES } from "../differential/allowed.ts";
import type { NormalizedReply } from "../differential/compare.ts";
import type { ComparisonOptions } from "../differential/execute.ts";
import type { Step } from "../differential/steps.ts";

/** Matches an address in the Service IP range of either server. */
const ADDRESS = /\b10\.(0|9[6-9]|1[01]\d)\.\d+\.\d+\b/g;
const NODE_PORT = /\b3[0-2]\d{3}\b/g;

/**
 * Masks allocated IP addresses and node ports. Drops warnings, since Convoy omits those specific to a built-in kind.
 */
export function maskAllocations(response: NormalizedReply): NormalizedReply {
  return { ...response, warnings: [], body: maskValue(response.body) };
}

function maskValue(value: JsonValue, key = ""): JsonValue {
  if (typeof value === "number" && /[nN]odePort|healthCheckNodePort/.test(key)) return value === 0 ? 0 : "<port>";
  if (typeof value === "string") return value.replace(ADDRESS, "<ip>").replace(NODE_PORT, "<port>");
  if (Array.isArray(value)) return value.map((v) => maskValue(v));
  if (!isObject(value)) return value;
  const out: JsonObject = {};
  for (const [k, v] of Object.entries(value)) out[k] = maskValue(v, k);
  return out;
}

/** Whether a step may write null into binary data, either directly or by copying a missing value. */
function mayWriteNullBytes({ body, ops }: Step): boolean {
  return /"(binaryData|data|value)":\{[^}]*:null/.test(stringifyJson([body, ops])) ||
    ops.some((op) => /^\/(binaryData|data)\//.test(String(op.path)) && (op.value === null || op.op === "copy"));
}

/** The intended differences from kube-apiserver that apply only to built-in kinds. */
const BUILTIN_RULES: readonly Rule[] = [
  {
    id: "status-creates-nothing",
    reason:
      "Convoy returns 404 for a write to /status of a missing object. If the kind allows create on update, kube-apiserver creates the object without authorizing the create.",
    applies: ({ kind, step, convoy }) =>
      step.subresource === "status" && kind.def.createOnUpdate === true && convoy.status === 404,
  },
  {
    id: "null-bytes-are-empty",
    reason:
      "kube-apiserver returns null binary data as an empty string but treats the two as different values. Replacing one with the other transfers ownership, and the next no-op write changes the resourceVersion.",
    applies: ({ history, step, lines }) =>
      [...history, step].some(mayWriteNullBytes) &&
      lines.every((line) =>
        /^\.body\.metadata\.(resourceVersion: reference "<moved>", convoy "<same>"$|managedFields\b)/.test(line)
      ),
  },
];

/** The comparison options for built-in kinds. */
export const BUILTIN: ComparisonOptions = {
  rules: [...RULES, ...BUILTIN_RULES],
  mask: maskAllocations,
  skipInvalid: true,
  deleteObjects: true,
};
