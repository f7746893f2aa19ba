/** Provides an API server's keys and certificates, and keeps everything that it issues current. @module */
import { X509Certificate } from "node:crypto";
import { basename, join } from "node:path";
import { type Clock, type Logger, type Metrics, systemClock } from "../../shared/base/runtime/mod.ts";
import { type KubeClient, parseKubeconfig } from "../../shared/kube/client/mod.ts";
import { type TlsOptions, type TokenKeys, toTokenKeys, watchTlsFiles } from "../auth/mod.ts";
import {
  createSyncLoop,
  describeSecret,
  editSecret,
  formatCaBundle,
  type Host,
  KeysSecret,
  listSigningKeys,
  syncCaBundle,
  type SyncLoop,
} from "../keys/mod.ts";
import { formatKubeconfig } from "./kubeconfig.ts";
import {
  type Certificates,
  generateCa,
  inspectCertificate,
  issueCertificates,
  type KeyPair,
  loadCertificates,
  writeFileAtomic,
} from "../serving/mod.ts";
import type { Storage } from "../storage/mod.ts";

export interface KeyOptions {
  /** Name of the Secret in the host cluster that holds the keys. @default keys in the data directory */
  secret?: string | undefined;
  /** Encrypts Secrets, Renders and Plans with the key in `secret`. */
  encrypt?: boolean | undefined;
  /** Name of the APIService in the host cluster whose caBundle is maintained. */
  apiService?: string | undefined;
  /** Secrets in the host cluster in which to keep a kubeconfig. */
  issueSecrets?: readonly { name: string; identity: Identity }[] | undefined;
  /** Clock for certificate lifetimes and key rotation. @default systemClock */
  clock?: Clock;
}

export interface Identity {
  user: string;
  groups: readonly string[];
}

interface CredentialOptions extends KeyOptions {
  hostClient: KubeClient | undefined;
  namespace: string;
  dataDir: string | undefined;
  /** Subject alternative names of the serving certificate. */
  hosts: readonly string[];
  tls: TlsOptions;
  maxTokenMs: number;
  logger: Logger;
  metrics: Metrics;
}

const RELOAD_INTERVAL_MS = 12 * 3_600_000;
/** The remaining lifetime at which a client certificate is renewed. It leaves time to replace copies of a kubeconfig. */
const CLIENT_RENEW_MS = 120 * 86_400_000;
const ISSUED_ANNOTATION = "convoy.kumodo.io/issued-for";

export class Credentials {
  readonly secret: KeysSecret | undefined;
  /** Called after the serving certificate or the client CAs have changed. */
  onChange: () => void = () => {};
  readonly #options: CredentialOptions;
  readonly #clock: Clock;
  readonly #loop: SyncLoop;
  readonly #pkiDir: string | undefined;
  #generated!: Certificates;
  #loadedAt = -Infinity;
  /** Counts the reloads of the certificates. */
  #generation = 0;
  #memoryCa: KeyPair | undefined;
  #files: Awaited<ReturnType<typeof watchTlsFiles>> | undefined;

  constructor(options: CredentialOptions) {
    const { clock = systemClock, secret: name, encrypt = false, dataDir } = options;
    this.#options = options;
    this.#clock = clock;
    this.#loop = createSyncLoop({ ...options, clock });
    this.#pkiDir = dataDir && join(dataDir, "pki");
    this.secret = name
      ? new KeysSecret({ ...options, host: this.#host, name, encrypt, pkiDir: this.#pkiDir, clock })
      : undefined;
  }

  /** Loads or creates the keys. Pass the storage if it uses the Secret's codec. @throws Error that names the fix */
  async start(storage: Storage | undefined): Promise<void> {
    const { tls, apiService, logger } = this.#options;
    const { secret } = this;
    await secret?.load(storage);
    await this.#renew();
    this.#files = await watchTlsFiles(tls, {
      clock: systemClock,
      logger,
      onChange: (state) => {
        this.#files!.state = state;
        this.#notify();
      },
    });
    this.#notify();
    if (secret) this.#loop.repeat("keys-secret", () => secret.sync());
    this.#loop.repeat("serving-certificate", () => this.#renew());
    if (apiService) this.#loop.repeat("api-service", () => syncCaBundle(this.#host, apiService, this.caPem));
  }

  async stop(): Promise<void> {
    this.#files?.stop();
    await this.#loop.stop();
  }

  get server(): KeyPair {
    return this.#files?.state.server ?? this.#generated.server;
  }

  /** The certificates that clients must trust. An external certificate is trusted directly, or through its chain. */
  get caPem(): string {
    return this.#generated.caPem + (this.#files?.state.server?.certPem ?? "");
  }

  get clientCaPem(): string {
    return this.#generated.caPem + (this.#files?.state.clientCaPem ?? "");
  }

  /** Returns the token signing keys of the Secret, if there is one. */
  tokenKeys(): TokenKeys | undefined {
    const { secret } = this;
    return secret && toTokenKeys(() => listSigningKeys(secret.keys));
  }

  async issueKubeconfig(server: string, { user, groups }: Identity): Promise<string> {
    return formatKubeconfig({
      server,
      caPem: this.caPem,
      user,
      credential: await this.#generated.issueClient(user, groups),
    });
  }

  /** Writes a kubeconfig with a client certificate, and rewrites it whenever the certificate or the CAs change. */
  maintainKubeconfigFile(file: string, server: string, identity: Identity): Promise<void> {
    let written = "";
    let checked = 0;
    return this.#maintain(async () => {
      // The certificates are reloaded twice a day, which is often enough to check the expiry.
      const generation = this.#generation;
      if (checked === generation) return;
      const { text, notAfter } = await this.#renewKubeconfig(written, server, identity);
      if (text !== written) await writeFileAtomic(file, text);
      written = text;
      checked = generation;
      this.#recordExpiry("client", notAfter, file);
    });
  }

  /** Like {@link maintainKubeconfigFile}, for a Secret in the host cluster. Replicas accept each other's kubeconfig. */
  maintainKubeconfigSecret(name: string, server: string, identity: Identity): Promise<void> {
    let written = "";
    let checked = 0;
    return this.#maintain(() =>
      editSecret(this.#host, name, async ({ entries: { kubeconfig = "" }, annotations, write }) => {
        const generation = this.#generation;
        if (checked === generation && kubeconfig === written) return;
        if (kubeconfig && !annotations[ISSUED_ANNOTATION]) {
          throw new Error(
            `Cannot write ${
              describeSecret(this.#host, name)
            }: it holds a kubeconfig that Convoy did not issue; pass another name to --issue-secret`,
          );
        }
        const { text, notAfter } = await this.#renewKubeconfig(kubeconfig, server, identity);
        await write({ kubeconfig: text }, { [ISSUED_ANNOTATION]: identity.user });
        written = text;
        checked = generation;
        this.#recordExpiry("client", notAfter, name);
      })
    );
  }

  /** Writes a kubeconfig that references the token in `FILE.token`, and rewrites it whenever the CAs change. */
  maintainTokenKubeconfig(file: string, server: string, user: string): Promise<void> {
    let written = "";
    return this.#maintain(async () => {
      const text = formatKubeconfig({
        server,
        caPem: this.caPem,
        user,
        credential: { tokenFile: `${basename(file)}.token` },
      });
      if (text !== written) await writeFileAtomic(file, text);
      written = text;
    });
  }

  get #host(): Host {
    const { hostClient: client, namespace } = this.#options;
    if (!client) throw new Error("Cannot reach the host cluster: run in a pod, or pass --kubeconfig");
    return { client, namespace, signal: this.#loop.signal };
  }

  async #maintain(sync: () => Promise<void>): Promise<void> {
    await sync();
    this.#loop.repeat("kubeconfig", sync);
  }

  /** Reloads or reissues the serving certificate twice a day, and when the shared CAs change. */
  async #renew(): Promise<void> {
    const { hosts } = this.#options;
    const clock = this.#clock;
    const keys = this.secret?.keys;
    const now = clock.now();
    const isRecent = Math.abs(now - this.#loadedAt) < RELOAD_INTERVAL_MS;
    if (isRecent && (!keys || formatCaBundle(keys) === this.#generated.caPem)) return;
    if (keys) this.#generated = { ...await issueCertificates(keys.ca, hosts, clock), caPem: formatCaBundle(keys) };
    else if (this.#pkiDir) this.#generated = await loadCertificates(this.#pkiDir, hosts, clock);
    else this.#generated = await issueCertificates(this.#memoryCa ??= await generateCa(now), hosts, clock);
    this.#notify();
    this.#loadedAt = now;
  }

  /** Returns the desired kubeconfig. It reuses the certificate in `current` unless that is due for renewal. */
  async #renewKubeconfig(
    current: string,
    server: string,
    { user, groups }: Identity,
  ): Promise<{ text: string; notAfter: number }> {
    const credential = await this.#findReusableCertificate(current, user) ??
      await this.#generated.issueClient(user, groups);
    const text = formatKubeconfig({ server, caPem: this.caPem, user, credential });
    return { text, notAfter: inspectCertificate(credential.certPem).notAfter };
  }

  async #findReusableCertificate(kubeconfig: string, user: string): Promise<KeyPair | undefined> {
    try {
      const { cert, key } = parseKubeconfig(kubeconfig, { label: user }).user;
      if (!cert || !key || "file" in cert || "file" in key) return undefined;
      const { commonName, notAfter, isSignedBy } = inspectCertificate(cert.pem);
      const isCurrent = commonName === user && notAfter - this.#clock.now() > CLIENT_RENEW_MS &&
        await isSignedBy(this.#generated.caPem);
      return isCurrent ? { certPem: cert.pem, keyPem: key.pem } : undefined;
    } catch {
      return undefined; // A missing or damaged kubeconfig is replaced.
    }
  }

  #notify(): void {
    this.#generation++;
    this.onChange();
    for (const [type, pem] of [["ca", this.#generated.caPem], ["serving", this.server.certPem]] as const) {
      this.#recordExpiry(type, Date.parse(new X509Certificate(pem).validTo));
    }
  }

  #recordExpiry(type: "ca" | "serving" | "client", notAfter: number, name = ""): void {
    this.#options.metrics.gauge(
      "convoy_apiserver_certificate_expiration_timestamp_seconds",
      "Expiry of the CA, the serving certificate and each issued client certificate, in seconds since the Unix epoch",
      ["type", "name"],
    ).set(notAfter / 1000, { type, name });
  }
}
