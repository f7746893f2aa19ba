/** Finds the remotes and chart dependencies that Convoy fetches only if a source with their URL exists. @module */
import ipaddr from "ipaddr.js";
import { posix } from "node:path";
import {
  findRemotes,
  getRemoteSettings,
  type MissingDependency,
  readMissingDependencies,
  type RemoteSettings,
  RenderError,
} from "../../shared/render/pipeline/mod.ts";
import { type Checkout, normalizeGitUrl } from "../../shared/convert/checkout.ts";
import type { OutputObject } from "../../shared/convert/conversion.ts";
import { removeCredentials } from "../../shared/convert/credentials.ts";
import { Fields } from "../../shared/convert/fields.ts";
import type { ReleaseFolders } from "./release_folders.ts";

/** The import uses no network, so it recognizes a private host only by its name. */
const PRIVATE_HOST = /^[^.]*$|\.(localhost|local|internal|svc|lan|home|corp|home\.arpa)$/;

export class RemoteChecker {
  readonly #sources: { kind: string; name: string; url: string }[];
  readonly #remotes = new Map<string, MissingDependency[]>();

  constructor(private readonly folders: ReleaseFolders, outputs: readonly OutputObject[]) {
    this.#sources = outputs.filter(({ kind }) => kind === "GitRepository" || kind === "HelmRegistry").map((source) => ({
      kind: source.kind,
      name: source.metadata.name,
      url: normalizeGitUrl(new Fields(source).requireString("spec.url")),
    }));
  }

  /** Returns a note for each source that a Release or ReleaseSet needs and that the output lacks. */
  async listNotes(object: OutputObject): Promise<string[]> {
    const notes = new Set<string>();
    for (const { checkout, folder, settings: all } of this.folders.list(object)) {
      const settings = getRemoteSettings(all);
      const key = JSON.stringify([checkout.root, folder, settings]);
      if (!this.#remotes.has(key)) this.#remotes.set(key, await listRemotes(checkout, folder, settings));
      for (const remote of this.#remotes.get(key)!) {
        if (isPublic(remote.repository) || this.#hasSource(remote)) continue;
        notes.add(
          `create a ${remote.type ? "GitRepository" : "HelmRegistry"} with the URL ` +
            `${removeCredentials(remote.repository)} and any credentials that it needs. ` +
            "The Release's source references this URL, which is not on a public HTTPS server, " +
            "so the Release fails with HostNotAllowed until then",
        );
      }
    }

    return [...notes];
  }

  #hasSource({ type, repository }: MissingDependency): boolean {
    const wanted = normalizeGitUrl(repository);
    const isFile = type === "File" || type === "Resource";
    return this.#sources.some(({ kind, url }) =>
      (isFile || kind === (type ? "GitRepository" : "HelmRegistry")) &&
      (url === wanted || ((isFile || repository.startsWith("oci:")) && wanted.startsWith(`${url}/`)))
    );
  }
}

async function listRemotes(checkout: Checkout, folder: string, settings: RemoteSettings): Promise<MissingDependency[]> {
  try {
    const isChart = checkout.file(posix.join(folder, "Chart.yaml")) &&
      ["Auto", "Helm"].includes(settings.type ?? "Auto");
    const dependencies = isChart ? await readMissingDependencies(checkout, folder, "") : [];
    return [...dependencies, ...await findRemotes(checkout, folder, settings, "")];
  } catch (error) {
    // The Release reports an invalid source.
    if (error instanceof RenderError) return [];
    throw error;
  }
}

/** An alias such as `@charts` has no URL to check. */
function isPublic(repository: string): boolean {
  if (/^(@|alias:)/.test(repository)) return true;
  const url = /^(https|oci):/i.test(repository) && URL.parse(repository.replace(/^oci/, "https"));
  if (!url) return false;
  const host = url.hostname.replace(/^\[|\]$/g, "");
  return ipaddr.isValid(host) ? ipaddr.process(host).range() === "unicast" : !PRIVATE_HOST.test(host);
}
