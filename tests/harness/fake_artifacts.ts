/** Artifacts for tests that take the place of the source controllers. @module */
import { createHash } from "node:crypto";
import { ArtifactError, type ArtifactFile, type ArtifactStore } from "../../shared/render/artifact/mod.ts";

/** An in-memory artifact store that maps each digest to file contents by path. */
export class FakeArtifacts implements ArtifactStore {
  readonly trees = new Map<string, Record<string, string>>();

  add(files: Record<string, string>): string {
    const digest = `sha256:${createHash("sha256").update(JSON.stringify(files)).digest("hex")}`;
    this.trees.set(digest, files);
    return digest;
  }
  has(digest: string): Promise<boolean> {
    return Promise.resolve(this.trees.has(digest));
  }
  put(): Promise<string> {
    return Promise.reject(new Error("FakeArtifacts does not implement put"));
  }
  putEntries(): Promise<string> {
    return Promise.reject(new Error("FakeArtifacts does not implement putEntries"));
  }
  putArchive(): Promise<string> {
    return Promise.reject(new Error("FakeArtifacts does not implement putArchive"));
  }
  files(ref: { digest: string }, path: string): Promise<ArtifactFile[]> {
    const tree = this.trees.get(ref.digest);
    if (!tree) return Promise.reject(new ArtifactError("NotFound", `No artifact ${ref.digest}`));
    const matching = Object.entries(tree).filter(([file]) => path === "." || file.startsWith(`${path}/`));
    if (matching.length === 0) return Promise.reject(new ArtifactError("NotFound", `No folder ${path}`));
    const encoder = new TextEncoder();
    return Promise.resolve(
      matching.map(([file, text]) => ({ path: file, read: () => Promise.resolve(encoder.encode(text)) })),
    );
  }
  pathDigest(ref: { digest: string }): Promise<string> {
    return Promise.resolve(ref.digest);
  }
  changedPaths(before: { digest: string }, after: { digest: string }): Promise<string[] | undefined> {
    const old = this.trees.get(before.digest);
    const tree = this.trees.get(after.digest);
    return Promise.resolve(old && tree && Object.keys({ ...old, ...tree }).filter((path) => old[path] !== tree[path]));
  }
  prune(): Promise<void> {
    return Promise.resolve();
  }
}
