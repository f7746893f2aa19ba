/** The image's runtime configuration. The Dockerfile repeats it, and a test compares the two. @module */
import { V8_FLAGS } from "../../cli/common/self.ts";

export const IMAGE_NAME = "localhost/convoy:dev";
export const USER_ID = 65532;
export const DATA_DIR = "/var/lib/convoy";

/** sshd rejects a user whose shell does not exist, even if the user only forwards ports. */
export const NO_SHELL = "/usr/bin/false";
export const PASSWD: string = `root:x:0:0::/:${NO_SHELL}\nconvoy:x:${USER_ID}:${USER_ID}::/tmp:${NO_SHELL}\n`;

/** tini forwards signals, and reaps the helper processes that are orphaned when Convoy kills a git command. */
export const ENTRYPOINT: string[] = ["/usr/bin/tini", "--", "/usr/local/bin/convoy"];

export const ENVIRONMENT: Record<string, string> = {
  PATH: "/usr/local/bin:/usr/bin",
  HOME: "/tmp",
  CONVOY_LAUNCHER: "/usr/local/bin/convoy",
  DENO_NO_UPDATE_CHECK: "1",
  // Convoy and git trust the same file, so a user can replace the CA certificates with one mount.
  DENO_TLS_CA_STORE: "system",
  SSL_CERT_FILE: "/etc/ssl/certs/ca-certificates.crt",
  IMAGE_V8_FLAGS: V8_FLAGS,
};

export function imageLabels(version: string, revision: string): Record<string, string> {
  return {
    "org.opencontainers.image.title": "Convoy",
    "org.opencontainers.image.description": "Release controller for many Kubernetes clusters",
    "org.opencontainers.image.licenses": "Apache-2.0",
    "org.opencontainers.image.version": version,
    "org.opencontainers.image.revision": revision,
  };
}
