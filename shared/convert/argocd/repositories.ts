/** Applies Argo CD's repository Secrets to the sources that they match. It never reads a credential's value. @module */
import type { Conversion, SourceKind, Spec } from "../conversion.ts";
import { removeCredentials } from "../credentials.ts";
import type { Fields } from "../fields.ts";
import { findSecretKey, ignoreSecretType, readEntry } from "./secret_data.ts";

/** Convoy's key for each of Argo CD's. */
export const CREDENTIAL_KEYS = Object.entries({
  username: "username",
  password: "password",
  bearerToken: "bearerToken",
  sshPrivateKey: "identity",
  tlsClientCertData: "tls.crt",
  tlsClientCertKey: "tls.key",
  githubAppID: "githubAppID",
  githubAppInstallationID: "githubAppInstallationID",
  githubAppPrivateKey: "githubAppPrivateKey",
  githubAppEnterpriseBaseUrl: "githubAppBaseURL",
});

interface Repository {
  namespace: string;
  name: string;
  url: string;
  /** Whether it is a credential template, which matches every URL that starts with its own. */
  isPrefix: boolean;
  project: string | undefined;
  keys: [string, string][];
  isPlainHttp: boolean;
}

export class Repositories {
  readonly #all: Repository[] = [];

  /** Records a Secret of the type `repository`, or `repo-creds` if `isPrefix` is true. */
  read(secret: Fields, isPrefix: boolean): void {
    ignoreSecretType(secret);
    secret.ignore("metadata");
    const url = readEntry(secret, "url") ?? findSecretKey(secret, "url").fail("", "is missing or encrypted");
    for (const key of ["name", "type", "enableOCI"]) findSecretKey(secret, key).ignore("");
    const dropIfTrue = (key: string, reason: string): void => {
      if (readEntry(secret, key) === "true") findSecretKey(secret, key).drop("", reason);
    };
    dropIfTrue("insecure", "Convoy always verifies the server: add ca.crt or known_hosts to the source's Secret");
    dropIfTrue("enableLfs", "Convoy does not fetch Git LFS content");
    const project = readEntry(secret, "project");
    if (project) {
      findSecretKey(secret, "project").drop("", "RESTRICTION LOST: every Release of the namespace can use it");
    }
    this.#all.push({
      namespace: secret.string("metadata.namespace") ?? "argocd",
      name: secret.requireString("metadata.name"),
      url: normalize(url),
      isPrefix,
      project,
      keys: CREDENTIAL_KEYS.filter(([key]) => findSecretKey(secret, key).value()),
      isPlainHttp: readEntry(secret, "insecureOCIForceHttp") === "true",
    });
  }

  /** Returns the fields that the Secrets add to a source, and reports how to create its Secret. */
  configure(conversion: Conversion, kind: SourceKind, url: string, project: string): Spec {
    const wanted = normalize(url);
    const isSsh = /^ssh:|^[^/]*@[^/]*:/.test(url);
    const matches = this.#all.filter((r) =>
      (!r.project || r.project === project) &&
      (r.url === wanted || (r.isPrefix && wanted.startsWith(r.url)))
    ).sort((a, b) => +a.isPrefix - +b.isPrefix || +!a.project - +!b.project || b.url.length - a.url.length);
    const login = matches.find(({ keys }) => keys.length > 0);
    if (!login && isSsh) {
      const reason = `found no Secret for ${removeCredentials(url)}: create one, and set the source's spec.secretRef`;
      conversion.fields.report("credentials", reason);
    }
    return {
      secretRef: login && { name: requireSecret(conversion, login) },
      insecure: (kind !== "GitRepository" && matches.some((r) => r.isPlainHttp)) || undefined,
    };
  }
}

function requireSecret(conversion: Conversion, { namespace, name, keys }: Repository): string {
  const copy = conversion.needSecret({
    namespace,
    name,
    keys: Object.fromEntries(keys.map(([from, to]) => [to, from])),
  });
  const data = keys.map(([from, to]) => `"${to}": .data.${from}`);
  let options = "";
  if (keys.some(([key]) => key === "sshPrivateKey")) {
    data.push("known_hosts: ($hosts | @base64)");
    options = `--arg hosts "$(kubectl get configmap -n ${namespace} argocd-ssh-known-hosts-cm ` +
      `-o jsonpath='{.data.ssh_known_hosts}')" `;
  }
  // Argo CD uses other keys than Convoy.
  const instructions = conversion.secrets.get(copy)!.replace("jq '", () => `jq ${options}'`);
  conversion.secrets.set(copy, instructions.replace(" data, ", () => ` data: {${data.join(", ")}}, `));
  return copy;
}

function normalize(url: string): string {
  return removeCredentials(url).toLowerCase().replace(/^([^/]*@[^/:]*):/, "$1/").replace(/^(ssh|oci):\/\//, "")
    .replace(/(\.git)?\/*$/, "");
}
