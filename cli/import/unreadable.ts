/** Decides whether a file that cannot be parsed matters to an import. @module */
import { basename, join, relative } from "../../shared/base/paths/mod.ts";
import { readFileStart, tryDecodeText } from "../../shared/base/text/mod.ts";
import { type ManifestFile, prepareRender, RenderError, type SourceFiles } from "../../shared/render/pipeline/mod.ts";
import type { Checkout } from "../../shared/convert/checkout.ts";
import type { ReleaseFolder } from "./release_folders.ts";

export interface UnreadableFile {
  /** The absolute path. */
  file: string;
  message: string;
}

/** The API groups of Argo CD and Flux, as the value of a field. */
const TOOL_OBJECT = /apiVersion"?\s*:\s*["']?[\w.]*(argoproj\.io|fluxcd\.io|fluxcd\.controlplane\.io)\//;
const NOT_DEPLOYED = /(^|\/)(\.[^/]+|tests?|testdata|[^/]*fixtures|docs?|examples?)\//;

/** Returns the files that break a Release's render, and those with objects of Argo CD or Flux, which users apply by hand too. */
export async function findDeployed(
  files: readonly UnreadableFile[],
  checkouts: readonly Checkout[],
  folders: readonly ReleaseFolder[],
): Promise<Set<UnreadableFile>> {
  const deployed = new Set(files.filter(({ file }) => declaresToolObject(file, checkouts)));
  const distinct = new Map(folders.map((one) => [JSON.stringify([one.checkout.root, one.folder, one.settings]), one]));
  for (const folder of distinct.values()) {
    const inputs = await listInputs(folder);
    const read = files.filter((item) => inputs.has(item.file) && !deployed.has(item));
    // A chart or a generator can read a file as text.
    const error = read.length > 0 ? await findError(folder.checkout.build(folder.folder, folder.settings)) : undefined;
    for (const item of read) if (error?.includes(basename(item.file))) deployed.add(item);
  }
  return deployed;
}

function declaresToolObject(file: string, checkouts: readonly Checkout[]): boolean {
  const root = checkouts.find(({ root }) => file.startsWith(join(root, "/")))?.root ?? "/";
  try {
    return !NOT_DEPLOYED.test(relative(root, file)) && TOOL_OBJECT.test(tryDecodeText(readFileStart(file)) ?? "");
  } catch {
    return true;
  }
}

/** Returns the absolute paths of the files that a render reads, without running an engine. */
async function listInputs(
  { checkout, folder, settings: { decryption: _, ...settings } }: ReleaseFolder,
): Promise<Set<string>> {
  const inputs = new Set<string>();
  const record = (file: ManifestFile): ManifestFile => ({
    ...file,
    read: () => (inputs.add(join(checkout.root, file.path)), file.read()),
  });
  const files: SourceFiles = {
    file(path) {
      const file = checkout.file(path);
      return file && record(file);
    },
    isFolder: (path) => checkout.isFolder(path),
    listFiles: (path) => checkout.listFiles(path).map(record),
  };
  await findError(prepareRender(files, folder, settings, { releaseName: "release" }));
  return inputs;
}

async function findError(render: Promise<unknown>): Promise<string | undefined> {
  try {
    await render;
    return undefined;
  } catch (error) {
    if (error instanceof RenderError) return error.message;
    throw error;
  }
}
