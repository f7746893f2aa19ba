/** The state of one conversion of a following root. @module */
import { Buffer } from "node:buffer";
import { gunzipSync, gzipSync } from "node:zlib";
import type * as z from "zod";
import {
  type ConvertSettings,
  gitRepositorySpec,
  helmRegistrySpec,
  ociRegistrySpec,
  releaseSetSpec,
  releaseSpec,
} from "../../api/mod.ts";
import { parseJson, stringifyJson } from "../../base/json/mod.ts";
import { getField, objectItems } from "../../base/json_fields/mod.ts";
import type { Clock } from "../../base/runtime/mod.ts";
import { sha256 } from "../../hub/mod.ts";
import { cleanPath } from "../../render/pipeline/mod.ts";
import { type BuiltFolder, type Checkout, normalizeGitUrl } from "../checkout.ts";
import { Collector, type OutputOptions } from "../collector.ts";
import type { Naming, OutputObject } from "../conversion.ts";
import { createName } from "../names.ts";
import { getObjectKey, type InputObject } from "../objects.ts";
import { Outcomes } from "./outcomes.ts";
import { joinName } from "./release_names.ts";

/** The root and its last conversion. */
export interface Root {
  namespace: string;
  name: string;
  /** The name of its GitRepository. */
  repository: string;
  settings: ConvertSettings;
  previous: { objects: readonly OutputObject[]; outlines?: string | undefined };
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
  readonly report = new Outcomes();
  /** The objects that come from outside the repository. */
  readonly external: readonly InputObject[];
  protected readonly naming: Naming;
  readonly #outlines = new Map<string, Outline>();
  #earlierOutlines: Map<string, Outline> | undefined;

  constructor(readonly root: Root, readonly checkout: Checkout, readonly clock: Clock) {
    super();
    const { cluster, objects } = root.settings;
    this.input = { checkouts: [checkout], isLive: false };
    const target = cluster.namespace ? `${cluster.namespace}/${cluster.name}` : cluster.name;
    this.options = { namespace: root.namespace, cluster: target, observe: true };
    this.external = objects.map((object) => ({ object, location: "" }) as InputObject);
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

  override async convert(...input: Parameters<Collector["convert"]>): Promise<boolean> {
    await this.clock.awaitTimeSlice?.();
    return await super.convert(...input);
  }

  /** Records what an object has built. An outline must not contain Secret data. */
  remember({ object }: InputObject, outline: Outline): void {
    this.#outlines.set(getObjectKey(object), outline);
  }

  /** Returns the outline of an object's last successful build. */
  recall({ object }: InputObject): Outline | undefined {
    const { outlines } = this.root.previous;
    this.#earlierOutlines ??= new Map(
      outlines ? parseJson(gunzipSync(Buffer.from(outlines, "base64")).toString()) as never : [],
    );
    return this.#earlierOutlines.get(getObjectKey(object));
  }

  /** Returns a digest of an object, of its folders, and of the files that its last successful build has read. */
  digestInputs(from: InputObject): string {
    const { spec = null } = from.object;
    const sources = objectItems([getField(spec, "source") ?? null, getField(spec, "sources") ?? null].flat())
      .filter(({ repoURL, targetRevision }) => this.isFollowed(String(repoURL), String(targetRevision || "HEAD")));
    // A Kustomization may name the root of any repository.
    const folders = [...sources.map(({ path }) => path), cleanPath(String(getField(spec, "path") ?? "")) || undefined];
    const paths = this.recall(from)?.paths ?? folders.filter((path) => typeof path === "string");
    const files = paths.flatMap((path) => this.checkout.listFiles(path)).map(({ path, digest }) => [path, digest]);
    return sha256(stringifyJson([spec, files])).slice(0, 16);
  }

  encodeOutlines(): string | undefined {
    const text = gzipSync(stringifyJson([...this.#outlines])).toString("base64");
    return text.length <= MAX_OUTLINES_LENGTH ? text : undefined;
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
