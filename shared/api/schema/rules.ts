/**
 * Field validation rules. Each rule is defined as CEL, so that kube-apiserver and Convoy's API server report the same
 * errors, and as a function for zod.
 *
 * An error includes the rejected string unless its reason is FieldValueForbidden, so fields that can contain a password
 * use that reason. The regular expressions avoid backslashes, which CEL, Go and JavaScript escape differently.
 * @module
 */
import * as z from "zod";
import { durationMs } from "../durations.ts";

/** A CEL rule on a value (`x-kubernetes-validations`). */
interface CelRule<T = never> {
  rule: string;
  message: string;
  /** A CEL expression that builds a more specific message from the rejected value. */
  messageExpression?: string;
  /** Type of the reported error. @default FieldValueInvalid */
  reason?: "FieldValueForbidden" | "FieldValueRequired";
  /** The same check in TypeScript. Transition rules omit it because zod has no previous value. */
  ok?(value: T): boolean;
}

export function withRules<T extends z.ZodType>(schema: T, ...rules: CelRule<z.output<T>>[]): T {
  let checked = schema;
  for (const { ok, message } of rules) {
    if (ok) checked = checked.refine((value) => ok(value as z.output<T>), { message }) as unknown as T;
  }
  const validations = rules.map(({ ok: _, ...rule }) => rule);
  return checked.meta({ ...(schema.meta() ?? {}), "x-kubernetes-validations": validations }) as T;
}

export function text(max: number, ...rules: CelRule<string>[]) {
  const schema = z.string().max(max);
  return rules.length === 0 ? schema : withRules(schema, ...rules);
}

export function pattern(source: string, message: string): CelRule<string> {
  const expression = new RegExp(source);
  return { rule: `self.matches('${source}')`, message, ok: (value) => expression.test(value) };
}

export function forbidPattern(source: string, message: string, reason?: "FieldValueForbidden"): CelRule<string> {
  const expression = new RegExp(source);
  return {
    rule: `!self.matches('${source}')`,
    message,
    ...(reason ? { reason } : {}),
    ok: (value) => !expression.test(value),
  };
}

/** Requires exactly one (`min` 1) or at most one (`min` 0) of the fields. The error lists the fields that are set. */
export function oneOf<T extends object>(names: readonly (keyof T & string)[], min: 0 | 1): CelRule<T> {
  const list = `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
  const set = names.map((name) => `(has(self.${name}) ? ' ${name}' : '')`).join(" + ");
  const count = `[${names.map((name) => `has(self.${name})`).join(", ")}].filter(f, f).size()`;
  const quantifier = min === 1 ? "exactly" : "at most";
  const keep = min === 1 ? "keep one, remove the others" : "keep one or none";
  const several = `'${quantifier} one of ${list} must be set, but found' + ${set} + ': ${keep}'`;
  const message = `${quantifier} one of ${list} must be set`;
  return {
    rule: `${count} ${min === 1 ? "==" : "<="} 1`,
    message,
    messageExpression: min === 1 ? `${count} == 0 ? '${message}, but none is' : ${several}` : several,
    ok(value) {
      const found = names.filter((name) => value[name] !== undefined).length;
      return found <= 1 && found >= min;
    },
  };
}

const H = "[0-9]{1,5}([.][0-9]{1,3})?h";
const M = "[0-9]{1,7}([.][0-9]{1,3})?m";
const S = "[0-9]{1,9}([.][0-9]{1,3})?s";
const MS = "[0-9]{1,9}ms";
/**
 * Matches hours, minutes, seconds and milliseconds in that order. Digit counts are limited so that CEL's `duration()`
 * can parse the value.
 */
const DURATION = `^(${H})?(${M})?(${S})?(${MS})?$`;
const DURATION_EXPRESSION = new RegExp(DURATION);
const ONE_SECOND = 1000;

/** A Go duration of at least one second. */
export const duration = () =>
  text(
    64,
    {
      rule: `self != '' && self.matches('${DURATION}')`,
      message: "must be a duration such as 30s, 5m or 1h30m: numbers with the units h, m, s, ms, in this order",
      ok: (value) => value !== "" && DURATION_EXPRESSION.test(value),
    },
    {
      rule: `self == '' || !self.matches('${DURATION}') || duration(self) >= duration('1s')`,
      message: "must be at least 1s",
      ok: (value) => value === "" || !DURATION_EXPRESSION.test(value) || durationMs(value) >= ONE_SECOND,
    },
  );

const SUBDOMAIN = "^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$";

/** Name of an object (DNS-1123 subdomain). */
export const objectName = () =>
  text(
    253,
    pattern(
      SUBDOMAIN,
      'must be the name of an object: lower-case letters, digits, "-" and ".", with a letter or digit at both ends',
    ),
  );

/** A DNS-1123 label. */
export const label = (max = 63) =>
  text(
    max,
    pattern(
      "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$",
      'must be lower-case letters, digits and "-", with a letter or digit at both ends',
    ),
  );

export const labelValue = () =>
  text(
    63,
    pattern(
      "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$",
      'must be the value of a label: letters, digits, "-", "_" and ".", with a letter or digit at both ends',
    ),
  );

export const dataKey = () =>
  text(
    253,
    pattern("^[-._a-zA-Z0-9]+$", 'must be a key of a Secret or ConfigMap: letters, digits, "-", "_" and "."'),
  );

export const VARIABLE_NAME = "^[A-Za-z_][A-Za-z0-9_]*$";
export const variableName = () =>
  text(
    253,
    pattern(VARIABLE_NAME, 'must be the name of a variable: letters, digits and "_", not starting with a digit'),
  );

export const kindName = () =>
  text(63, pattern("^[A-Z][A-Za-z0-9]*$", "must be a kind such as Deployment, in the singular and capitalized"));

export const kindOrAll = () =>
  text(63, pattern("^([A-Z][A-Za-z0-9]*|[*])$", "must be a kind such as Deployment, or * for all"));

/** An API group; empty for the core group. */
export const groupName = () =>
  text(
    253,
    pattern(
      "^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$",
      'must be an API group such as apps, without a version; "" is the core group',
    ),
  );

export const groupOrAll = () =>
  text(
    253,
    pattern("^([a-z0-9]([-a-z0-9.]*[a-z0-9])?|[*])?$", "must be an API group such as apps, without a version, or *"),
  );

/** A relative path that stays inside the source. */
export const folder = () =>
  text(
    1024,
    forbidPattern("^/", "must be relative to the root of the source: remove the leading /"),
    forbidPattern("(^|/)[.][.](/|$)", 'must stay inside the source: remove ".."'),
  );

/** An OCI content digest such as `sha256:HEX`. */
export const digest = () =>
  text(
    135,
    pattern(
      "^(sha256:[0-9a-f]{64}|sha512:[0-9a-f]{128})$",
      "must be sha256: and 64 lower-case hexadecimal digits (or sha512: and 128)",
    ),
  );

export const tag = () =>
  text(
    128,
    pattern("^[A-Za-z0-9_][A-Za-z0-9._-]*$", 'must be a tag: letters, digits, "_", "." and "-", such as v1.2.3'),
  );

export const jsonPointer = () =>
  text(
    400,
    pattern(
      "^(/([^/~]|~[01])*)*$",
      "must be a JSON pointer such as /spec/replicas; in a key, write / as ~1 and ~ as ~0",
    ),
  );

/** Matches any user information in an HTTP URL, and `user:password` in other URLs. */
const CREDENTIALS = "^([hH][tT][tT][pP][sS]?://[^/?#]*@|[^/?#@]*://[^/?#@]*:[^/?#]*@)";
/** URLs with these characters can contain a secret, so errors never include them. */
const MAY_CONTAIN_SECRET = "[@?#]";

const NO_CREDENTIALS = {
  pattern: CREDENTIALS,
  message: "must not contain a user name or password: put them in a Secret and reference it in spec.secretRef",
};

/** Returns the schema of a URL that matches `prefixPattern` and does not match the pattern of `credentials`. */
export const url = (prefixPattern: string, prefixMessage: string, credentials = NO_CREDENTIALS) =>
  text(
    2048,
    forbidPattern(credentials.pattern, credentials.message, "FieldValueForbidden"),
    {
      rule: `self.matches('${MAY_CONTAIN_SECRET}') || self.matches('${prefixPattern}')`,
      message: prefixMessage,
      ok: (value) => new RegExp(MAY_CONTAIN_SECRET).test(value) || new RegExp(prefixPattern).test(value),
    },
    {
      rule:
        `!self.matches('${MAY_CONTAIN_SECRET}') || self.matches('${credentials.pattern}') || self.matches('${prefixPattern}')`,
      message: prefixMessage,
      reason: "FieldValueForbidden",
      ok: (value) =>
        !new RegExp(MAY_CONTAIN_SECRET).test(value) || new RegExp(credentials.pattern).test(value) ||
        new RegExp(prefixPattern).test(value),
    },
    forbidPattern("^[^@?#]*[ ]", "must not contain spaces"),
  );
