/** Validates label selectors with the same rules as k8s.io/apimachinery. @module */
import { getItems, getString } from "../../shared/base/json_fields/mod.ts";
import type { JsonObject } from "../../shared/base/json/mod.ts";
import { type FieldError, labelValueErrors, qualifiedNameErrors, required } from "../generic/mod.ts";
import { asObject, forbidden, invalidField, listIn } from "./fields.ts";

export function validateLabelSelector(selector: JsonObject, path: string): FieldError[] {
  const errors: FieldError[] = [];
  for (const [key, value] of Object.entries(asObject(selector.matchLabels) ?? {})) {
    const field = `${path}.matchLabels`;
    errors.push(...qualifiedNameErrors(key).map((detail) => invalidField(field, key, detail)));
    errors.push(...labelValueErrors(String(value)).map((detail) => invalidField(field, value, detail)));
  }
  getItems(selector, "matchExpressions").forEach((expression, i) => {
    errors.push(...validateExpression(expression, `${path}.matchExpressions[${i}]`));
  });
  return errors;
}

function validateExpression(expression: JsonObject, path: string): FieldError[] {
  const operator = getString(expression, "operator");
  const key = getString(expression, "key");
  const values = listIn(expression, "values");
  const errors: FieldError[] = [];
  if (operator === "In" || operator === "NotIn") {
    if (values.length === 0) {
      errors.push(required(`${path}.values`, "must be specified when `operator` is 'In' or 'NotIn'"));
    }
  } else if (operator === "Exists" || operator === "DoesNotExist") {
    if (values.length > 0) {
      errors.push(forbidden(`${path}.values`, "may not be specified when `operator` is 'Exists' or 'DoesNotExist'"));
    }
  } else errors.push(invalidField(`${path}.operator`, operator, "not a valid selector operator"));
  errors.push(...qualifiedNameErrors(key).map((detail) => invalidField(`${path}.key`, key, detail)));
  values.forEach((value, i) => {
    errors.push(
      ...labelValueErrors(String(value)).map((detail) => invalidField(`${path}.values[${i}]`, value, detail)),
    );
  });
  return errors;
}
