/** The administrator's quotas and host limits for namespaces. @module */
import * as z from "zod";
import { toDotPath } from "zod/v4/core";
import { HostPolicy, parseHostRule, type Resolver } from "../base/net/mod.ts";
import { parseDocuments } from "../base/yaml/mod.ts";
import type { Quota } from "./quota.ts";

const COUNT = "must be an unquoted integer of at least 0; omit the field for no limit";
const HOST = "must be HOST, HOST:PORT, *.DOMAIN, an IP address or a CIDR range, without a scheme or a path";
const PATTERN = "must be a namespace name, in which * matches any text";

const count = z.int(COUNT).min(0, COUNT).optional();
const hostRule = z.string(HOST).transform((text, ctx) => {
  const rule = parseHostRule(text);
  if (!rule) ctx.addIssue(HOST);
  return rule ?? z.NEVER;
});
const pattern = z.string(PATTERN).regex(/^[a-z0-9*-]{1,63}$/, PATTERN)
  .transform((text) => new RegExp(`^${text.replace(/\*+/g, ".*")}$`));
const entrySchema = z.strictObject({
  namespaces: z.array(pattern, "must be a list of patterns").min(1, "must have at least one pattern"),
  maxReleases: count,
  maxReleaseSets: count,
  maxSources: count,
  sourceHosts: z.array(hostRule, "must be a list of hosts; omit the field for no limit").optional(),
}, "must be an object with the fields namespaces, maxReleases, maxReleaseSets, maxSources or sourceHosts");
type Entry = z.output<typeof entrySchema>;

export class NamespaceLimits {
  private constructor(private readonly entries: readonly Entry[], private readonly resolver: Resolver | undefined) {}

  /**
   * Reads the YAML file of `--namespace-limits`.
   * @param resolver replaces the system's DNS resolver
   * @throws Error naming the invalid field
   */
  static parse(text: string, resolver?: Resolver): NamespaceLimits {
    const documents = parseDocuments(text).filter(({ value }) => value !== null && value !== undefined);
    if (documents.length > 1) throw new Error("the file: must have one YAML document; remove the --- between entries");
    if (documents.length === 0) throw new Error("the file: is empty; write [] for no limits");
    const { data, error } = z.array(entrySchema, "must be a list").safeParse(documents[0]!.value);
    if (data) return new NamespaceLimits(data, resolver);
    const issue = error.issues.find(({ code }) => code === "unrecognized_keys") ?? error.issues[0]!;
    const unknown = issue.code === "unrecognized_keys" ? `has the unknown field "${issue.keys[0]}", but ` : "";
    throw new Error(`${toDotPath(issue.path) || "the file"}: ${unknown}${issue.message}`);
  }

  /** Returns undefined if there is no limit. */
  getQuota(namespace: string, name: Quota["name"]): number | undefined {
    return this.#findEntry(namespace)?.[name];
  }

  /** Returns undefined if the namespace's sources may use every host. */
  getHostPolicy(namespace: string): HostPolicy | undefined {
    const rules = this.#findEntry(namespace)?.sourceHosts;
    return rules && new HostPolicy(namespace, rules, this.resolver);
  }

  #findEntry(namespace: string): Entry | undefined {
    return this.entries.find(({ namespaces }) => namespaces.some((pattern) => pattern.test(namespace)));
  }
}
