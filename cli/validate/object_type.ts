/** Recognizes the objects that are meant for Convoy, also if their apiVersion or kind is misspelled. @module */
import { findClosest } from "../../shared/base/format/mod.ts";
import { API_VERSION, CONVOY_RESOURCES, GROUP } from "../../shared/api/mod.ts";
import { getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";

export interface FieldProblem {
  /** A path such as `spec.waves[0].timeout`. Empty if the problem concerns the whole object. */
  field: string;
  message: string;
  /** Whether it is about an unknown field or type, which is wrong even in a patch. */
  isUnknown?: boolean;
}

const KINDS = CONVOY_RESOURCES.map(({ kind }) => kind);

function resemblesGroup(apiVersion: string): boolean {
  return /^convoy\b|kumodo/i.test(apiVersion) || findClosest(apiVersion.split("/")[0]!, [GROUP]) !== undefined;
}

/** Other projects also have kinds such as Cluster and GitRepository, so the kind alone decides only without a group. */
export function isMeantForConvoy(object: JsonObject): boolean {
  const apiVersion = getString(object, "apiVersion");
  const kind = getString(object, "kind");
  if (apiVersion.split("/")[0] === GROUP) return true;
  if (resemblesGroup(apiVersion)) return kind === "" || findClosest(kind, KINDS) !== undefined;
  if (apiVersion === "" && Object.values(object).includes(API_VERSION)) return true;
  return !/[./]/.test(apiVersion) && KINDS.includes(kind) && ("spec" in object || "metadata" in object);
}

/** Reports whether text that cannot be parsed appears to define one of Convoy's objects. */
export function mentionsConvoy(text: string): boolean {
  return text.includes(API_VERSION) ||
    text.matchAll(/apiVersion\W{1,20}([\w./-]+)/gi).some(([, apiVersion]) => resemblesGroup(apiVersion!));
}

export function checkType(object: JsonObject): FieldProblem[] {
  const problems: FieldProblem[] = [];
  const report = (field: string, fix: string): void => {
    const value = getString(object, field);
    const cause = value ? `Unsupported value: ${JSON.stringify(value)}` : "Required value";
    problems.push({ field, message: `${cause}: ${fix}`, isUnknown: true });
  };
  if (object.apiVersion !== API_VERSION) report("apiVersion", `use "${API_VERSION}"`);
  const kind = getString(object, "kind");
  if (!KINDS.includes(kind)) {
    const closest = findClosest(kind, KINDS);
    report("kind", closest ? `did you mean "${closest}"?` : `use one of ${KINDS.join(", ")}`);
  }
  return problems;
}

/** Returns a text such as `Release shop/web`. */
export function describeObject(object: JsonObject): string {
  const key = ["namespace", "name"].map((field) => getString(object.metadata, field)).filter(Boolean).join("/");
  return `${getString(object, "kind") || "Object"} ${key}`.trim();
}
