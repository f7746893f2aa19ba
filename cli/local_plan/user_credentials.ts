/** Reads the user's Helm and Docker credentials. Errors name the files, but never quote their content. @module */
import { Buffer } from "node:buffer";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { SecretValues, SourceFailure } from "../../controllers/sources/common/mod.ts";
import { type Credentials, readCredentials, runCredentialHelper } from "../../controllers/sources/registry/mod.ts";
import { isObject, type JsonObject } from "../../shared/base/json/mod.ts";
import { getField, objectItems } from "../../shared/base/json_fields/mod.ts";
import type { Environment } from "../../shared/base/net/mod.ts";
import { ProgramError } from "../../shared/base/programs/mod.ts";
import { silentLogger } from "../../shared/base/runtime/mod.ts";
import { tryParseDocuments } from "../../shared/base/yaml/mod.ts";

/**
 * Looks up the user's logins for registries. A missing or broken configuration file means no login instead of an error,
 * because most charts need none.
 */
export class UserCredentials {
  readonly #repositoriesFile: string | undefined;
  readonly #registryFiles: string[];
  readonly #helperLogins = new Map<string, Promise<Credentials | undefined>>();
  #repositories: JsonObject[] | undefined;

  constructor(env: Environment) {
    const below = (folder: string | undefined, path: string): string | undefined => folder && join(folder, path);
    const config = env.XDG_CONFIG_HOME ||
      below(env.HOME, process.platform === "darwin" ? "Library/Preferences" : ".config");
    const helm = env.HELM_CONFIG_HOME || below(config, "helm");
    this.#repositoriesFile = env.HELM_REPOSITORY_CONFIG || below(helm, "repositories.yaml");
    this.#registryFiles = [
      env.HELM_REGISTRY_CONFIG || below(helm, "registry/config.json"),
      below(env.DOCKER_CONFIG || below(env.HOME, ".docker"), "config.json"),
    ].flatMap((file) => file || []);
  }

  /** Replaces `@NAME` with the URL that `helm repo add` has stored, if there is one. */
  readonly resolveAlias = (repository: string): string => {
    const alias = /^(?:@|alias:)(.+)/.exec(repository)?.[1];
    const url = alias && this.#listRepositories().find(({ name }) => name === alias)?.url;
    return typeof url === "string" ? url.replace(/(?<=:\/\/)[^/]*@/, "") : repository;
  };

  /**
   * Returns the credentials of the entry in Helm's repositories.yaml that has this URL, or else of another entry on the
   * same server.
   * @throws SourceFailure if a certificate or key file of the entry cannot be read
   */
  forRepository(url: URL): Credentials {
    const toPath = ({ pathname }: URL): string => pathname.replace(/\/$/, "");
    const entries = this.#listRepositories().flatMap((entry) => {
      const own = URL.parse(String(entry.url));
      return own?.origin === url.origin ? { entry, own } : [];
    });
    const found = entries.find(({ own }) => toPath(own) === toPath(url)) ?? entries[0];
    if (!found) return {};
    const { entry, own } = found;
    const [ca, cert, key] = ["caFile", "certFile", "keyFile"].map((field) => this.#readPem(entry, field));
    const username = String(entry.username || decodeURIComponent(own.username));
    const password = String(entry.password || decodeURIComponent(own.password));
    return { ...password && { username, password }, ...ca && { ca }, ...cert && key && { client: { cert, key } } };
  }

  /**
   * Returns the credentials for an OCI registry: Helm's login, or else Docker's.
   * @param url the registry's origin, followed by the repository's path
   */
  async forRegistry(url: URL, signal: AbortSignal): Promise<Credentials> {
    const { username: _username, password: _password, ...tls } = this.forRepository(url);
    let missingLogin: string | undefined;
    for (const file of this.#registryFiles) {
      const { helper, ...stored } = findDockerLogin(readDocument(file), url) ?? {};
      if (!helper && Object.keys(stored).length > 0) return { ...tls, ...stored };
      if (!helper) continue;
      const command = `docker-credential-${helper}`;
      try {
        const login = await this.#helperLogins.getOrInsertComputed(
          `${command} ${url.host}`,
          () => runCredentialHelper({ command, args: ["get"], env: {} }, url.host, { signal, logger: silentLogger }),
        );
        if (login) return { ...tls, ...login };
      } catch (error) {
        if (!(error instanceof ProgramError)) throw error;
        missingLogin = `${command}, which ${file} names, failed: ${error.message}`;
      }
    }
    return { ...tls, ...missingLogin && { missingLogin } };
  }

  #listRepositories(): JsonObject[] {
    return this.#repositories ??= objectItems(getField(readDocument(this.#repositoriesFile), "repositories"));
  }

  #readPem(entry: JsonObject, field: string): string | undefined {
    const path = entry[field];
    if (!path) return undefined;
    try {
      return readFileSync(String(path), "utf8");
    } catch {
      const subject = `the ${field} of repository "${entry.name}" in ${this.#repositoriesFile}`;
      throw new SourceFailure("SecretMissing", `Cannot read ${path}, ${subject}; correct it with "helm repo add"`);
    }
  }
}

function readDocument(file: string | undefined): JsonObject {
  try {
    const text = file ? readFileSync(file, "utf8") : "{}";
    const document = text.trimStart().startsWith("{") ? JSON.parse(text) : tryParseDocuments(text)?.[0];
    return isObject(document) ? document : {};
  } catch {
    return {};
  }
}

/** Finds a registry's login in a Docker config file. As in Docker, a `credHelpers` entry overrides a stored login. */
function findDockerLogin({ credHelpers, auths, credsStore }: JsonObject, url: URL): Credentials | undefined {
  for (const config of [{ credHelpers }, { auths, credsStore }]) {
    const data = { ".dockerconfigjson": Buffer.from(JSON.stringify(config)).toString("base64") };
    const values = new SecretValues({ apiVersion: "v1", kind: "Secret", metadata: { name: "" }, data });
    try {
      return readCredentials(values, { host: url.host, path: url.pathname.slice(1) });
    } catch (error) {
      if (!(error instanceof SourceFailure)) throw error;
    }
  }
}
