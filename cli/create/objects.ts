/** Builds a Release and its source from the flags of `convoy create release`. @module */
import { createHash } from "node:crypto";
import type * as z from "zod";
import {
  API_VERSION,
  GIT_REPOSITORIES,
  GIT_URL_CREDENTIALS,
  gitRepositorySpec,
  HELM_REGISTRIES,
  helmRegistrySpec,
  releaseSpec,
} from "../../shared/api/mod.ts";
import { isObject, type JsonObject, stringifyJson } from "../../shared/base/json/mod.ts";
import { describeReadError, readTextFile } from "../../shared/base/text/mod.ts";
import { parseYaml, YamlError } from "../../shared/base/yaml/mod.ts";
import type { KubeObject, Resource } from "../../shared/kube/client/mod.ts";
import { MAX_SOURCE_BYTES } from "../../shared/render/pipeline/mod.ts";
import { formatFlag } from "../common/flags.ts";
import { UsageError } from "../common/output.ts";

export interface ReleaseFlags {
  git?: string;
  path?: string;
  branch?: string;
  tag?: string;
  commit?: string;
  chart?: string;
  repo?: string;
  chartVersion?: string;
  insecure?: boolean;
  secret?: string;
  source?: string;
  values: string[];
  targetNamespace?: string;
  createNamespace?: boolean;
  serviceAccount?: string;
}

export interface NewObject extends KubeObject {
  spec: JsonObject;
}

export interface NewSource {
  resource: Resource;
  object: NewObject;
}

interface Reference {
  namespace?: string;
  name: string;
}

/** Returns the source to create, or undefined if `--source` names an existing one. @throws UsageError */
export function buildSource(flags: ReleaseFlags, namespace: string | undefined): NewSource | undefined {
  checkFlags(flags);
  if (flags.source !== undefined) return undefined;
  const { git, branch, tag, commit, secret, insecure } = flags;
  const url = git ?? splitChart(flags).url!;
  const ref = { ...(branch && { branch }), ...(tag && { tag }), ...(commit && { commit }) };
  const spec = {
    url,
    ...(Object.keys(ref).length > 0 && { ref }),
    ...(insecure && { insecure }),
    ...(secret && { secretRef: { name: secret } }),
  };
  const resource = git ? GIT_REPOSITORIES : HELM_REGISTRIES;
  validate(resource.kind, git ? gitRepositorySpec : helmRegistrySpec, spec);
  // The digest keeps an exported source from replacing a different one when it is applied.
  const digest = createHash("sha256").update(stringifyJson(spec)).digest("hex").slice(0, 6);
  const title = url.replace(/(\.git)?\/*$/, "").split(/[/:]/).findLast((part) => /[a-z]/i.test(part)) ?? "";
  const name = [...title.slice(0, 40).toLowerCase().match(/[a-z0-9]+/g) ?? [], digest].join("-");
  return { resource, object: toObject(resource.kind, name, namespace, spec) };
}

/** @throws UsageError */
export async function buildRelease(
  name: string,
  flags: ReleaseFlags,
  refs: { namespace: string | undefined; cluster: Reference; source: Reference },
): Promise<NewObject> {
  const { path, chart, chartVersion: version, targetNamespace, createNamespace, serviceAccount } = flags;
  const { name: sourceName, ...sourceNamespace } = refs.source;
  const values = await readValues(flags.values);
  const render = {
    // Auto would ignore the values if the directory has no chart.
    ...(values && !chart && { type: "Helm" }),
    ...(targetNamespace && { targetNamespace }),
    ...(values && { helm: { values } }),
  };
  const spec = {
    cluster: { ...refs.cluster },
    source: {
      ...sourceNamespace,
      ...(chart
        ? { chart: { registry: sourceName, name: splitChart(flags).name, ...(version && { version }) } }
        : { git: { repository: sourceName, ...(path && { path }) } }),
    },
    render,
    ...(createNamespace && { createNamespace: {} }),
    ...(serviceAccount && { serviceAccountName: serviceAccount }),
  };
  validate("Release", releaseSpec, spec);
  return toObject("Release", name, refs.namespace, spec);
}

function checkFlags(flags: ReleaseFlags): void {
  for (const [key, value] of Object.entries(flags)) {
    if (value === "") throw new UsageError(`Cannot use an empty ${formatFlag(key)}: pass a value, or omit the flag`);
  }
  // No error may quote these values. Only a Git URL has a user name, and a query can contain a token.
  for (const key of ["git", "repo", "chart", "source"] as const) {
    const text = flags[key] ?? "";
    const allowsUser = key === "git" && !new RegExp(GIT_URL_CREDENTIALS).test(text);
    const address = allowsUser ? text.replace(/^([a-z+]+:\/\/)[\w.+%@-]+@|^[\w.+@-]+@(?=[^:/@]+:)/, "$1") : text;
    if (/[?#]|^([^/]*:\/\/)?[^/]*@|:\/\/[^/]*:.*@/.test(address)) {
      throw new UsageError(
        `Cannot use ${formatFlag(key)}: the URL contains credentials or a query, which every reader of the source ` +
          "would see. Put the credentials in a Secret with the keys username and password, and pass --secret NAME",
      );
    }
  }
  if (!flags.git && !flags.chart && !flags.source) {
    throw new UsageError("Cannot create a Release without a source: pass --git URL, --chart or --source");
  }
  const requirements = {
    branch: "git",
    tag: "git",
    commit: "git",
    repo: "chart",
    chartVersion: "chart",
    insecure: "chart",
    createNamespace: "targetNamespace",
  } as const;
  for (const [key, required] of Object.entries(requirements)) {
    if (key in flags && !flags[required]) {
      throw new UsageError(`Cannot use ${formatFlag(key)} without ${formatFlag(required)}`);
    }
  }
}

/** Separates the chart's name from its repository, given in one of the forms of `helm install`. */
function splitChart({ chart = "", repo, source }: ReleaseFlags): { url: string | undefined; name: string } {
  const oci = /^(oci:\/\/.+)\/([^/]+)$/.exec(chart);
  if (oci && !repo && !source) return { url: oci[1]!, name: oci[2]! };
  if ((repo || source) && !chart.includes("://")) return { url: repo, name: chart };
  throw new UsageError("Cannot locate the chart: pass --chart NAME --repo URL, or --chart oci://HOST/PATH/NAME");
}

async function readValues(files: readonly string[]): Promise<JsonObject | undefined> {
  let merged: JsonObject | undefined;
  for (const file of files) {
    const fail = (cause: string): Error => new UsageError(`Cannot read the values file "${file}": ${cause}`);
    const values = await readTextFile(file, MAX_SOURCE_BYTES).then((text) => parseYaml(text).value ?? {}).catch(
      (error) => {
        throw fail(error instanceof YamlError ? error.message : describeReadError(error));
      },
    );
    if (!isObject(values)) throw fail("it is not a map");
    if (isObject(values["sops"])) throw fail("it is encrypted; commit it and set spec.render.helm.valuesFiles");
    merged = mergeValues(merged ?? {}, values);
  }
  return merged;
}

/** Merges like Helm's `--values`. Unlike in a merge patch, null is preserved, because it removes a chart's default. */
function mergeValues(base: JsonObject, override: JsonObject): JsonObject {
  return {
    ...base,
    ...Object.fromEntries(
      Object.entries(override).map(([key, value]) => {
        const old = Object.hasOwn(base, key) ? base[key] : undefined;
        return [key, isObject(old) && isObject(value) ? mergeValues(old, value) : value];
      }),
    ),
  };
}

function validate(kind: string, schema: z.ZodType, spec: object): void {
  const issue = schema.safeParse(spec).error?.issues[0];
  if (issue) throw new UsageError(`Cannot create the ${kind}: spec.${issue.path.join(".")} ${issue.message}`);
}

export function toObject(kind: string, name: string, namespace: string | undefined, spec: JsonObject): NewObject {
  return { apiVersion: API_VERSION, kind, metadata: { name, ...(namespace && { namespace }) }, spec };
}
