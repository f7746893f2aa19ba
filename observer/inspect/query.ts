/** Validates the query of a request. No parameter reaches the target cluster without being parsed here. @module */
import * as z from "zod";
import { failure } from "../../shared/kube/client/mod.ts";

/** kubectl adds `timeout` to every request, and the web UI adds `mask` to every diff. */
const IGNORED = ["timeout", "mask"];

const flag = z.enum(["true", "false"], "must be true or false").transform((text) => text === "true").optional();
const integer = (min: number) =>
  z.string().refine((text) => /^\d{1,15}$/.test(text) && Number(text) >= min, `must be an integer of at least ${min}`)
    .transform(Number).optional();
const required = z.string("is required").min(1, "is required").max(1024, "is too long");
const optional = z.string().max(1024, "is too long");

export const TREE_QUERY = z.object({ labelSelector: optional.optional() });

export const OBJECT_QUERY = z.object({
  group: optional.default(""),
  kind: required,
  namespace: optional.default(""),
  name: required,
});

export const DIFF_QUERY = z.object({
  from: optional.default("applied"),
  to: optional.default("live"),
  output: z.enum(["json", "yaml", "text"], "must be json, yaml or text").default("json"),
  values: z.string().optional(),
  unified: flag,
  review: flag,
  inventoryOnly: flag,
}).refine(({ from, to }) => (from === "live") !== (to === "live"), {
  path: ["values"],
  error: 'needs "live" as either from or to',
});

export const LOG_QUERY = z.object({
  namespace: required,
  pod: required,
  container: optional.optional(),
  follow: flag,
  previous: flag,
  timestamps: flag,
  truncate: flag,
  tailLines: integer(0),
  sinceSeconds: integer(1),
  sinceTime: z.iso.datetime({ offset: true, error: "must be a time such as 2030-01-31T12:00:00Z" }).optional(),
  limitBytes: integer(1),
}).refine(({ sinceSeconds, sinceTime }) => sinceSeconds === undefined || sinceTime === undefined, {
  path: ["sinceTime"],
  error: "cannot be combined with sinceSeconds",
});

/** @throws StatusError 400 for an unknown, repeated or invalid parameter */
export function parseQuery<S extends z.ZodObject>(schema: S, query: URLSearchParams): z.output<S> {
  const reject = (name: string, problem: string): never => {
    throw failure(400, "BadRequest", `The query parameter ${JSON.stringify(name.slice(0, 64))} ${problem}`);
  };
  const known = Object.keys(schema.shape);
  for (const name of query.keys()) {
    if (!known.includes(name) && !IGNORED.includes(name)) reject(name, `is unknown; use ${known.join(", ")}`);
    if (query.getAll(name).length > 1) reject(name, "is repeated");
  }
  const { data, error } = schema.safeParse(Object.fromEntries(query));
  return error ? reject(String(error.issues[0]!.path[0]), error.issues[0]!.message) : data;
}
