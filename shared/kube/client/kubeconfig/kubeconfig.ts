/** Parses and validates kubeconfigs. Error messages never quote credentials from the file. @module */
import { isAbsolute, join, resolve } from "node:path";
import { unescape } from "node:querystring";
import { asStrings, getItems } from "../../../base/json_fields/mod.ts";
import { isObject, type JsonObject, type JsonValue } from "../../../base/json/mod.ts";
import { parseProxyUrl, ProxyError } from "../../../base/net/mod.ts";
import type { ExecSpec } from "./exec_plugin.ts";
import { KubeconfigError, parseKubeconfigDocument } from "./kubeconfig_document.ts";
import type { OidcSpec } from "./oidc_provider.ts";
import { decodePem, type PemSource } from "./pem.ts";

export interface KubeconfigOptions {
  /** The origin of the kubeconfig in messages, such as `Secret fleet/prod, key "kubeconfig"` or a file path. */
  label: string;
  /** Context to use. @default `current-context` */
  context?: string;
  /** Allows exec plugins, which let the kubeconfig run any program on this machine. @default false */
  allowExec?: boolean;
  /** Lets exec plugins prompt the user on this process's terminal. @default false */
  hasTerminal?: boolean;
  /**
   * Allows references to local files. Do not enable this for untrusted kubeconfigs, which could send Convoy's own
   * token file to a server of their choice.
   * @default false
   */
  allowFiles?: boolean;
  /** The directory that relative paths are resolved against. @default the working directory */
  baseDir?: string;
  /** Returns the file that defines a user, in which refreshed tokens are saved. @default they stay in memory */
  findUserFile?(name: string): string | undefined;
}

/** The connection settings and credentials of one kubeconfig context. */
export interface KubeconfigContext {
  /** The server's URL, without a username or password. */
  server: string;
  namespace?: string;
  /** The cluster's settings for an exec plugin, from its extension `client.authentication.k8s.io/exec`. */
  execConfig?: JsonValue;
  tls: { ca?: PemSource; insecure?: boolean; serverName?: string; proxy?: URL };
  user: {
    token?: string;
    tokenFile?: string;
    /** The user name and password for HTTP basic authentication, joined by a colon. */
    basicAuth?: string;
    oidc?: OidcSpec;
    cert?: PemSource;
    key?: PemSource;
    exec?: ExecSpec;
    impersonate?: ImpersonationConfig;
  };
}

export interface ImpersonationConfig {
  user: string;
  uid?: string;
  groups: string[];
  extra?: Record<string, string[]>;
}

/** Reads one context of a kubeconfig. @throws KubeconfigError */
export function parseKubeconfig(text: string, options: KubeconfigOptions): KubeconfigContext {
  const reader: KubeconfigReader = new KubeconfigReader(options);
  const root = reader.parse(text);
  const contextName = options.context ?? asString(root["current-context"]);
  if (!contextName) reader.fail("it has no current-context", 'set "current-context" to one of its contexts');
  const context = reader.findEntry(root, "contexts", "context", contextName);
  const clusterName = asString(context.cluster);
  if (!clusterName) reader.fail(`context "${contextName}" does not specify a cluster`);
  const cluster = reader.findEntry(root, "clusters", "cluster", clusterName);
  const userName = asString(context.user);
  const user = userName ? reader.findEntry(root, "users", "user", userName) : {};
  const namespace = typeof context.namespace === "number" ? String(context.namespace) : asString(context.namespace);
  const { urlLogin, ...connection } = reader.readCluster(cluster, clusterName);
  return {
    ...connection,
    user: isPlainAddress(cluster) ? {} : reader.readUser(user, userName ?? "", urlLogin),
    ...(namespace ? { namespace } : {}),
  };
}

class KubeconfigReader {
  readonly #options: KubeconfigOptions;
  constructor(options: KubeconfigOptions) {
    this.#options = options;
  }

  fail(cause: string, hint?: string): never {
    throw new KubeconfigError(
      `Cannot use the kubeconfig in ${this.#options.label}: ${cause}${hint ? `; ${hint}` : ""}`,
    );
  }

  parse(text: string): JsonObject {
    if (text.trim() === "") this.fail("it is empty");
    const root = parseKubeconfigDocument(text, this.#options);
    if (!isObject(root)) {
      const hint = /^[A-Za-z0-9+/=\s]{40,}$/.test(text)
        ? "it appears to be base64-encoded twice, so use stringData or encode it once"
        : "provide a complete kubeconfig";
      this.fail("it is not a kubeconfig", hint);
    }
    if (root.kind && root.kind !== "Config") this.fail('its kind is not "Config"');
    if (!Array.isArray(root.clusters)) this.fail('it has no "clusters" list', "provide a complete kubeconfig");
    return root;
  }

  findEntry(root: JsonObject, list: string, field: string, name: string): JsonObject {
    const item = getItems(root, list).find((entry) => entry.name === name);
    const value = item?.[field];
    if (isObject(value)) return value;
    if (item !== undefined && field === "user" && (value === null || value === undefined)) return {};
    this.fail(`it has no ${field} named "${name}"`);
  }

  readCluster(
    cluster: JsonObject,
    name: string,
  ): Pick<KubeconfigContext, "server" | "tls" | "execConfig"> & { urlLogin: string | undefined } {
    const entryName = `cluster "${name}"`;
    const server = isPlainAddress(cluster) ? `http://${cluster.server}` : asString(cluster.server);
    if (!server) this.fail(`${entryName} has no server`);
    if (!URL.canParse(server) || !/^https?:$/.test(new URL(server).protocol)) {
      this.fail(`the server of ${entryName} is not an http or https address`, "write it as https://HOST:PORT");
    }
    const url = new URL(server);
    const urlLogin = url.username || url.password ? unescape(`${url.username}:${url.password}`) : undefined;
    const proxy = this.#readProxy(asString(cluster["proxy-url"]), entryName);
    const insecure = this.#readBoolean(cluster, "insecure-skip-tls-verify", entryName);
    const ca = this.#readPem(cluster, "certificate-authority", entryName, "CERTIFICATE");
    if (insecure && ca) {
      this.fail(`${entryName} has both insecure-skip-tls-verify and a certificate-authority`, "remove one of them");
    }
    const serverName = asString(cluster["tls-server-name"]);
    const execConfig = (Array.isArray(cluster.extensions) ? cluster.extensions : []).filter(isObject)
      .find(({ name }) => name === "client.authentication.k8s.io/exec")?.extension;
    return {
      server: urlLogin ? Object.assign(url, { username: "", password: "" }).href : server,
      urlLogin,
      ...(execConfig === undefined ? {} : { execConfig }),
      tls: {
        ...(ca ? { ca } : {}),
        ...(insecure ? { insecure } : {}),
        ...(serverName ? { serverName } : {}),
        ...(proxy ? { proxy } : {}),
      },
    };
  }

  #readProxy(text: string | undefined, entryName: string): URL | undefined {
    try {
      return text === undefined ? undefined : parseProxyUrl(text, `the proxy-url of ${entryName}`);
    } catch (error) {
      if (!(error instanceof ProxyError)) throw error;
      this.fail(error.message);
    }
  }

  #readBoolean(from: JsonObject, field: string, entryName: string): boolean {
    const value = from[field] ?? false;
    // Templates often quote their values, and the string "false" has only one meaning.
    if (typeof value === "boolean" || value === "false" || value === "") return value === true;
    this.fail(`${field} of ${entryName} is not a boolean`, "write true or false without quotes");
  }

  /** A value of another type must not count as unset, because requests would then have another identity. */
  #readString(from: JsonObject, field: string, entryName: string): string | undefined {
    if (typeof (from[field] ?? "") !== "string") {
      this.fail(`${field} of ${entryName} is not a string`, "put it in quotes");
    }
    return asString(from[field]);
  }

  readUser(user: JsonObject, name: string, urlLogin: string | undefined): KubeconfigContext["user"] {
    const entryName = `user "${name}"`;
    const token = this.#readString(user, "token", entryName)?.trim();
    if (token && /[^\x21-\x7e]/.test(token)) {
      this.fail(`the token of ${entryName} contains whitespace or unprintable characters`);
    }
    const tokenFile = this.#readFilePath(user, "tokenFile", entryName);
    const username = this.#readString(user, "username", entryName);
    const basicAuth = urlLogin ?? (username && `${username}:${this.#readString(user, "password", entryName) ?? ""}`);
    if (basicAuth && (token || tokenFile)) {
      const conflict = urlLogin
        ? "a token, and the server URL has a username or password"
        : "both a token and a username";
      this.fail(`${entryName} has ${conflict}`, "remove one of them");
    }
    if (user.exec && user["auth-provider"]) {
      this.fail(`${entryName} has both exec and auth-provider`, "remove one of them");
    }
    const cert = this.#readPem(user, "client-certificate", entryName, "CERTIFICATE");
    const key = this.#readPem(user, "client-key", entryName, "PRIVATE KEY");
    if (cert && !key) this.fail(`${entryName} has a client certificate without its key`, "add client-key-data");
    const impersonate = this.#readImpersonation(user, entryName);
    // As in client-go, static credentials take precedence over a plugin, and a token over an auth-provider.
    const hasHeader = token || tokenFile || basicAuth;
    const exec = user.exec && !hasHeader && !cert ? this.#readExec(user.exec, entryName) : undefined;
    const oidc = user["auth-provider"] && !hasHeader ? this.#readAuthProvider(user["auth-provider"], name) : undefined;
    if (key && !(cert || hasHeader || exec || oidc)) {
      this.fail(`${entryName} has a client key without its certificate`, "add client-certificate-data");
    }
    return {
      ...(token ? { token } : {}),
      ...(tokenFile ? { tokenFile } : {}),
      ...(basicAuth ? { basicAuth } : {}),
      ...(cert && key ? { cert, key } : {}),
      ...(exec ? { exec } : {}),
      ...(oidc ? { oidc } : {}),
      ...(impersonate ? { impersonate } : {}),
    };
  }

  #readAuthProvider(provider: JsonValue, userName: string): OidcSpec {
    const entryName = `the auth-provider of user "${userName}"`;
    if (!isObject(provider) || provider.name !== "oidc") {
      this.fail(
        `${entryName} is not oidc, and Kubernetes has removed the other auth providers`,
        "use an exec plugin, such as gke-gcloud-auth-plugin or kubelogin",
      );
    }
    const config = isObject(provider.config) ? provider.config : {};
    const read = (field: string) => this.#readString(config, field, entryName);
    const required = (field: string) =>
      read(field) ?? this.fail(`${entryName} has no ${field}`, "add it to its config");
    const issuerUrl = required("idp-issuer-url");
    if (!/^https?:$/.test(URL.parse(issuerUrl)?.protocol ?? "")) {
      this.fail(`the idp-issuer-url of ${entryName} is not an http or https address`);
    }
    return {
      userName,
      file: this.#options.findUserFile?.(userName),
      issuerUrl,
      clientId: required("client-id"),
      clientSecret: read("client-secret"),
      ca: this.#readPem(config, "idp-certificate-authority", entryName, "CERTIFICATE"),
      tokens: { "id-token": read("id-token")?.trim(), "refresh-token": read("refresh-token") },
    };
  }

  #readImpersonation(user: JsonObject, entryName: string): ImpersonationConfig | undefined {
    const as = this.#readString(user, "as", entryName);
    const uid = this.#readString(user, "as-uid", entryName);
    const groups = asStrings(user["as-groups"]);
    const extraEntries = isObject(user["as-user-extra"]) ? Object.entries(user["as-user-extra"]) : [];
    const extra = Object.fromEntries(extraEntries.map(([key, values]) => [key, asStrings(values)]));
    if (as) return { user: as, ...(uid ? { uid } : {}), groups, ...(extraEntries.length > 0 ? { extra } : {}) };
    // Without "as", requests would run with the permissions of the credentials, which may be broader.
    if (uid || groups.length > 0 || extraEntries.length > 0) {
      this.fail(`${entryName} has as-uid, as-groups or as-user-extra without "as"`, 'set "as", or remove them');
    }
    return undefined;
  }

  #readExec(exec: unknown, entryName: string): ExecSpec {
    if (!isObject(exec)) this.fail(`the exec field of ${entryName} is not an object`);
    const command = asString(exec.command);
    if (!this.#options.allowExec) {
      this.fail(
        `${entryName} uses an exec plugin, which is not allowed by default`,
        "allow it with --credential-plugins, or use a token or a client certificate",
      );
    }
    if (!command) this.fail(`the exec plugin of ${entryName} has no command`);
    const apiVersion = asString(exec.apiVersion) ?? "";
    if (!/^client\.authentication\.k8s\.io\/v1(beta1)?$/.test(apiVersion)) {
      this.fail(`the exec plugin of ${entryName} must use apiVersion client.authentication.k8s.io/v1 or v1beta1`);
    }
    if (exec.interactiveMode === "Always" && !this.#options.hasTerminal) {
      this.fail(`the exec plugin of ${entryName} requires a terminal, but none is available`);
    }
    const env: Record<string, string> = {};
    for (const entry of Array.isArray(exec.env) ? exec.env : []) {
      if (isObject(entry) && typeof entry.name === "string") env[entry.name] = String(entry.value ?? "");
    }
    const hint = asString(exec.installHint);
    return {
      apiVersion,
      // As in client-go, a bare name is looked up in PATH and a relative path starts at the kubeconfig's directory.
      command: command.includes("/") ? resolve(this.#options.baseDir ?? ".", command) : command,
      args: Array.isArray(exec.args) ? exec.args.map(String) : [],
      env,
      provideClusterInfo: this.#readBoolean(exec, "provideClusterInfo", entryName),
      ...(this.#options.hasTerminal && exec.interactiveMode !== "Never" ? { interactive: true } : {}),
      ...(hint ? { installHint: hint } : {}),
    };
  }

  #readPem(from: JsonObject, field: string, entryName: string, kind: string): PemSource | undefined {
    const data = asString(from[`${field}-data`]);
    if (data) {
      const pem = decodeBase64(data);
      if (pem === undefined) this.fail(`${field}-data of ${entryName} is not base64`);
      if (!pem.includes("-----BEGIN ") || !pem.includes(`${kind}-----`)) {
        this.fail(`${field}-data of ${entryName} is not a PEM ${kind.toLowerCase()}`);
      }
      return { pem };
    }
    const file = this.#readFilePath(from, field, entryName);
    return file ? { file } : undefined;
  }

  #readFilePath(from: JsonObject, field: string, entryName: string): string | undefined {
    const file = asString(from[field]);
    if (!file) return undefined;
    if (!this.#options.allowFiles) {
      this.fail(
        `${entryName} references a local file (${field}), which is not allowed`,
        "embed the file's contents, for example with kubectl config view --flatten --minify",
      );
    }
    return isAbsolute(file) ? file : join(this.#options.baseDir ?? ".", file);
  }
}

function asString(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}

/** kubectl reaches a `HOST:PORT` without a scheme, such as that of `kubectl proxy`, without TLS and credentials. */
function isPlainAddress(cluster: JsonObject): boolean {
  const expectsTls = cluster["certificate-authority"] || cluster["certificate-authority-data"] ||
    cluster["insecure-skip-tls-verify"];
  return !expectsTls && /^([\w.-]+|\[[\da-f:]+\]):\d+\/?$/i.test(asString(cluster.server) ?? "");
}

function decodeBase64(data: string): string | undefined {
  try {
    return decodePem(Uint8Array.fromBase64(data.replace(/\s+/g, "")));
  } catch {
    return undefined;
  }
}
