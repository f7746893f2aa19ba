/** Compares the remotes of a checkout with the URL of a GitRepository. @module */
import { pathToFileURL } from "node:url";
import { resolve } from "../../shared/base/paths/mod.ts";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";
import type { Checkout } from "./checkout.ts";
import { resolveSshAlias } from "./ssh_alias.ts";

export interface Remote {
  name: string;
  /** It can contain credentials. */
  url: string;
}

/** Lists each remote with its configured URL, and with those that `url.*.insteadOf` and an SSH alias make of it. */
export async function listRemotes(checkout: Checkout): Promise<Remote[]> {
  const configured = String(await checkout.run(["config", "--list"])).matchAll(/^remote\.(\S+?)\.url=(.+)$/gm);
  const rewritten = (await checkout.read("remote", "-v")).matchAll(/^(\S+)\t(.+) \(fetch\)/gm);
  const remotes: Remote[] = [...configured].map(([, name, url]) => ({ name: name!, url: url! }));
  for (const [, name, given] of rewritten) {
    for (const url of await listRemoteUrls(checkout, given!)) remotes.push({ name: name!, url });
  }
  return remotes;
}

/** Returns a remote's URL, followed by the real one if it has an SSH alias. Use them only for comparisons. */
export async function listRemoteUrls(checkout: Checkout, url: string): Promise<string[]> {
  return [...new Set([url, await resolveSshAlias(checkout, url).catch(() => url)])];
}

/** Ignores the protocol, the user and the port. `remote` can also be a path. */
export function isSameRepository({ root }: Checkout, remote: string, url: string): boolean {
  const normalize = (text: string): string | undefined => normalizeGitUrl(text.replace(/\/\.git\/?$/, ""));
  const address = normalize(url);
  return address !== undefined &&
    address === (normalize(remote) ?? normalize(pathToFileURL(resolve(root, remote)).href));
}
