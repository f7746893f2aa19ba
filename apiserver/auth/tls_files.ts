/** Loads externally managed TLS certificates from files and reloads them when they change. @module */
import { createPrivateKey, X509Certificate } from "node:crypto";
import type { Clock, Logger } from "../../shared/base/runtime/mod.ts";
import { type KeyPair, readRequiredFile } from "../serving/mod.ts";

export interface TlsOptions {
  /** PEM file with the serving certificate followed by any intermediates. Requires `keyFile`. */
  certFile?: string;
  keyFile?: string;
  /** PEM file with CAs to trust for client certificates, in addition to the server's own CA. */
  clientCaFile?: string;
}

interface TlsState {
  server: KeyPair | undefined;
  clientCaPem: string;
}

const POLL_INTERVAL_MS = 5_000;

/**
 * Loads the TLS files, polls them, and calls `onChange` for each valid change. The previous state stays active while
 * the certificate and key do not match, as happens during a rotation.
 * @throws Error if the initial load fails
 */
export async function watchTlsFiles(
  options: TlsOptions,
  deps: { clock: Clock; logger: Logger; onChange(state: TlsState): void },
): Promise<{ state: TlsState; stop(): void }> {
  if ((options.certFile === undefined) !== (options.keyFile === undefined)) {
    throw new Error("--tls-cert-file and --tls-private-key-file must be set together");
  }
  const state = await loadTlsFiles(options);
  if (!options.certFile && !options.clientCaFile) return { state, stop() {} };
  let seen = JSON.stringify(state);
  let lastError = "";
  let stopped = false;
  let cancel = () => {};
  const schedulePoll = () => {
    cancel = deps.clock.after(POLL_INTERVAL_MS, async () => {
      try {
        const current = await loadTlsFiles(options);
        lastError = "";
        if (JSON.stringify(current) !== seen && !stopped) {
          seen = JSON.stringify(current);
          deps.onChange(current);
          deps.logger.info("TLS files were reloaded", {
            cert: options.certFile ?? "",
            clientCa: options.clientCaFile ?? "",
          });
        }
      } catch (error) {
        const text = String(error);
        if (text !== lastError) deps.logger.error("Cannot reload TLS files; keeping the previous certificates", error);
        lastError = text;
      }
      if (!stopped) schedulePoll();
    });
  };
  schedulePoll();
  return {
    state,
    stop() {
      stopped = true;
      cancel();
    },
  };
}

async function loadTlsFiles(options: TlsOptions): Promise<TlsState> {
  const certPem = options.certFile && await readPem(options.certFile);
  const keyPem = options.keyFile && await readPem(options.keyFile);
  const clientCaPem = options.clientCaFile ? await readPem(options.clientCaFile) : "";
  if (options.clientCaFile) {
    for (const pem of splitCertificates(clientCaPem, options.clientCaFile)) {
      parseCertificate(pem, options.clientCaFile);
    }
  }
  if (!certPem || !keyPem) return { server: undefined, clientCaPem };
  const [leaf] = splitCertificates(certPem, options.certFile!);
  const certificate = parseCertificate(leaf!, options.certFile!);
  let keyMatches: boolean;
  try {
    keyMatches = certificate.checkPrivateKey(createPrivateKey(keyPem));
  } catch {
    throw new Error(`Cannot use ${options.keyFile}: the file is not a PEM-encoded private key`);
  }
  if (!keyMatches) {
    throw new Error(`Cannot use ${options.keyFile}: the key does not match the certificate in ${options.certFile}`);
  }
  return { server: { certPem, keyPem }, clientCaPem };
}

async function readPem(file: string): Promise<string> {
  const text = await readRequiredFile(file);
  return text.endsWith("\n") ? text : text + "\n";
}

function splitCertificates(text: string, file: string): string[] {
  const all = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
  if (!all) throw new Error(`Cannot use ${file}: the file contains no PEM certificate`);
  return all;
}

function parseCertificate(pem: string, file: string): X509Certificate {
  try {
    return new X509Certificate(pem);
  } catch {
    throw new Error(`Cannot use ${file}: the file contains an invalid certificate`);
  }
}
