/** The operator's list of credential plugins that kubeconfigs and Docker configurations in Secrets may run. @module */
import { basename } from "node:path";
import * as z from "zod";
import { toDotPath } from "zod/v4/core";
import { parseYaml } from "../yaml/mod.ts";
import { findKnownPlugin, isTokenCommand } from "./known_plugins.ts";
import { type Program, ProgramError } from "./run_program.ts";

const patterns = z.array(z.string().min(1), "must be a list of patterns");
const entrySchema = z.strictObject({
  command: z.string().regex(/^([^/]+|\/.*[^/])$/, "must be a program name or an absolute path"),
  namespaces: patterns.min(1),
  servers: z.array(z.string().regex(/^[^/]+$/, "must be HOST or HOST:PORT"), "must be a list of hosts").min(1)
    .optional(),
  keys: patterns.min(1).optional(),
  args: z.array(z.string()).optional(),
  env: z.record(z.string(), z.string()).optional(),
  inheritEnv: patterns.optional(),
}).refine(({ servers, keys }) => servers ?? keys, { path: ["servers"], error: "must be a list of hosts" })
  .refine(({ keys, servers, args, env }) => !keys || !(servers ?? args ?? env), {
    path: ["keys"],
    error: "is for the sops program, and cannot be combined with servers, args or env",
  });
type Entry = z.output<typeof entrySchema>;

/** What a Secret asks to run. Everything except the namespace is untrusted. */
interface PluginRequest extends Pick<Program, "command" | "args" | "env"> {
  /** The namespace of the Secret. */
  namespace: string;
  /** The server that will receive the credentials. */
  server: URL;
  /** The name of a setting through which another server could receive them instead. */
  detour?: string | undefined;
}

/** The variables that every plugin inherits. */
const BASE_ENV = /^(PATH|HOME|TMPDIR|LANG|SSL_CERT_FILE|SSL_CERT_DIR|(HTTPS?|ALL|NO)_PROXY|(https?|all|no)_proxy)$/;

export class PluginAllowlist {
  /** The default allows nothing. */
  constructor(private readonly entries: readonly Entry[] = []) {}

  /** Reads the YAML file of `--credential-plugins`. @throws Error naming the invalid field */
  static parse(text: string): PluginAllowlist {
    const { data, error } = z.array(entrySchema, "must be a list").safeParse(parseYaml(text).value ?? []);
    if (data) return new PluginAllowlist(data);
    const { path, message } = error.issues[0]!;
    throw new Error(`${toDotPath(path) || "the file"}: ${message}`);
  }

  /**
   * Returns the program to run for a request. The request selects an entry by base name only: the executable is always
   * the entry's own.
   * @throws ProgramError if no entry allows the request. The message never quotes an argument or a variable's value.
   */
  authorize(request: PluginRequest): Program {
    const name = basename(request.command);
    let problem: string | undefined;
    for (const entry of this.entries) {
      if (entry.keys || basename(entry.command) !== name || !matchesAny(entry.namespaces, request.namespace)) continue;
      if (!allowsHost(entry, request.server.host)) {
        problem ??= `for the server ${request.server.host}`;
        continue;
      }
      problem = checkConnection(entry, request) ?? checkCommand(entry, request);
      if (problem !== undefined) continue;
      const inherits = selectEnv(entry.inheritEnv ?? findKnownPlugin(name).inheritEnv ?? []);
      return { command: entry.command, args: request.args, env: request.env, inherits };
    }
    throw new ProgramError(
      `the plugin ${quote(name)} is not allowed ${problem ?? `in namespace ${request.namespace}`}; ` +
        "an administrator can allow it with --credential-plugins",
    );
  }

  /**
   * Returns the sops program, without arguments, if a namespace may decrypt with a cloud or Vault key.
   * @param inheritEnv the variables to pass on if the entry does not list any
   */
  authorizeKey(namespace: string, key: string, inheritEnv: readonly string[]): Program | undefined {
    const entry = this.entries.find((e) => matchesAny(e.namespaces, namespace) && matchesAny(e.keys ?? [], key));
    return entry && { command: entry.command, args: [], env: {}, inherits: selectEnv(entry.inheritEnv ?? inheritEnv) };
  }
}

function selectEnv(patterns: readonly string[]): (variable: string) => boolean {
  return (variable) => BASE_ENV.test(variable) || matchesAny(patterns, variable);
}

function allowsHost({ servers = [] }: Entry, host: string): boolean {
  return servers.includes("*") || matchesAny(servers.map((text) => text.toLowerCase().replace(/:443$/, "")), host);
}

/** A list of servers has no effect unless the connection really ends at the named server. */
function checkConnection({ servers = [] }: Entry, { server, detour }: PluginRequest): string | undefined {
  if (servers.includes("*")) return undefined;
  if (server.protocol !== "https:") return "for a server without TLS";
  return detour && `together with ${detour}`;
}

function checkCommand(entry: Entry, { args, env }: PluginRequest): string | undefined {
  const known = findKnownPlugin(basename(entry.command));
  const hasAllowedArgs = entry.args
    ? entry.args.length === args.length && entry.args.every((pattern, i) => matches(pattern, args[i]!))
    : isTokenCommand(known, args);
  if (!hasAllowedArgs) return "with these arguments";
  // An entry that fixes the arguments, such as a role, must not be bypassed with a default variable such as AWS_PROFILE.
  const allowed: Record<string, string | RegExp> = entry.env ?? (entry.args ? {} : known.env ?? {});
  for (const [name, value] of Object.entries(env)) {
    const pattern = Object.hasOwn(allowed, name) ? allowed[name] : undefined;
    if (pattern === undefined) return `with the variable ${quote(name)}`;
    if (!(typeof pattern === "string" ? matches(pattern, value) : pattern.test(value))) {
      return `with this value of ${quote(name)}`;
    }
  }
  return undefined;
}

function matchesAny(patterns: readonly string[], text: string): boolean {
  return patterns.some((pattern) => matches(pattern, text));
}

/** Matches a pattern in which `*` stands for letters, digits, `_`, `.` and `-`, but never for an option, path or URL. */
function matches(pattern: string, text: string): boolean {
  if (text.startsWith("-") && !pattern.startsWith("-")) return false;
  const literals = pattern.split("*").map((part) => part.replace(/\W/g, "\\$&"));
  return new RegExp(`^${literals.join("[\\w.-]{0,253}")}$`).test(text);
}

function quote(text: string): string {
  return JSON.stringify(text.slice(0, 80));
}
