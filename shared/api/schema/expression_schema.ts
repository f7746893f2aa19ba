/** Lets the strings of a schema contain `${{ }}` expressions, which are validated after they are expanded. @module */
import * as z from "zod";
import { EXPRESSION_START, hasSetExpression } from "../set_expression.ts";

const MAX_LENGTH = 1024;

interface Validation {
  rule: string;
  message: string;
}

/** Returns a copy of the schema in which the pattern of a string applies only if the string has no expression. */
export function allowExpressions<T extends z.ZodType>(schema: T): T {
  if (schema instanceof z.ZodString) return allowInString(schema) as unknown as T;
  const copy = (changes: object): T => schema.clone({ ...schema.def, ...changes }).meta(schema.meta() ?? {});
  if (schema instanceof z.ZodObject) {
    const fields = Object.entries(schema.shape).map(([key, field]) => [key, allowExpressions(field)]);
    return copy({ shape: Object.fromEntries(fields) });
  }
  const def = schema.def as unknown as Record<string, z.ZodType | undefined>;
  const child = ["innerType", "element", "valueType"].find((key) => def[key]);
  return child ? copy({ [child]: allowExpressions(def[child]!) }) : schema;
}

function allowInString(schema: z.ZodString): z.ZodString {
  const meta = schema.meta();
  const rules = meta?.["x-kubernetes-validations"] as Validation[] | undefined;
  const max = schema.maxLength;
  if (!rules || max === null) return schema;
  // kube-apiserver estimates a search in a long string as too costly.
  if (max >= MAX_LENGTH && schema.safeParse(`${EXPRESSION_START} x }}`).success) return schema;
  const length = max < MAX_LENGTH
    ? [{ rule: `self.size() <= ${max}`, message: `must not be longer than ${max} characters` }]
    : [];
  return z.string().max(Math.max(max, MAX_LENGTH)).superRefine((value, context) => {
    if (hasSetExpression(value)) return;
    for (const { message } of schema.safeParse(value).error?.issues ?? []) context.addIssue(message);
  }).meta({
    ...meta,
    "x-kubernetes-validations": [...length, ...rules].map((validation) => ({
      ...validation,
      rule: `self.contains('${EXPRESSION_START}') || (${validation.rule})`,
    })),
  });
}
