/** Compares the remotes of a checkout with the URL of a GitRepository. @module */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { normalizeGitUrl } from "../../shared/base/net/mod.ts";
import type { Checkout } from "./checkout.ts";

export interface Remote {
  name: string;
  /** It can contain credentials. */
  url: string;
}

/** Lists each remote with its configured URL, and with the one that `url.*.insteadOf` makes of it. */
export async function listRemotes(checkout: Checkout): Promise<Remote[]> {
  const configured = String(await checkout.run(["config", "--list"])).matchAll(/^remote\.(\S+?)\.url=(.+)$/gm);
  const rewritten = (await checkout.read("remote", "-v")).matchAll(/^(\S+)\t(.+) \(fetch\)/gm);
  return [...configured, ...rewritten].map(([, name, url]) => ({ name: name!, url: url! }));
}

/** Ignores the protocol, the user and the port. `remote` can also be a path. */
export function isSameRepository({ root }: Checkout, remote: string, url: string): boolean {
  const normalize = (text: string): string | undefined => normalizeGitUrl(text.replace(/\/\.git\/?$/, ""));
  const address = normalize(url);
  return address !== undefined &&
    address === (normalize(remote) ?? normalize(pathToFileURL(resolve(root, remote)).href));
}
