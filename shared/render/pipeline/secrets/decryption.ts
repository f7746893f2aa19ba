/** Decrypts SOPS files in memory before they are rendered. @module */
import { decryptFile, type DecryptionKeys, Keyring, KeyServiceError, SopsError } from "../../sops/mod.ts";
import type { LocatedScalar } from "../../../base/yaml/mod.ts";
import type { EngineFile } from "../engine/contract.ts";
import { createProblem, RenderError, type RenderProblem } from "../common/error.ts";
import type { ChartValues, SecretTexts } from "./secret_texts.ts";

/** How to treat an encrypted file: require decryption, decrypt it if possible, or leave it encrypted. */
type DecryptionMode = "Decrypt" | "Try" | "Keep";

/** Annotations that disable decryption for an object, in order of precedence. */
const DECRYPT_ANNOTATIONS = ["convoy.kumodo.io/decrypt", "kustomize.toolkit.fluxcd.io/decrypt"];

function isDecryptionDisabled(document: readonly LocatedScalar[]): boolean {
  for (const name of DECRYPT_ANNOTATIONS) {
    const found = document.find(({ role, path }) => role === "value" && path.join("\0") === ANNOTATIONS_PATH + name);
    if (found) return found.text.toLowerCase() === "disabled";
  }
  return false;
}

const ANNOTATIONS_PATH = "metadata\0annotations\0";

export class Decryptor {
  /** The files and values as they were before their decryption, except the values from Secrets. */
  readonly plainInputs: (EngineFile | string)[] = [];
  #keyring: Keyring | undefined;

  /** @param secrets collects the decrypted values so that they can be redacted */
  constructor(private readonly keys: DecryptionKeys, private readonly secrets: SecretTexts) {}

  /** Decrypts the encrypted files, preserving order. @throws RenderError listing each file that cannot be decrypted */
  decryptFiles(files: readonly EngineFile[], getMode?: (path: string) => DecryptionMode): Promise<EngineFile[]> {
    for (const file of files) this.plainInputs.push(file);
    return this.#decryptAll(files, getMode);
  }

  async #decryptAll(files: readonly EngineFile[], getMode?: (path: string) => DecryptionMode): Promise<EngineFile[]> {
    const problems: RenderProblem[] = [];
    const out: EngineFile[] = [];
    for (const file of files) {
      const mode = getMode?.(file.path) ?? "Decrypt";
      try {
        out.push(mode === "Keep" ? file : { path: file.path, data: await this.#decrypt(file.path, file.data) });
      } catch (error) {
        if (!(error instanceof SopsError)) throw error;
        // An outage must not deploy the encrypted form of a file, or cost one timeout for each file.
        if (error instanceof KeyServiceError) throw new RenderError([createProblem(file.path, 0, error.message)]);
        if (mode === "Decrypt") problems.push(createProblem(file.path, 0, error.message));
        out.push(file);
      }
    }
    if (problems.length > 0) throw new RenderError(problems);
    return out;
  }

  /** Decrypts values that are supplied from outside the chart. @throws RenderError */
  async decryptValues(values: readonly ChartValues[]): Promise<ChartValues[]> {
    for (const { text, isSecret } of values) if (!isSecret) this.plainInputs.push(text);
    const files = values.map(({ text }, i) => ({ path: `${i}.yaml`, data: new TextEncoder().encode(text) }));
    try {
      const decrypted = await this.#decryptAll(files);
      return values.map((v, i) =>
        decrypted[i] === files[i] ? v : { ...v, text: new TextDecoder().decode(decrypted[i]!.data) }
      );
    } catch (error) {
      if (!(error instanceof RenderError)) throw error;
      throw new RenderError(error.problems.map((p) => ({ ...p, file: values[parseInt(p.file)]!.name })));
    }
  }

  async #decrypt(path: string, data: Uint8Array): Promise<Uint8Array> {
    const found = await decryptFile(path, data, {
      identities: () => this.#getKeyring(),
      shouldSkip: isDecryptionDisabled,
    });
    for (const secret of found?.secrets ?? []) this.secrets.add(secret);
    return found?.content ?? data;
  }

  #getKeyring(): Keyring {
    if (this.keys.ageKeys ?? this.keys.pgpKeys) return this.#keyring ??= new Keyring(this.keys);
    throw new SopsError(
      "the file is encrypted by SOPS: reference a Secret with its key in spec.render.decryption, or annotate the object " +
        `${DECRYPT_ANNOTATIONS[0]}: Disabled if a controller in the target cluster decrypts it`,
    );
  }
}
