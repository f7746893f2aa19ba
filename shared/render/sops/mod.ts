/** Decrypts SOPS files in memory. @module */
import { Buffer } from "node:buffer";
import { decodeText, describeReadError, includesBytes } from "../../base/text/mod.ts";
import { findSyntaxHint, YamlError } from "../../base/yaml/mod.ts";
import { decryptBinary, parseBinaryEnvelope } from "./binary.ts";
import { decryptDotenv, isDotenv } from "./dotenv.ts";
import { SopsError } from "./error.ts";
import { type Decrypted, type DecryptOptions, decryptStructured } from "./structured.ts";

export { CREDENTIAL_KEYS } from "./credentials.ts";
export { KeyServiceError, SopsError } from "./error.ts";
export { AgeIdentities } from "./identities.ts";
export { type DecryptionKeys, Keyring } from "./keyring.ts";
export { SopsProgram } from "./sops_program.ts";

/** The maximum size of an encrypted file. It allows for a 1 MiB Secret plus encryption overhead. */
const MAX_BYTES = 8 * 2 ** 20;
/** Every SOPS file contains this marker, because its MAC is always encrypted. */
const MARKER = "ENC[AES256_GCM,";
/** Without its last byte, the UTF-16 form matches both byte orders. */
const ENCRYPTION_MARKERS = [Buffer.from(MARKER), Buffer.from(MARKER, "utf16le").subarray(0, -1)];
const METADATA_KEY = /^[ \t]*"?sops"?:/m;

/**
 * Decrypts a YAML, JSON, dotenv or binary file. The format is detected from the content, except that a file with a
 * YAML or JSON extension is never treated as binary.
 * @returns undefined if there is nothing to decrypt
 * @throws SopsError, whose message contains no values
 */
export async function decryptFile(
  path: string,
  data: Uint8Array,
  options: DecryptOptions,
): Promise<Decrypted<Uint8Array> | undefined> {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  if (!ENCRYPTION_MARKERS.some((marker) => includesBytes(data, marker))) return undefined;
  if (data.length > MAX_BYTES) {
    throw new SopsError(`the encrypted file exceeds ${MAX_BYTES / 2 ** 20} MiB: split it into smaller files`);
  }
  const text = decodeEncrypted(bytes);
  if (text === undefined) return undefined;
  if (/^\[sops\]\s*$/m.test(text)) {
    throw new SopsError("encrypted INI files are not supported: encrypt the file with --input-type binary");
  }
  const binary = /\.(ya?ml|json)$/i.test(path) ? undefined : parseBinaryEnvelope(text);
  if (binary) return await decryptBinary(binary, options.identities());
  const found = isDotenv(text) ? await decryptDotenv(text, options.identities()) : await decryptText(text, options);
  return found && { content: Buffer.from(found.content), secrets: found.secrets };
}

/** Returns undefined for a file that is not text and merely contains the marker. */
function decodeEncrypted(bytes: Buffer): string | undefined {
  try {
    return decodeText(bytes, "");
  } catch (error) {
    if (!/"sops":|^sops(:|_mac=)/m.test(bytes.toString("latin1").replaceAll("\0", ""))) return undefined;
    throw new SopsError(describeReadError(error), { cause: error });
  }
}

async function decryptText(text: string, options: DecryptOptions): Promise<Decrypted<string> | undefined> {
  try {
    return await decryptStructured(text, options);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    if (error.details.code === "TooLarge" && /\bsops"?:/.test(text)) throw new SopsError(error.problem);
    // A file that merely mentions the marker, such as a README, is not a SOPS file.
    if (!METADATA_KEY.test(text)) return undefined;
    const fix = findSyntaxHint(text) ?? "restore it";
    throw new SopsError(`the encrypted file is not valid YAML or JSON (line ${error.line}): ${fix}`, {
      cause: error,
    });
  }
}
