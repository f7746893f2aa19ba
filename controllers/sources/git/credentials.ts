/**
 * Passes credentials to git through private files, so they never appear in arguments, the environment or messages.
 * @module
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Secret } from "../../../shared/api/mod.ts";
import type { Environment } from "../../../shared/base/net/mod.ts";
import type { Address } from "./address.ts";
import { formatAuthorization, readLogin, readTls, SecretValues, SourceFailure } from "../common/mod.ts";
import { type GitOptions, runSshKeygen } from "./process.ts";
import { fileRemote, sshRemote } from "./transport.ts";
import { isGitError } from "./failure.ts";

const PRIVATE_FILE = { mode: 0o600, flag: "wx" };

/** Writes a file that only the current user can read and returns its path. */
async function writePrivate(folder: string, name: string, content: string): Promise<string> {
  const path = join(folder, name);
  await writeFile(path, content, PRIVATE_FILE);
  return path;
}

const BASE_CONFIG = `[core]
	hooksPath = /dev/null
	fsmonitor = false
	fsync = none
	bigFileThreshold = 16m
[gc]
	auto = 0
[maintenance]
	auto = false
[fetch]
	recurseSubmodules = false
	unpackLimit = 1
	writeCommitGraph = false
[pack]
	threads = 1
[transfer]
	bundleURI = false
[http]
	lowSpeedLimit = 1000
	lowSpeedTime = 30
[protocol]
	version = 2
	allow = never
`;

/**
 * Writes the complete git configuration to `git.config`, and the credentials to `git.cwd`. HTTP(S) uses the Secret
 * keys `username`, `password`, `bearerToken`, `ca.crt` (or `caFile`), `tls.crt` and `tls.key`. SSH uses `identity`,
 * `password` (its passphrase) and `known_hosts`.
 * @throws SourceFailure (SecretMissing, SecretInvalid)
 */
export async function writeConfig(
  git: GitOptions,
  address: Address,
  secret: Secret | undefined,
  forbidsRedirects = false,
): Promise<void> {
  const values = new SecretValues(secret);
  let config = `${BASE_CONFIG}[credential]\n\thelper =\n`;
  let url = address.url;
  if (address.protocol === "file") {
    url = fileRemote(address);
    config += "[safe]\n\tdirectory = *\n";
  } else if (address.protocol === "ssh") url = sshRemote(address, await sshOptions(git, values));
  else config += await httpConfig(git.cwd, address, values, forbidsRedirects);
  config += `[remote "origin"]\n\turl = ${quote(url)}\n`;
  await writeFile(git.config, config, PRIVATE_FILE);
}

/**
 * Matches the user's environment variables that are passed on to git: all except `LC_ALL` and most `GIT_` variables.
 * Only the `GIT_` variables for configuration and access match. Others, such as the `GIT_DIR` of a Git hook, could
 * select another repository.
 */
const USER_VARIABLE = /^(?!GIT_|LC_ALL$)|^GIT_(CONFIG_|SSH|SSL_|ASKPASS$|PROXY_|HTTP_|EXEC_PATH$)/;

/** Makes git use the user's own configuration, credential helpers and SSH agent. It never prompts. */
export async function writeUserConfig(
  git: GitOptions,
  address: Address,
  env: Environment,
  forbidsRedirects: boolean,
): Promise<void> {
  const url = address.username ? Object.assign(new URL(address.url), { username: address.username }).href : address.url;
  const redirects = forbidsRedirects ? "[http]\n\tfollowRedirects = false\n" : "";
  await writeFile(git.config, `${BASE_CONFIG}${redirects}[remote "origin"]\n\turl = ${quote(url)}\n`, PRIVATE_FILE);
  const count = Number(env.GIT_CONFIG_COUNT) || 0;
  // It is safe to allow `file`. The address was validated, so only the user's own url.*.insteadOf setting can turn it
  // into a local path.
  git.protocols = "https:http:ssh:file";
  git.env = {
    ...Object.fromEntries(
      ["GIT_CONFIG_NOSYSTEM", "GIT_CONFIG_SYSTEM", "GIT_CONFIG_GLOBAL", "GNUPGHOME"].map((name) => [name, undefined]),
    ),
    ...Object.fromEntries(Object.entries(env).filter(([name]) => USER_VARIABLE.test(name))),
    GIT_CONFIG_COUNT: String(count + 1),
    [`GIT_CONFIG_KEY_${count}`]: "include.path",
    [`GIT_CONFIG_VALUE_${count}`]: git.config,
  };
}

async function httpConfig(
  folder: string,
  address: Address,
  values: SecretValues,
  forbidsRedirects: boolean,
): Promise<string> {
  let config = "";
  const header = buildAuthorization(values, address);
  const certificate = await clientCertificate(folder, address, values);
  // Disable redirects when credentials are set, because git would send them to the redirect target.
  config += `[http]\n\tfollowRedirects = ${
    header || certificate || forbidsRedirects ? "false" : "initial"
  }\n${certificate}`;
  if (header) {
    config += `[http ${quote(`${address.protocol}://${address.host}/`)}]\n\textraHeader = ${
      quote(`Authorization: ${header}`)
    }\n`;
  }
  return config;
}

/** Returns the git configuration for a client certificate, scoped to the repository's host. */
async function clientCertificate(folder: string, address: Address, values: SecretValues): Promise<string> {
  const { client } = readTls(values);
  if (!client) return "";
  const { cert, key } = client;
  return `[http ${quote(`${address.protocol}://${address.host}/`)}]\n` +
    `\tsslCert = ${quote(await writePrivate(folder, "tls.crt", cert))}\n` +
    `\tsslKey = ${quote(await writePrivate(folder, "tls.key", key))}\n`;
}

function buildAuthorization(values: SecretValues, address: Address): string | undefined {
  const login = readLogin(values, address.username ?? "git");
  const { ca, client } = readTls(values);
  if (values.name === undefined || login || ca || client) return formatAuthorization(login);
  throw new SourceFailure(
    "SecretMissing",
    `Cannot use Secret ${values.name}: it has no credentials; add the keys username and password, or bearerToken, tls.crt or ca.crt`,
  );
}

async function sshOptions(git: GitOptions, values: SecretValues): Promise<string[]> {
  if (values.name === undefined) {
    throw new SourceFailure(
      "SecretMissing",
      "Cannot use SSH without credentials: set spec.secretRef to a Secret with the keys identity and known_hosts",
    );
  }
  const identity = values.get("identity");
  const knownHosts = values.get("known_hosts");
  if (!identity) throw values.missing("identity");
  if (!knownHosts?.trim()) throw values.missing("known_hosts");
  if (!identity.includes("-----BEGIN ")) throw values.invalid("identity", "no private key in PEM form");
  const key = await writePrivate(git.cwd, "identity", identity.endsWith("\n") ? identity : `${identity}\n`);
  await decryptIdentity(key, values, git);
  const hosts = await writePrivate(git.cwd, "known_hosts", knownHosts.endsWith("\n") ? knownHosts : `${knownHosts}\n`);
  // ssh splits unquoted values at spaces and expands "%" in paths.
  const quotePath = (path: string): string => quote(path.replaceAll("%", "%%"));
  return [
    `IdentityFile=${quotePath(key)}`,
    "BatchMode=yes",
    "IdentitiesOnly=yes",
    "IdentityAgent=none",
    "StrictHostKeyChecking=yes",
    `UserKnownHostsFile=${quotePath(hosts)}`,
    "GlobalKnownHostsFile=/dev/null",
    "UpdateHostKeys=no",
    "PasswordAuthentication=no",
    "KbdInteractiveAuthentication=no",
    "ForwardAgent=no",
    "ClearAllForwardings=yes",
    "PermitLocalCommand=no",
    "ConnectTimeout=20",
    "ServerAliveInterval=15",
    "ServerAliveCountMax=3",
  ];
}

/** Removes the passphrase from the private copy of the key, because ssh could obtain it only from a helper program. */
async function decryptIdentity(path: string, values: SecretValues, git: GitOptions): Promise<void> {
  const passphrase = values.get("password");
  if (!passphrase) return;
  const { stderr } = await runSshKeygen(["-p", "-N", "", "-f", path], git, `${passphrase}\n`);
  // Any other problem with the key is reported when ssh fails to authenticate.
  if (isGitError(stderr, "WrongPassphrase")) throw values.invalid("password", 'the wrong passphrase for "identity"');
}

/** Quotes a value for the configuration of git or ssh. */
function quote(text: string): string {
  return `"${text.replaceAll("\\", "\\\\").replaceAll('"', '\\"')}"`;
}
