/** Writes the public keys of `spec.verify` to the files that gpg and ssh-keygen read. @module */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Secret } from "../../../../shared/api/mod.ts";
import { SecretValues, SourceFailure } from "../../common/mod.ts";
import { type GitOptions, gpgHomePath, runGpg } from "../process.ts";

export interface PublicKeys {
  /** Name of the Secret, for messages. */
  secret: string;
  /** Whether any GPG keys were imported. */
  gpg: boolean;
  /** Path of the SSH allowed signers file, or undefined if there are no SSH keys. */
  allowedSigners: string | undefined;
}

const GPG_CONFIG = `no-autostart
no-auto-key-retrieve
disable-dirmngr
trust-model always
`;
const PGP_KEY = "-----BEGIN PGP PUBLIC KEY BLOCK-----";
const SSH_KEY = /^((?:sk-)?(?:ssh|ecdsa)-[-a-z0-9@.]+) +([A-Za-z0-9+/]+={0,2})(?: |$)/;

/**
 * Installs the armored GPG keys (`NAME.asc`), SSH keys (`NAME.pub`) and `allowed_signers` from a Secret. Other entries
 * are ignored.
 * @throws SourceFailure (SecretMissing, SecretInvalid)
 */
export async function writePublicKeys(secret: Secret, git: GitOptions): Promise<PublicKeys> {
  const values = new SecretValues(secret);
  // Put `allowed_signers` first so that line numbers in ssh-keygen errors match the Secret.
  let signers = values.get("allowed_signers") ?? "";
  let gpg = false;
  if (signers !== "" && !signers.endsWith("\n")) signers += "\n";
  for (const key of values.keys().sort()) {
    const value = values.get(key) ?? "";
    if (value.includes("PRIVATE KEY")) throw values.invalid(key, "a private key; replace it with the public key");
    if (value.includes(PGP_KEY)) {
      if (!gpg) await createGpgHome(git);
      await importKey(key, value, values, git);
      gpg = true;
    } else if (key.endsWith(".asc")) throw values.invalid(key, "no armored GPG public key (gpg --armor --export)");
    else if (key.endsWith(".pub")) signers += formatAllowedSigners(key, value, values);
  }
  if (!gpg && signers.trim() === "") {
    throw new SourceFailure(
      "SecretMissing",
      `Cannot use Secret ${values.name}: it has no public key; add GPG keys as NAME.asc, SSH keys as NAME.pub or allowed_signers`,
    );
  }
  let allowedSigners: string | undefined;
  if (signers.trim() !== "") {
    allowedSigners = join(dirname(git.config), "allowed_signers");
    await writeFile(allowedSigners, signers, { mode: 0o600 });
  }
  return { secret: values.name!, gpg, allowedSigners };
}

async function createGpgHome(git: GitOptions): Promise<void> {
  const home = gpgHomePath(git);
  await mkdir(home, { mode: 0o700 });
  await writeFile(join(home, "gpg.conf"), GPG_CONFIG, { mode: 0o600 });
}

async function importKey(key: string, value: string, values: SecretValues, git: GitOptions): Promise<void> {
  const { stdout } = await runGpg(["--batch", "--no-tty", "--quiet", "--status-fd=1", "--import"], git, value);
  if (!stdout.includes("[GNUPG:] IMPORT_OK")) throw values.invalid(key, "a GPG key that gpg cannot read");
}

/** Converts a `NAME.pub` entry to allowed signers lines with the principal `NAME`. */
function formatAllowedSigners(key: string, value: string, values: SecretValues): string {
  const lines = value.split("\n").map((line) => line.trim()).filter((line) => line !== "" && !line.startsWith("#"));
  if (lines.length === 0) throw values.invalid(key, "no SSH public key");
  return lines.map((line) => {
    const found = SSH_KEY.exec(line);
    if (!found) throw values.invalid(key, 'a line that is not an SSH public key such as "ssh-ed25519 AAAA…"');
    return `${key.slice(0, -".pub".length) || "key"} namespaces="git" ${found[1]} ${found[2]}\n`;
  }).join("");
}
