/** Verifies the signatures of a fetched commit and its tag with `git verify-commit` and `git verify-tag`. @module */
import type { GitRepositorySpec } from "../../../../shared/api/mod.ts";
import { printable, SourceFailure } from "../../common/mod.ts";
import { type GitOptions, type GitResult, runGit } from "../process.ts";
import type { PublicKeys } from "./public_keys.ts";

interface SignedObject {
  type: "commit" | "tag";
  /** Describes the object in messages, such as "tag v1". */
  title: string;
  text: string;
}

type Format = "gpg" | "ssh" | "x509";
const FORMAT_BY_HEADER: Record<string, Format> = {
  "PGP SIGNATURE": "gpg",
  "PGP MESSAGE": "gpg",
  "SSH SIGNATURE": "ssh",
  "SIGNED MESSAGE": "x509",
};
const SIGNATURE = /-----BEGIN (PGP SIGNATURE|PGP MESSAGE|SSH SIGNATURE|SIGNED MESSAGE)-----/;
const MAX_OBJECT_BYTES = 16 * 2 ** 20;

/**
 * Verifies the commit, the tag or both, according to `spec.verify.mode`.
 * @param target ID of the fetched commit or annotated tag.
 * @param ref The full ref that was fetched, or "" if the spec specifies a commit.
 * @returns A description of the signers.
 * @throws SourceFailure (SignatureMissing, SignerUnknown, SignatureInvalid)
 */
export async function verifySignatures(
  { mode }: NonNullable<GitRepositorySpec["verify"]>,
  { target, ref }: { target: string; ref: string },
  keys: PublicKeys,
  git: GitOptions,
): Promise<string> {
  const signers: string[] = [];
  if (mode === "Tag" || mode === "TagAndHEAD") {
    const tag = await readTag(target, ref, git);
    signers.push(await verify(tag, target, keys, git));
  }
  if (mode !== "Tag") {
    const commit = `${target}^{commit}`;
    const { stdout } = await runGit(["cat-file", "commit", commit], git, MAX_OBJECT_BYTES);
    const id = (await runGit(["rev-parse", "--verify", commit], git)).stdout.toString("latin1").trim();
    const signed: SignedObject = { type: "commit", title: `commit ${id.slice(0, 12)}`, text: stdout.toString("utf8") };
    signers.push(await verify(signed, id, keys, git));
  }
  return [...new Set(signers)].join(" and ");
}

async function readTag(target: string, ref: string, git: GitOptions): Promise<SignedObject> {
  const name = ref.startsWith("refs/tags/") ? ref.slice("refs/tags/".length) : undefined;
  if (name === undefined) {
    throw new SourceFailure(
      "InvalidReference",
      "Cannot verify a tag signature: spec.ref does not select a tag; set spec.ref.tag or spec.ref.semver, or set spec.verify.mode to HEAD",
    );
  }
  const { code, stdout } = await runGit(["cat-file", "tag", target], git, MAX_OBJECT_BYTES);
  const title = `tag ${name}`;
  // A lightweight tag has no tag object and therefore cannot be signed.
  if (code !== 0) throw signatureMissing(title, "git tag -s");
  const text = stdout.toString("utf8");
  const signedName = /^tag (.*)$/m.exec(text)?.[1];
  if (signedName !== name) {
    throw new SourceFailure(
      "SignatureInvalid",
      `Cannot verify the ${title}: the signature is for the tag "${
        printable(signedName ?? "")
      }"; create a signed tag with the correct name`,
    );
  }
  return { type: "tag", title, text };
}

async function verify(signed: SignedObject, id: string, keys: PublicKeys, git: GitOptions): Promise<string> {
  const { type, title } = signed;
  const format = detectFormat(signed);
  if (!format) throw signatureMissing(title, `git ${type} -${type === "tag" ? "s" : "S"}`);
  const hasKeys = format === "gpg" ? keys.gpg : format === "ssh" && keys.allowedSigners !== undefined;
  if (!hasKeys) {
    const [keyType, hint] = format === "x509"
      ? ["an X.509 certificate", "only GPG and SSH signatures can be checked"]
      : format === "gpg"
      ? ["a GPG key", `Secret ${keys.secret} has no GPG keys; add the signer's key as NAME.asc`]
      : ["an SSH key", `Secret ${keys.secret} has no SSH keys; add the signer's key as NAME.pub or to allowed_signers`];
    throw new SourceFailure("SignerUnknown", `Cannot verify the ${title}: it is signed with ${keyType}, and ${hint}`);
  }
  const options = keys.allowedSigners ? ["-c", `gpg.ssh.allowedSignersFile=${keys.allowedSigners}`] : [];
  const result = await runGit([...options, `verify-${type}`, "--raw", id], git);
  const signer = parseSigner(result.stderr);
  if (result.code === 0 && signer) return signer;
  throw classifyVerifyError(title, result, keys);
}

function detectFormat({ type, text }: SignedObject): Format | undefined {
  const end = text.indexOf("\n\n");
  // Search only the commit header, because text in the commit message is not a signature.
  const section = type === "tag" ? text.slice(end) : /^gpgsig(-sha256)? .*$/m.exec(text.slice(0, end))?.[0];
  const found = SIGNATURE.exec(section ?? "");
  return found ? FORMAT_BY_HEADER[found[1]!] : undefined;
}

function parseSigner(stderr: string): string | undefined {
  const gpg = /^\[GNUPG:\] GOODSIG [0-9A-F]+ (.*)$/m.exec(stderr);
  const fingerprint = /^\[GNUPG:\] VALIDSIG ([0-9A-F]+) /m.exec(stderr)?.[1];
  if (gpg && fingerprint) return `${printable(gpg[1]!)} (${fingerprint})`;
  const ssh = /^Good "git" signature for (.*) with \S+ key (SHA256:\S+)$/m.exec(stderr);
  return ssh ? `${printable(ssh[1]!)} (${ssh[2]})` : undefined;
}

function classifyVerifyError(title: string, { stderr }: GitResult, { secret }: PublicKeys): SourceFailure {
  const prefix = `Cannot verify the ${title}`;
  const unknown = /^\[GNUPG:\] NO_PUBKEY ([0-9A-F]+)/m.exec(stderr)?.[1] ??
    /^Good "git" signature with \S+ key (SHA256:\S+)$/m.exec(stderr)?.[1];
  // ssh-keygen reports lines of `allowed_signers` that are malformed or do not permit this signature.
  const line = /allowed_signers:(\d+: .*)$/m.exec(stderr)?.[1];
  if (unknown || line) {
    const key = unknown ? `the key ${unknown}` : "a key";
    const detail = line
      ? `, which Secret ${secret} does not allow (line ${printable(line)})`
      : `, which is not in Secret ${secret}`;
    return new SourceFailure(
      "SignerUnknown",
      `${prefix}: it is signed with ${key}${detail}; add the key to that Secret if you trust it`,
    );
  }
  if (/^\[GNUPG:\] ERRSIG /m.test(stderr)) {
    return new SourceFailure(
      "SignatureInvalid",
      `${prefix}: gpg cannot check this kind of signature; sign it with another key`,
    );
  }
  const expiredOrRevoked = /^\[GNUPG:\] (EXPKEYSIG|EXPSIG|REVKEYSIG) ([0-9A-F]+)/m.exec(stderr);
  const detail = !expiredOrRevoked
    ? "the signature does not match; the object was changed after it was signed"
    : expiredOrRevoked[1] === "REVKEYSIG"
    ? `the key ${expiredOrRevoked[2]} was revoked; sign again with another key`
    : expiredOrRevoked[1] === "EXPSIG"
    ? "its signature has expired; sign it again"
    : `the key ${expiredOrRevoked[2]} has expired; add the renewed public key to Secret ${secret}`;
  return new SourceFailure("SignatureInvalid", `${prefix}: ${detail}`);
}

function signatureMissing(title: string, hint: string): SourceFailure {
  return new SourceFailure(
    "SignatureMissing",
    `Cannot verify the ${title}: it has no signature; sign it (${hint}) or remove spec.verify`,
  );
}
