/** Decrypts SOPS data keys with age identities. @module */
import { SopsError } from "./error.ts";
import type { SopsMetadata } from "./metadata.ts";
import { importLazily } from "../../base/runtime/mod.ts";

/** Recipients are truncated in messages, because post-quantum ones are about 2,000 characters long. */
const MAX_RECIPIENT_LENGTH = 70;

export class AgeIdentities {
  #recipients: Promise<Map<string, string>> | undefined;
  readonly #identities: readonly string[];

  /** Parses identity files in the format of `age-keygen`. @throws SopsError if a line is not a private key */
  constructor(texts: readonly string[]) {
    this.#identities = texts.flatMap((text) => text.split(/[\r\n]/).map((l) => l.trim())).filter((l) =>
      !/^(#|$)/.test(l)
    );
    if (this.#identities.every((line) => /^AGE-SECRET-KEY-(PQ-)?1[0-9A-Z]+$/.test(line))) return;
    throw new SopsError("is not an age identity: expected a key from age-keygen that starts with AGE-SECRET-KEY-1");
  }

  get size(): number {
    return this.#identities.length;
  }

  /** Decrypts a file's data key. Returns undefined if no identity matches. @throws SopsError */
  async tryDecrypt({ age }: SopsMetadata): Promise<Uint8Array | undefined> {
    const { armor, Decrypter } = await importLazily(() => import("age-encryption"));
    const recipients = await (this.#recipients ??= this.#deriveRecipients());
    for (const { recipient, enc } of age) {
      const identity = recipients.get(recipient);
      if (identity === undefined) continue;
      const decrypter = new Decrypter();
      decrypter.addIdentity(identity);
      try {
        const key = await decrypter.decrypt(armor.decode(enc));
        if (key.length === 32) return key;
      } catch {
        // The error below is more useful than the library's.
      }
      throw new SopsError(
        `the data key for ${truncateRecipient(recipient)} is corrupt: restore the file, or encrypt it again`,
      );
    }
    return undefined;
  }

  async #deriveRecipients(): Promise<Map<string, string>> {
    const { identityToRecipient } = await importLazily(() => import("age-encryption"));
    return new Map(
      await Promise.all(
        this.#identities.map(async (identity) => {
          try {
            return [await identityToRecipient(identity), identity] as const;
          } catch {
            throw new SopsError(
              "one of the age identities is corrupt: copy it again from the file that age-keygen created",
            );
          }
        }),
      ),
    );
  }
}

export function truncateRecipient(recipient: string): string {
  return recipient.length > MAX_RECIPIENT_LENGTH ? `${recipient.slice(0, MAX_RECIPIENT_LENGTH)}…` : recipient;
}
