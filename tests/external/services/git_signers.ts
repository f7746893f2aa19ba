/** Generates GPG and SSH keys for signing commits and tags in tests. @module */
import { join } from "node:path";

/** A signing key. */
export interface Signer {
  /** The git options that select this key for signing. */
  options: string[];
  /** The public key in the format used in a Secret. */
  publicKey: string;
  /** The private key. Set only for SSH signers. */
  privateKey?: string;
}

async function run(command: string, args: string[], input = ""): Promise<string> {
  const child = new Deno.Command(command, { args, stdin: "piped", stdout: "piped", stderr: "piped" }).spawn();
  const writer = child.stdin.getWriter();
  await writer.write(new TextEncoder().encode(input));
  await writer.close();
  const { success, stdout, stderr } = await child.output();
  if (!success) throw new Error(`${command} ${args.join(" ")}: ${new TextDecoder().decode(stderr)}`);
  return new TextDecoder().decode(stdout);
}

/** Creates signing keys in a test directory. */
export class Signers {
  readonly #home: string;
  #count = 0;
  constructor(private readonly folder: string) {
    this.#home = join(folder, "gpg");
  }

  /** Creates a GPG key. `created` and `expires` use gpg syntax, such as 20200101T000000 and 1d. */
  async gpg(name: string, options: { created?: string; expires?: string } = {}): Promise<Signer> {
    await Deno.mkdir(this.#home, { recursive: true, mode: 0o700 });
    const faked = options.created ? ["--faked-system-time", `${options.created}!`] : [];
    const gpg = ["--homedir", this.#home, "--batch", "--quiet", ...faked];
    const user = `${name} <${name}@example.org>`;
    await run("gpg", [
      ...gpg,
      "--passphrase",
      "",
      "--quick-gen-key",
      user,
      "ed25519",
      "sign",
      options.expires ?? "never",
    ]);
    // A wrapper script passes gpg its home directory and the fake time that an expired key needs for signing.
    const program = join(this.folder, `gpg-${name}`);
    await Deno.writeTextFile(program, `#!/bin/sh\nexec gpg ${gpg.join(" ")} "$@"\n`, { mode: 0o755 });
    return {
      options: ["-c", `gpg.program=${program}`, "-c", `user.signingKey=${name}@example.org`],
      publicKey: await run("gpg", [...gpg, "--armor", "--export", `${name}@example.org`]),
    };
  }

  /** Revokes a GPG key and returns the public key with its revocation. */
  async revoke(name: string): Promise<string> {
    const gpg = ["--homedir", this.#home, "--batch", "--quiet", "--yes"];
    const list = await run("gpg", [...gpg, "--with-colons", "--list-keys", `${name}@example.org`]);
    const fingerprint = /^fpr:+([0-9A-F]+):/m.exec(list)![1]!;
    const certificate = await Deno.readTextFile(join(this.#home, "openpgp-revocs.d", `${fingerprint}.rev`));
    await run("gpg", [...gpg, "--import"], certificate.replace(":-----BEGIN", "-----BEGIN"));
    return await run("gpg", [...gpg, "--armor", "--export", `${name}@example.org`]);
  }

  /** Creates an SSH key. */
  async ssh(): Promise<Signer> {
    const file = join(this.folder, `ssh-${++this.#count}`);
    await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "test", "-f", file]);
    return {
      options: ["-c", "gpg.format=ssh", "-c", `user.signingKey=${file}.pub`],
      publicKey: await Deno.readTextFile(`${file}.pub`),
      privateKey: await Deno.readTextFile(file),
    };
  }

  /** Stops the agents that gpg started. */
  async [Symbol.asyncDispose](): Promise<void> {
    if (await Deno.stat(this.#home).catch(() => undefined)) {
      await run("gpgconf", ["--homedir", this.#home, "--kill", "all"]);
    }
  }
}
