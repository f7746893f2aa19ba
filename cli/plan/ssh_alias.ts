/** Finds the real host of an SSH remote in the user's SSH configuration. @module */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { isIP } from "node:net";
import process from "node:process";
import type { Environment } from "../../shared/base/net/mod.ts";
import type { Checkout } from "./checkout.ts";

const PUBLIC_HOST = /^((alt)?ssh\.)?(github\.com|gitlab\.com|bitbucket\.org|codeberg\.org|gitea\.com)$/;
/** `ssh -G` does not connect, but it runs the commands of `Match exec`. */
const TIMEOUT_MS = 30_000;

/**
 * Replaces an SSH alias in a URL with its host, port and user. Returns any other URL unchanged.
 * @throws Error if ssh cannot tell whether the host is an alias
 */
export async function resolveSshAlias(checkout: Checkout, remote: string): Promise<string> {
  const [, authority, scpPath] = /^([^/:]+):(?!\/\/)(.*)$/.exec(remote) ?? [];
  const url = URL.parse(authority ? `ssh://${authority}/${scpPath!.replace(/^\//, "")}` : remote);
  // With a "@" in the path, the host can be a part of a login.
  if (!url?.protocol.includes("ssh") || url.pathname.includes("@") || url.hostname.startsWith("[")) return remote;
  const name = url.hostname.toLowerCase();
  const isPublic = PUBLIC_HOST.test(name);
  const settings = await readSshSettings(checkout, url).catch(({ message }: Error) => {
    if (isPublic) return undefined;
    throw new Error(
      `Cannot determine whether "${name}" is an SSH alias: ${message}. ` +
        "Correct the SSH configuration, or pass --write --git with the repository's HTTPS URL",
    );
  });
  if (!settings) return remote;
  const host = settings.get("hostname")!;
  // An SSH endpoint of the same service, a tunnel and a fixed address do not serve the API under their own names.
  const isEndpoint = name.includes(".") && host.replace(/^(alt)?ssh\./, "") === name;
  if (host === name || isEndpoint || (isPublic && (host === "localhost" || isIP(host)))) return remote;
  const destination = `${settings.get("user")}@${isIP(host) === 6 ? `[${host}]` : host}`;
  const port = settings.get("port") === "22" ? "" : `:${settings.get("port")}`;
  return authority && !port && isIP(host) !== 6
    ? `${destination}:${scpPath}`
    : `ssh://${destination}${port}${url.pathname}`;
}

/** Runs the ssh command that git would use. Returns undefined if the user has neither ssh nor its configuration. */
async function readSshSettings(checkout: Checkout, url: URL): Promise<Map<string, string> | undefined> {
  const env: Environment = { ...process.env, ...checkout.env };
  const command = env["GIT_SSH_COMMAND"] || await checkout.read("config", "core.sshCommand").catch(() => "");
  // Git has a shell on every system.
  const [program, ...args]: string[] = command
    ? ["git", "-c", `alias.convoy-ssh=!${command}`, "convoy-ssh"]
    : [env["GIT_SSH"] || "ssh"];
  const login = url.username && `${decodeURIComponent(url.username)}@`;
  args.push("-G", "-T", ...url.port ? ["-p", url.port] : [], "--", login + url.hostname);
  const options = { cwd: checkout.root, env, signal: checkout.signal, timeout: TIMEOUT_MS };
  return await new Promise((done, fail) => {
    execFile(program!, args, options, (error, stdout, stderr) => {
      const settings = new Map(
        stdout.matchAll(/^(hostname|port|user) (.+)$/gm).map(([, key, value]) => [key!, value!]),
      );
      if (!error && settings.size === 3) done(settings);
      else if (error?.code !== "ENOENT") fail(new Error(`ssh -G failed: ${stderr.trim() || "it printed no host"}`));
      else if (program === "ssh" && !existsSync(`${env["HOME"] ?? env["USERPROFILE"]}/.ssh/config`)) done(undefined);
      else fail(new Error(`${program} is not installed`));
    }).stdin?.on("error", () => {}).end();
  });
}
