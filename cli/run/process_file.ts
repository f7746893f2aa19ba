/** Parses the deployment files of `convoy up`, such as `deploy/three-processes.yaml`. @module */
import * as z from "zod";
import { parseYaml } from "../../shared/base/yaml/mod.ts";
import { UsageError } from "../common/output.ts";

const processSchema = z.strictObject({
  name: z.string().regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/),
  args: z.array(z.string()).min(1),
  replicas: z.number().int().min(1).max(100).default(1),
  /** Name of the process that must be ready first. */
  after: z.string().optional(),
});

const fileSchema = z.strictObject({
  defaults: z.record(z.string(), z.string()).default({}),
  processes: z.array(processSchema).min(1),
});

/** One replica of a process in a deployment file. */
export interface ProcessSpec {
  /** The process name, with an index if there are several replicas, such as `controller-manager-1`. */
  name: string;
  args: string[];
  /** The `group` that must have a ready replica before this process starts. */
  after?: string;
  /** The process name as written in the file, shared by all replicas. */
  group: string;
}

/** Parses a deployment file and substitutes its variables. @throws UsageError naming the file and field */
export function parseProcessFile(text: string, file: string, variables: Record<string, string>): ProcessSpec[] {
  let raw: unknown;
  try {
    raw = parseYaml(text, { file }).value;
  } catch (error) {
    throw new UsageError(`Cannot read the deployment file: ${(error as Error).message}`);
  }
  const parsed = fileSchema.safeParse(raw);
  if (!parsed.success) {
    const first = parsed.error.issues[0]!;
    throw new UsageError(
      `Cannot use the deployment file "${file}": ${first.path.join(".") || "the file"}: ${first.message}`,
    );
  }
  const names = new Set(parsed.data.processes.map((p) => p.name));
  const values = { ...parsed.data.defaults, ...variables };
  return parsed.data.processes.flatMap((p) => {
    if (p.after !== undefined && (!names.has(p.after) || p.after === p.name)) {
      throw new UsageError(
        `Cannot use the deployment file "${file}": process "${p.name}": "after" must name another process, got "${p.after}"`,
      );
    }
    return Array.from({ length: p.replicas }, (_, i) => ({
      name: p.replicas === 1 ? p.name : `${p.name}-${i}`,
      group: p.name,
      args: p.args.map((arg) => substituteVariables(arg, { ...values, REPLICA: String(i) }, file)),
      ...(p.after === undefined ? {} : { after: p.after }),
    }));
  });
}

function substituteVariables(text: string, values: Record<string, string>, file: string): string {
  return text.replaceAll(/\$\{([A-Za-z_][A-Za-z0-9_]*)\}/g, (_, name: string) => {
    const value = Object.hasOwn(values, name) ? values[name] : undefined;
    if (value === undefined) {
      throw new UsageError(
        `Cannot use the deployment file "${file}": the variable ${name} has no value; pass --set ${name}=VALUE`,
      );
    }
    return value;
  });
}
