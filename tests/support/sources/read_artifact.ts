/** Reads stored artifacts in tests. @module */
import type { ArtifactStore } from "../../../shared/render/artifact/mod.ts";

/** Returns the text of each file. It never downloads the artifact. */
export async function readArtifact(
  artifacts: ArtifactStore,
  { digest = "" }: { digest?: string | undefined },
): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const file of await artifacts.files({ digest, revision: "", lastUpdateTime: "" }, ".")) {
    files[file.path] = new TextDecoder().decode(await file.read());
  }
  return files;
}
