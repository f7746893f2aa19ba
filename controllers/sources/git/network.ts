/** Gives git the trust roots and proxy of Convoy's other clients, and the machine's own Git settings for both. @module */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bypassesProxy, type Environment, proxyFromEnvironment, systemRoots } from "../../../shared/base/net/mod.ts";
import { readTls, type SecretValues } from "../common/mod.ts";
import { type GitOptions, runGit } from "./process.ts";

const PROXY_VARIABLES = ["http_proxy", "https_proxy", "all_proxy"].flatMap((name) => [name, name.toUpperCase()]);
const CONFIG_VARIABLES = ["HOME", "XDG_CONFIG_HOME", "GIT_CONFIG_GLOBAL", "GIT_CONFIG_SYSTEM", "GIT_CONFIG_NOSYSTEM"];

/**
 * Returns the variables with which git reaches an HTTP(S) remote, and writes its CA bundle to `git.cwd`. Settings that
 * would give every source the machine's identity, or disable verification, are not inherited.
 * @param secret Its `ca.crt` is trusted in addition to the machine's roots.
 * @throws SourceFailure (SecretInvalid)
 */
export async function networkEnvironment(
  git: GitOptions,
  url: URL,
  secret: SecretValues,
  env: Environment,
): Promise<Environment> {
  const { ca } = readTls(secret);
  const config = await readHttpConfig(git, url, env);
  const path = (variable: string, key: string) => env[variable] || config.get(key)?.replace(/^~\//, `${env.HOME}/`);
  const roots = systemRoots(env, {
    files: [path("GIT_SSL_CAINFO", "sslcainfo"), path("GIT_PROXY_SSL_CAINFO", "proxysslcainfo")],
    directories: [path("GIT_SSL_CAPATH", "sslcapath")],
  });
  const bundle = join(git.cwd, "ca-bundle.crt");
  await writeFile(bundle, roots + (ca ?? ""));

  const proxy = config.get("proxy");
  // curl's rules for no_proxy have no ports, no wildcards and no exception for loopback.
  const noProxy = [env.no_proxy || env.NO_PROXY, bypassesProxy(url, env) && url.hostname.replace(/^\[|\]$/g, "")];
  return {
    ...(proxy === undefined
      ? { ...pick(env, PROXY_VARIABLES), http_proxy: env.http_proxy || env.HTTP_PROXY }
      : { http_proxy: proxy, https_proxy: proxy }),
    no_proxy: noProxy[0] === "*" ? "*" : noProxy.filter(Boolean).join(),
    GIT_HTTP_PROXY_AUTHMETHOD: env.GIT_HTTP_PROXY_AUTHMETHOD || config.get("proxyauthmethod"),
    GIT_SSL_CAINFO: bundle,
    GIT_PROXY_SSL_CAINFO: bundle,
  };
}

/** Returns the `http.*` settings for a URL from the system and user configuration, by lowercase name. */
async function readHttpConfig(git: GitOptions, url: URL, env: Environment): Promise<Map<string, string>> {
  const args = ["config", "--null", "--get-urlmatch", "http", url.href];
  const { stdout } = await runGit(args, { ...git, env: pick(env, CONFIG_VARIABLES) });
  const entries = stdout.toString("utf8").matchAll(/(?:^|\0)http\.(\w+)\n([^\0]*)/g);
  return new Map(entries.map(([, name, value]) => [name!, value!]));
}

function pick(env: Environment, names: readonly string[]): Environment {
  return Object.fromEntries(names.map((name) => [name, env[name]]));
}

/** Returns the proxy that git selects from the result of {@link networkEnvironment}, unless it has none or is invalid. */
export function findGitProxy(url: string, env: Environment = {}): URL | undefined {
  // Git prefers the lowercase variables.
  const preferred = {
    ...env,
    HTTP_PROXY: env.http_proxy,
    HTTPS_PROXY: env.https_proxy || env.HTTPS_PROXY,
    ALL_PROXY: env.all_proxy || env.ALL_PROXY,
  };
  try {
    return proxyFromEnvironment(new URL(url), preferred, { allProxy: true });
  } catch {
    return undefined;
  }
}
