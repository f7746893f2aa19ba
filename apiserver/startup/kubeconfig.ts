/** Generates kubeconfigs for Convoy's API server. @module */
import type { KeyPair } from "../serving/mod.ts";
import { toYaml } from "../../shared/base/yaml/mod.ts";

type ClientCredential = { token: string } | { tokenFile: string } | KeyPair;

interface KubeconfigOptions {
  server: string;
  caPem: string;
  user: string;
  credential: ClientCredential;
}

/** Returns a kubeconfig as YAML with its certificates embedded. Treat the result as a credential. */
export function formatKubeconfig(options: KubeconfigOptions): string {
  const { credential } = options;
  const user = "token" in credential || "tokenFile" in credential ? { ...credential } : {
    "client-certificate-data": btoa(credential.certPem),
    "client-key-data": btoa(credential.keyPem),
  };
  return toYaml({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{
      name: "convoy",
      cluster: { server: options.server, "certificate-authority-data": btoa(options.caPem) },
    }],
    users: [{ name: options.user, user }],
    contexts: [{
      name: "convoy",
      context: { cluster: "convoy", user: options.user, namespace: "default" },
    }],
    "current-context": "convoy",
  });
}
