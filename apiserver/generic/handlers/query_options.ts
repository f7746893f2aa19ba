/** Parses and validates the query parameters of write requests as kube-apiserver does. @module */
import type { FieldError } from "../contract.ts";
import { invalid } from "../errors.ts";
import { byteLength, PRINTABLE } from "../go_text.ts";
import { isTrue } from "../request_info.ts";
import { forbiddenField, invalidValue, MAX_ERRORS, notSupported, required, tooLongBytes } from "../field_error.ts";

export type FieldValidation = "Ignore" | "Warn" | "Strict";

export interface WriteQuery {
  dryRun: boolean;
  fieldManager: string;
  fieldValidation: FieldValidation;
  force: boolean;
}

const MAX_MANAGER_BYTES = 128;

/** The options kind that is named in validation errors. */
export type OptionsKind = "CreateOptions" | "UpdateOptions" | "PatchOptions";

/** Parses the options of a write, using the first value of a repeated parameter. @throws StatusError 422 */
export function parseWriteQuery(query: URLSearchParams, kind: OptionsKind, apply = false): WriteQuery {
  const errors: FieldError[] = [];
  const manager = query.get("fieldManager") ?? "";
  if (kind === "PatchOptions") {
    if (apply && manager === "") errors.push(required("fieldManager", "is required for apply patch"));
    if (!apply && query.has("force")) {
      errors.push(forbiddenField("force", "may not be specified for non-apply patch"));
    }
  }
  errors.push(...managerErrors(manager), ...dryRunErrors(query.getAll("dryRun")));
  const validation = query.get("fieldValidation") ?? "";
  if (!["", "Ignore", "Strict", "Warn"].includes(validation)) {
    errors.push(notSupported("fieldValidation", validation, ["", "Ignore", "Strict", "Warn"]));
  }
  if (errors.length) throw invalid("meta.k8s.io", kind, "", errors);
  return {
    dryRun: query.has("dryRun"),
    fieldManager: manager,
    fieldValidation: (validation || "Warn") as FieldValidation,
    force: isTrue(query.get("force")),
  };
}

function managerErrors(manager: string): FieldError[] {
  const errors: FieldError[] = [];
  if (byteLength(manager) > MAX_MANAGER_BYTES) errors.push(tooLongBytes("fieldManager", MAX_MANAGER_BYTES));
  if (/^[ -~]*$/.test(manager)) return errors;
  let offset = 0;
  for (const ch of manager) {
    // Each error quotes the entire name, so limit their number.
    if (errors.length >= MAX_ERRORS) break;
    if (!PRINTABLE.test(ch)) {
      const code = ch.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0");
      errors.push(invalidValue("fieldManager", manager, `invalid character U+${code} (at position ${offset})`));
    }
    offset += byteLength(ch);
  }
  return errors;
}

export function dryRunErrors(values: string[]): FieldError[] {
  return values.some((v) => v !== "All") ? [notSupported("dryRun", values, ["All"])] : [];
}
