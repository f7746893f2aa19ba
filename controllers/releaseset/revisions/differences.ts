/**
 * Compares the inputs that two revisions give a cluster: the settings of its Releases, and the lines of their files in Git.
 * Unlike Renders, those have no random values, and need no cluster.
 * @module
 */
import { listSourceUses, type Release, type ReleaseSet, sourceObjectKey } from "../../../shared/api/mod.ts";
import type { ReleaseContent } from "../../../shared/api/releaseset/mod.ts";
import { unlessRejected } from "../../../shared/base/errors/mod.ts";
import { canonicalJson, isObject } from "../../../shared/base/json/mod.ts";
import { mapLimit } from "../../../shared/base/runtime/mod.ts";
import { tryDecodeText } from "../../../shared/base/text/mod.ts";
import { sha256 } from "../../../shared/hub/mod.ts";
import { type Differences, REMOVED_MARK } from "../../../shared/releaseset/steps/mod.ts";
import { ArtifactError } from "../../../shared/render/artifact/mod.ts";
import {
  listArtifact,
  type ManifestFile,
  recordSourceReads,
  recordValuesReads,
  selectFileSettings,
} from "../../../shared/render/pipeline/mod.ts";
import type { SetDeps } from "../deps.ts";
import type { ObservedCluster } from "../observe/cluster_state.ts";

type Spec = ReleaseContent["spec"];
type Side = Pick<ObservedCluster, "members">;
type Files = Map<string, ManifestFile>;

/** A larger file is compared as a whole. */
const MAX_TEXT_BYTES = 2 ** 18;

/** Serves the planner, which cannot wait: it asks with `list`, and asks again after `loadRequested`. */
export class InputDifferences {
  /** Whether the last reconcile failed to compare two revisions, for example because an artifact was unreadable. */
  hasUnknown = false;
  #earlier = new Map<string, Differences>();
  #used = new Map<string, Differences>();
  readonly #requested = new Map<string, [Side, Side]>();

  constructor(private readonly deps: SetDeps, private readonly metadata: ReleaseSet["metadata"]) {}

  list(base: Side, other: Side): Differences {
    const key = [base, other].map(({ members }) => members.map(({ item, digest }) => `${item} ${digest}`)).join("\n");
    const found = this.#used.get(key) ?? this.#earlier.get(key);
    if (found) this.#used.set(key, found);
    else this.#requested.set(key, [base, other]);
    return found ?? "Loading";
  }

  /** Returns whether anything was requested. */
  async loadRequested(): Promise<boolean> {
    const requested = [...this.#requested];
    this.#requested.clear();
    // Most clusters read the same files.
    const shared = new Map<string, Promise<string[] | undefined>>();
    for (const [key, sides] of requested) this.#used.set(key, await this.#compare(sides, shared));
    return requested.length > 0;
  }

  /** Ends a reconcile. What could not be compared is tried again in the next one. */
  deleteUnused(): void {
    this.#earlier = new Map(this.#used.entries().filter(([, found]) => found !== "Unknown"));
    this.hasUnknown = this.#earlier.size < this.#used.size;
    this.#used = new Map();
  }

  async #compare(sides: [Side, Side], shared: Map<string, Promise<string[] | undefined>>): Promise<Differences> {
    const differences = new Set<string>();
    const byItem = sides.map(({ members }) => new Map(members.map((member) => [member.item, member])));
    for (const item of new Set(byItem.flatMap((members) => [...members.keys()]))) {
      const members = byItem.map((side) => side.get(item));
      if (members.some((member) => member && !member.content)) return "Unknown";
      if (members[0]?.digest === members[1]?.digest) continue;
      const specs = members.map((member) => member?.content?.spec);
      const key = canonicalJson(
        specs.map((spec) =>
          spec ? [spec.source, spec.render.helm?.valuesRepository ?? "", selectFileSettings(spec.render)] : null
        ),
      );
      const lines = await shared.getOrInsertComputed(
        key,
        () => unlessRejected(ArtifactError, this.#compareFiles(specs)),
      );
      if (!lines) return "Unknown";
      const [before, after] = specs.map((spec) => new Set(spec && listSettings(spec, "")));
      for (const entry of [...lines, ...listChanged(before!, after!, (setting) => setting)]) {
        differences.add(item ? `${item} ${entry}` : entry);
      }
    }
    return differences;
  }

  async #compareFiles(specs: readonly (Spec | undefined)[]): Promise<string[] | undefined> {
    const [before, after] = await mapLimit(specs, (spec) => this.#listFiles(spec));
    if (!before || !after) return undefined;
    const differences: string[] = [];
    for (const path of new Set([...before.keys(), ...after.keys()])) {
      const files = [before.get(path), after.get(path)];
      if (files[0]?.digest !== undefined && files[0].digest === files[1]?.digest) continue;
      const [old, current] = await mapLimit(files, readLines);
      for (const entry of listChanged(old!, current!, (line) => sha256(`${path}\n${line}`).slice(0, 12))) {
        differences.push(entry);
      }
    }
    return differences;
  }

  /** Returns undefined if a snapshot is not fetched. */
  async #listFiles(spec: Spec | undefined): Promise<Files | undefined> {
    const { deps: { artifacts, repositories }, metadata } = this;
    const files: Files = new Map();
    for (const [index, use] of (spec ? listSourceUses({ metadata, spec } as Release) : []).entries()) {
      const { source: { git }, render } = use.spec;
      if (!git) continue;
      const artifact = repositories.get(sourceObjectKey(use))?.status?.artifact;
      if (!artifact) return undefined;
      const { paths } = index === 0
        ? await recordSourceReads(artifacts, artifact, git.path, render, metadata.namespace)
        : await recordValuesReads(artifacts, artifact, render.helm, metadata.namespace);
      const all = await listArtifact(artifacts, artifact);
      for (const file of paths.flatMap((path) => all.file(path) ?? all.listFiles(path))) {
        files.set(`${index} ${file.path}`, file);
      }
    }
    return files;
  }
}

function listChanged(before: Set<string>, after: Set<string>, identify: (text: string) => string): string[] {
  return [...before.symmetricDifference(after)].map((text) =>
    identify(text) + (before.has(text) && /[:=]\s*\S/.test(text) ? REMOVED_MARK : "")
  );
}

/** These name snapshots, whose files are compared instead. */
const SNAPSHOT_FIELDS = [".source.git.repository", ".render.helm.valuesRepository"];

/** Lists each field, and each field with its value, so that editing a field that was just added does not undo its addition. */
function listSettings(value: unknown, path: string): string[] {
  if (value === undefined || SNAPSHOT_FIELDS.includes(path)) return [];
  if (!isObject(value)) return [path, `${path}=${canonicalJson(value)}`];
  return Object.entries(value).flatMap(([key, inner]) => listSettings(inner, `${path}.${key}`));
}

/** Lists each line, and for the same reason its first word. Repeated entries are numbered. */
async function readLines(file: ManifestFile | undefined): Promise<Set<string>> {
  if (!file) return new Set();
  const data = await file.read();
  const text = data.length <= MAX_TEXT_BYTES ? tryDecodeText(data) : undefined;
  const lines = text?.split(/[\n,]/).flatMap((line) => [line, /^\s*[^\s:=]*/.exec(line)![0]]) ??
    [file.digest ?? sha256(data.toBase64())];
  const counts = new Map<string, number>();
  return new Set([
    "exists",
    ...lines.map((line) => `${counts.set(line, (counts.get(line) ?? 0) + 1).get(line)} ${line}`),
  ]);
}
