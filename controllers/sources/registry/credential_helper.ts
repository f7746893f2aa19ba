/** Gets registry credentials from Docker credential helpers. @module */
import { PluginAllowlist, type Program, ProgramError, runProgram } from "../../../shared/base/programs/mod.ts";
import { type Logger, silentLogger } from "../../../shared/base/runtime/mod.ts";
import { type SecretValues, SourceFailure } from "../common/mod.ts";
import type { RegistryAddress } from "./address.ts";
import { type Credentials, readCredentials } from "./credentials.ts";

export interface HelperDeps {
  /** Credentials to use instead of those in the Secret that `spec.secretRef` names. */
  credentials?: Credentials | undefined;
  /** The helpers that may run. @default none */
  credentialPlugins?: PluginAllowlist | undefined;
  /** Receives the redacted output of a failed helper. */
  logger?: Logger;
}

/** What every helper prints if it has no credentials for a registry. Docker then pulls anonymously. */
const NOT_FOUND = "credentials not found in native keychain";

/**
 * Reads the credentials for an OCI registry from a Secret in `namespace`, and runs the helper that it names. The result
 * is not cached, because the protocol reports no expiry.
 * @throws SourceFailure, or the abort reason.
 */
export async function getRegistryCredentials(
  { credentials: given, credentialPlugins = new PluginAllowlist(), logger = silentLogger }: HelperDeps,
  values: SecretValues,
  namespace: string,
  { host, origin, prefix }: RegistryAddress,
  signal: AbortSignal,
): Promise<Credentials> {
  const { helper, ...credentials } = given ?? readCredentials(values, { host, path: prefix });
  if (helper === undefined) return credentials;
  const command = `docker-credential-${helper}`;
  let hasStarted = false;
  try {
    const server = new URL(`${new URL(origin).protocol}//${host}`);
    const login = await runCredentialHelper(
      credentialPlugins.authorize({ command, args: ["get"], env: {}, namespace, server }),
      host,
      {
        logsOutput: true,
        namespace,
        onStart: () => hasStarted = true,
        logger: logger.with({ source: `Secret ${values.name}` }),
        signal,
      },
    );
    return { ...credentials, ...login ?? { missingLogin: describeMissingLogin(command, toServerName(host)) } };
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
    const subject = `credentials for ${host} from ${command}, as Secret ${values.name} specifies`;
    const hint = hasStarted ? "; see the log of Convoy's controller manager for the helper's error output" : "";
    throw new SourceFailure("AuthFailed", `Cannot get ${subject}: ${error.message}${hint}`);
  }
}

/**
 * Runs a Docker credential helper, and returns its credentials for the host, or undefined if it has none.
 * @throws ProgramError, or the abort reason
 */
export async function runCredentialHelper(
  program: Program,
  host: string,
  options: Parameters<typeof runProgram>[1],
): Promise<Credentials | undefined> {
  return readOutput(await runProgram(program, { ...options, input: toServerName(host), acceptedOutput: NOT_FOUND }));
}

function toServerName(host: string): string {
  return /^((index|registry-1)\.)?docker\.io$/.test(host) ? "https://index.docker.io/v1/" : host;
}

function describeMissingLogin(command: string, input: string): string {
  // The ECR helper prints "not found" for every failure, and writes the cause to a file.
  const where = command === "docker-credential-ecr-login" ? ", and read ~/.ecr/log/ecr-login.log" : "";
  return `${command} has no credentials for this registry; to see why, run \`${command} get\` with the input ` +
    `${input} and the cloud identity of Convoy's pod${where}`;
}

/** Returns undefined if the helper has no login. */
function readOutput(output: string): Credentials | undefined {
  if (output.trim() === NOT_FOUND) return undefined;
  let username: unknown;
  let secret: unknown;
  try {
    ({ Username: username, Secret: secret } = JSON.parse(output));
  } catch {
    throw new ProgramError("the plugin did not print JSON");
  }
  if (typeof username !== "string" || typeof secret !== "string") {
    throw new ProgramError("the plugin did not print a Username and a Secret");
  }
  if (secret === "") return undefined;
  return username === "<token>" ? { identityToken: secret } : { username, password: secret };
}
