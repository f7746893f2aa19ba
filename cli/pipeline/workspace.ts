/** Reads the checkout that `convoy bootstrap` and `convoy create releaseset` write into. @module */
import { existsSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { isAbsolute, join, relative, resolve } from "../../shared/base/paths/mod.ts";
import { GIT_URL_CREDENTIALS } from "../../shared/api/mod.ts";
import type { ConnectOptions } from "../common/connect.ts";
import { UsageError } from "../common/output.ts";
import { Checkout } from "../plan/checkout.ts";
import { DEFAULT_DATA_DIR, restoreLink } from "../common/data_directory.ts";

/** @param alternative ends the error with a way to do without a checkout */
export async function openCheckout(alternative: string): Promise<Checkout> {
  const { signal } = new AbortController();
  const root = await new Checkout(".", signal).read("rev-parse", "--show-toplevel").catch(({ message }: Error) => {
    throw new UsageError(
      `Cannot find a Git checkout: ${message}. Run this command in a clone of your repository, or ${alternative}`,
    );
  });
  return new Checkout(root, signal);
}

/** Lets a command in a subfolder select the same hub as at the top of the checkout. */
export function selectHub({ root }: Checkout, options: ConnectOptions): ConnectOptions {
  const local = join(DEFAULT_DATA_DIR, "kubeconfig");
  for (const folder of [".", root]) restoreLink(join(folder, DEFAULT_DATA_DIR), { onlyInUse: true });
  if (options.kubeconfig || Deno.env.get("CONVOY_KUBECONFIG") || existsSync(local)) return options;
  return existsSync(join(root, local)) ? { ...options, kubeconfig: join(root, local) } : options;
}

/** Returns the URL of the remote that the current branch tracks, or else of `origin`. It can contain credentials. */
export async function readRemoteUrl(checkout: Checkout): Promise<string> {
  const names = await checkout.list(["remote"]);
  const branch = await checkout.read("branch", "--show-current");
  const tracked = await checkout.read("config", `branch.${branch}.remote`).catch(() => "");
  const name = names.length === 1 ? names[0] : [tracked, "origin"].find((name) => names.includes(name));
  if (!name) {
    throw new UsageError('Cannot find the remote "origin": run "git remote add origin URL", or pass --write --git URL');
  }
  const url = await checkout.read("remote", "get-url", name);
  return /^[^/]+:/.test(url) && !isAbsolute(url) ? url : pathToFileURL(resolve(checkout.root, url)).href;
}

/** Returns the URL without a login. An SSH URL becomes the HTTPS URL of its host, which takes a token. */
export function toTokenUrl(remote: string): string {
  const url = URL.parse(remote.includes("://") ? remote : `ssh://${remote.replace(/:\/?/, "/")}`);
  // With a "/" or "#" in the password, a part of the login would be read as the address.
  if (!url || (url.host && `${url.pathname}${url.search}${url.hash}`.includes("@"))) {
    throw new UsageError("Cannot read the URL of the remote: pass --write --git URL, without credentials");
  }
  if (["https:", "http:", "file:"].includes(url.protocol)) return `${url.protocol}//${url.host}${url.pathname}`;
  const host = url.hostname.replace(/^(alt)?ssh\.(?=(github\.com|gitlab\.com|bitbucket\.org)$)/, "");
  return `https://${host}${url.pathname}`;
}

/** Returns the user name of an HTTP(S) URL, unless the URL has a password or a token. */
export function readUsername(remote: string): string | undefined {
  if (!/^https?:/.test(remote) || new RegExp(GIT_URL_CREDENTIALS).test(remote)) return undefined;
  return decodeURIComponent(URL.parse(remote)?.username ?? "") || undefined;
}

/**
 * Converts a flag to a path from the top of the checkout. It is relative to the working directory if it starts with
 * `./` or `../`, or if it exists there.
 */
export function resolveCheckoutPath({ root }: Checkout, flag: string, path: string): string {
  if (path === "") throw new UsageError(`Cannot use an empty ${flag}: pass a value, or omit the flag`);
  const isLocal = isAbsolute(path) || /^\.\.?(\/|$)/.test(path) || existsSync(path);
  const absolute = isLocal ? resolve(path) : resolve(root, path);
  if (isInside(root, absolute)) return relative(root, absolute) || ".";
  throw new UsageError(`Cannot use ${flag} "${path}": Convoy reads it from Git, so it must be in the checkout ${root}`);
}

export function isInside(folder: string, path: string): boolean {
  return relative(folder, path).split("/")[0] !== "..";
}

/** @throws Error if `git add` would skip one of the paths */
export async function requireNotIgnored(checkout: Checkout, paths: string[]): Promise<void> {
  // Git exits with 1 if it ignores none.
  const [ignored] = await checkout.list(["check-ignore", "-z", "--stdin"], paths.join("\0")).catch(() => []);
  if (ignored) throw new Error(`Cannot use ${ignored}: Git ignores it. Change .gitignore, or choose another path`);
}
