/** The state of one conversion of a following root. @module */
import { Buffer } from "node:buffer";
import { gunzipSync, gzipSync } from "node:zlib";
import type * as z from "zod";
import {
  type ConvertSettings,
  getEntryValuesSecret,
  gitRepositorySpec,
  hasEntryValue,
  helmRegistrySpec,
  ociRegistrySpec,
  releaseSetSpec,
  releaseSpec,
} from "../../api/mod.ts";
import { type JsonObject, parseJson, stringifyJson } from "../../base/json/mod.ts";
import { getField } from "../../base/json_fields/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { type BuiltFolder, type Checkout, normalizeGitUrl } from "../checkout.ts";
import { Collector, type OutputOptions } from "../collector.ts";
import type { Naming, OutputObject } from "../conversion.ts";
import { createName } from "../names.ts";
import { getObjectKey, type InputObject, type ToolNode } from "../objects.ts";
import { restoreTexts } from "./entry_texts.ts";
import { Outcomes } from "./outcomes.ts";
import type { Refusals } from "./refusals.ts";
import { joinName } from "./release_names.ts";

/** The root and its last conversion. */
export interface Root {
  namespace: string;
  name: string;
  /** The name of its GitRepository. */
  repository: string;
  settings: ConvertSettings;
  previous: { objects: readonly OutputObject[]; outlines?: string | undefined };
  check?: EntryCheck | undefined;
  /**
   * The names of the Secrets that store the confidential values from `settings.objects`, the manually applied Argo CD
   * or Flux objects. The default is `name` followed by `-entry-values`.
   */
  secrets?: readonly string[];
  /**
   * Whether the resulting Releases will only be rendered, as in a local plan. They must never be deployed, because they
   * lack the Flux object's ServiceAccount, and have placeholders for variables that only the cluster has.
   */
  isOffline?: boolean;
}

export function listValuesSecrets({ name, secrets }: Root): readonly string[] {
  return secrets?.length ? secrets : [getEntryValuesSecret(name)];
}

/**
 * Corrections for a conversion whose input has hidden values. A hidden value is a possibly confidential value that
 * Convoy has moved to a Secret and replaced with a reference. `convertChecked` converts the repository once with the
 * references and once with the real values, and derives the corrections from the differences. The corrections contain
 * no confidential data.
 */
export interface EntryCheck {
  /**
   * The hidden values that the commit's files contain anyway, by their key in the Secret. The conversion uses these
   * real values instead of the references.
   */
  revealed: Record<string, string>;
  /**
   * The Argo CD or Flux objects whose Releases are wrong even with `revealed`, as `KIND NAMESPACE/NAME`. Convoy does
   * not deploy their new Releases.
   */
  held: readonly string[];
  /**
   * The sources, such as GitRepositories, that are wrong even with `revealed`, as `KIND/NAME`. They keep their previous
   * spec.
   */
  heldSources: readonly string[];
}

/** What remains known of a build when a later commit breaks it. */
export type Outline = Pick<BuiltFolder, "objects" | "skipped"> & {
  /** The files that the build has read, and the folders whose content it depends on. */
  paths?: readonly string[];
};

/** All annotations of an object may have 256 KiB. Without outlines, the Releases below a failed build still stay. */
const MAX_OUTLINES_LENGTH = 200 * 1024;

const SCHEMAS: Record<string, z.ZodType> = {
  Release: releaseSpec,
  ReleaseSet: releaseSetSpec,
  GitRepository: gitRepositorySpec,
  HelmRegistry: helmRegistrySpec,
  OCIRegistry: ociRegistrySpec,
};

export class Following extends Collector {
  readonly input: Collector["input"];
  readonly options: OutputOptions;
  readonly report: Outcomes;
  /** The objects that come from outside the repository. */
  readonly external: readonly InputObject[];
  /** The Argo CD or Flux objects that have been found in the repository so far, by `KIND NAMESPACE/NAME`. */
  readonly tree = new Map<string, ToolNode>();
  protected readonly naming: Naming;
  readonly #outlines = new Map<string, Outline>();
  #earlierOutlines: Map<string, Outline> | undefined;

  constructor(readonly root: Root, readonly checkout: Checkout, readonly clock: Clock, readonly refusals: Refusals) {
    super();
    const { tool, cluster, objects, computed } = root.settings;
    this.input = { checkouts: [checkout], isLive: false };
    const target = cluster.namespace ? `${cluster.namespace}/${cluster.name}` : cluster.name;
    const command =
      `convoy bootstrap ${root.name} --from ${tool.toLowerCase()} --cluster ${target} -n ${root.namespace}`;
    this.report = new Outcomes(
      "a template or a setting needs a value of the entry point that the root keeps in a Secret: " +
        `run "${command}" in an up-to-date clone, or move that value to Git`,
      computed,
    );
    this.options = { namespace: root.namespace, cluster: target, observe: true };
    this.external = objects.map((object) => this.#reveal({ object: object as JsonObject, location: "" }));
    this.naming = {
      claim: (identity, _cluster, ...parts) => this.createName(createName(parts, identity)),
      placeSource: (kind, spec, name) =>
        kind === "GitRepository" && this.isFollowedSource(spec)
          ? { name: root.repository, exists: true }
          : { name: this.createName(name) },
    };
  }

  /** Returns a name that depends only on its parts and on the root. */
  createName(...parts: (string | undefined)[]): string {
    return joinName(parts.filter((part) => part !== undefined), this.root.name);
  }

  /** Whether a URL and a branch, `refs/heads/BRANCH` or `HEAD` name the files that are being converted. */
  isFollowed(url: string, revision: string): boolean {
    return this.checkout.remotes.includes(normalizeGitUrl(url)) &&
      this.root.settings.revisions.includes(revision.replace(/^refs\/heads\//, ""));
  }

  override async convert(...[from, convert, cluster]: Parameters<Collector["convert"]>): Promise<boolean> {
    await this.clock.awaitTimeSlice?.();
    return await super.convert(from, (conversion) => {
      this.refusals.check(from);
      return convert(conversion);
    }, cluster);
  }

  /** Records what an object has built. An outline must not contain Secret data. */
  remember({ object }: InputObject, outline: Outline): void {
    this.#outlines.set(getObjectKey(object), outline);
  }

  /** Returns the outline of an object's last successful build. */
  recall({ object }: InputObject): Outline | undefined {
    return (this.#earlierOutlines ??= this.#decodeOutlines()).get(getObjectKey(object));
  }

  /**
   * Whether the object's list of children comes from an earlier commit. If the object cannot be built at this commit,
   * the list from its last successful build is reused.
   */
  isRecalled(key: string): boolean {
    return this.#outlines.has(key) && this.#outlines.get(key) === this.#earlierOutlines?.get(key);
  }

  encodeOutlines(): string | undefined {
    const text = gzipSync(stringifyJson([...this.#outlines])).toString("base64");
    return text.length <= MAX_OUTLINES_LENGTH ? text : undefined;
  }

  #decodeOutlines(): Map<string, Outline> {
    const { outlines } = this.root.previous;
    const entries = outlines ? parseJson(gunzipSync(Buffer.from(outlines, "base64")).toString()) : [];
    return new Map(
      (entries as unknown as [string, Outline][])
        .map(([key, outline]) => [key, { ...outline, objects: outline.objects.map((one) => this.#reveal(one)) }]),
    );
  }

  #reveal(input: InputObject): InputObject {
    const { settings: { tool }, check: { revealed = {} } = {} } = this.root;
    if (Object.keys(revealed).length === 0 || !hasEntryValue(input.object)) return input;
    return { ...input, object: restoreTexts({ tool, objects: [input.object] }, revealed)[0]! };
  }

  protected findError({ kind, spec }: OutputObject): Promise<string | undefined> {
    const issue = SCHEMAS[kind]?.safeParse(spec).error?.issues[0];
    return Promise.resolve(issue && `${kind} spec.${issue.path.join(".")}: ${issue.message}`);
  }

  /** A source that verifies or withholds commits, or lists pull requests, needs its own GitRepository. */
  isFollowedSource({ url, ref, verify, suspend, pullRequests }: { url: string } & Record<string, unknown>): boolean {
    const revision = ref ? getField(ref, "branch") ?? getField(ref, "name") : "HEAD";
    return typeof revision === "string" && !verify && !suspend && !pullRequests && this.isFollowed(url, revision);
  }
}
