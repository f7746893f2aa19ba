/** Loads the CA certificates that this machine trusts. @module */
import { X509Certificate } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import process from "node:process";
import tls from "node:tls";
import type { Environment } from "./proxy.ts";
import { isOutOfFiles } from "../runtime/mod.ts";

/** Like Go, Convoy reads these directories unless SSL_CERT_DIR is set. */
const DEFAULT_DIRECTORIES = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

type Paths = (string | undefined)[];

/** The PEM bundles that `systemRoots` has built. The key lists the files and directories that it read. */
const cache = new Map<string, string>();

/**
 * Returns the PEM bundle of the operating system's store, SSL_CERT_FILE, SSL_CERT_DIR and the runtime's own roots.
 * The files are read once. As in Go, unreadable files are skipped.
 * @param more Further locations from the machine's configuration. Unset ones are skipped.
 */
export function systemRoots(env: Environment = process.env, more?: { files: Paths; directories: Paths }): string {
  const files = [env.SSL_CERT_FILE, env.DENO_CERT, ...more?.files ?? []];
  const directories = [...env.SSL_CERT_DIR?.split(delimiter) ?? DEFAULT_DIRECTORIES, ...more?.directories ?? []];
  const key = JSON.stringify([files, directories].map((paths) => [...new Set(paths.filter(Boolean))]));
  return cache.getOrInsertComputed(key, () =>
    validCertificates([
      ...readFiles(files, directories),
      ...orEmpty(() => tls.getCACertificates("system")),
      ...orEmpty(() => tls.getCACertificates("default")),
    ]));
}

/** Returns the reason why SSL_CERT_FILE adds no certificate to {@link systemRoots}, if it is set and adds none. */
export function findCertFileProblem({ SSL_CERT_FILE: file }: Environment = process.env): string | undefined {
  if (!file) return undefined;
  try {
    if (validCertificates([readFileSync(file, "utf8")]) !== "") return undefined;
    return `${file} (SSL_CERT_FILE) has no valid PEM certificate; save it as PEM in UTF-8, and restart Convoy`;
  } catch (error) {
    const { code = "unknown error" } = error as { code?: string };
    return `Cannot read ${file} (SSL_CERT_FILE): ${code}; correct the path or its permissions, and restart Convoy`;
  }
}

/** Joins the certificates of PEM texts. Duplicates are dropped, and so are malformed ones, which make git fail. */
export function validCertificates(texts: string[]): string {
  const blocks = texts.flatMap((text) => text.match(PEM_CERTIFICATE) ?? []);
  const distinct = new Map(blocks.map((block) => [block.replace(/\s/g, ""), block]));
  return [...distinct.values()].flatMap((block) => orEmpty(() => [new X509Certificate(block).toString()])).join("");
}

function readFiles(files: Paths, directories: Paths): string[] {
  const listed = directories.flatMap((dir) => dir ? orEmpty(() => readdirSync(dir).map((n) => join(dir, n))) : []);
  return [...files, ...listed].flatMap((file) => file ? orEmpty(() => [readFileSync(file, "utf8")]) : []);
}

function orEmpty(read: () => string[]): string[] {
  try {
    return read();
  } catch (error) {
    // The incomplete bundle would be cached.
    if (isOutOfFiles(error)) throw error;
    return [];
  }
}
