/** Reads custom health rules from files, and validates them as the API server would. @module */
import { HEALTH_EXPRESSION_FIELDS, type HealthRuleSpec, healthRuleSpec } from "../../shared/api/mod.ts";
import { getField, getString } from "../../shared/base/json_fields/mod.ts";
import { isObject, type JsonValue } from "../../shared/base/json/mod.ts";
import {
  type CompiledHealthRules,
  compileHealthRules,
  healthRuleError,
  type NamedHealthRule,
} from "../../shared/cluster/health/mod.ts";
import { readObjectFiles } from "./object_files.ts";

const RULE_PATHS = new Map([["Release", "spec.healthRules"], ["ReleaseSet", "spec.template.spec.healthRules"]]);
const FIELDS: readonly string[] = ["group", "kind", ...HEALTH_EXPRESSION_FIELDS];

/** Compiles the rules of the HealthRules, Releases and ReleaseSets in the files. Other objects are ignored. */
export async function readHealthRules(files: readonly string[]): Promise<CompiledHealthRules> {
  const own: HealthRuleSpec[] = [];
  const shared: NamedHealthRule[] = [];
  for (const file of files) {
    let hasRuleKind = false;
    for (const { value, location } of await readObjectFiles([file])) {
      const kind = getString(value, "kind");
      const name = getString(value, "metadata", "name");
      const path = RULE_PATHS.get(kind);
      const subject = `${location}: ${kind} "${name}"`;
      if (kind === "HealthRule") {
        shared.push({ metadata: { name }, spec: parseRule(getField(value, "spec"), `${subject}: spec`) });
      } else if (path) {
        const rules = getField(value, ...path.split(".")) ?? [];
        if (!Array.isArray(rules)) throw new Error(`${subject}: ${path} must be a list`);
        own.push(...rules.map((rule, i) => parseRule(rule, `${subject}: ${path}[${i}]`)));
      } else continue;
      hasRuleKind = true;
    }
    if (!hasRuleKind) throw new Error(`Cannot read rules from ${file}: it has no HealthRule, Release or ReleaseSet`);
  }
  return compileHealthRules(own, shared);
}

function parseRule(value: JsonValue | undefined, path: string): HealthRuleSpec {
  const fields = Object.entries(isObject(value) ? value : {}).filter(([, item]) => item !== null);
  const unknown = fields.find(([field]) => !FIELDS.includes(field));
  if (unknown) throw new Error(`${path}.${unknown[0]}: unknown field; a rule has ${FIELDS.join(", ")}`);
  const { data: rule, error } = healthRuleSpec.safeParse(Object.fromEntries(fields));
  if (error) throw new Error(error.issues.map((i) => `${[path, ...i.path].join(".")}: ${i.message}`).join("\n"));
  for (const field of HEALTH_EXPRESSION_FIELDS) {
    const cause = rule[field] && healthRuleError(rule[field], field === "message" ? "string" : "boolean");
    if (cause) throw new Error(`${path}.${field}: invalid CEL expression: ${cause}`);
  }
  return rule;
}
