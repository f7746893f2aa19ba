/** Creates keys and certificates with the openssl program, in the forms that administrators create them. @module */
import assert from "node:assert/strict";
import { join } from "node:path";

export const HAS_OPENSSL = await run("/", "version").then(() => true, () => false);

export const KEYS = {
  rsa: "RSA -pkeyopt rsa_keygen_bits:2048",
  rsa1024: "RSA -pkeyopt rsa_keygen_bits:1024",
  p256: "EC -pkeyopt ec_paramgen_curve:P-256",
  p384: "EC -pkeyopt ec_paramgen_curve:P-384",
  p521: "EC -pkeyopt ec_paramgen_curve:P-521",
  ed25519: "ED25519",
};

export interface Issued {
  name: string;
  cert: string;
  key: string;
  certFile: string;
  keyFile: string;
}

export interface CertificateOptions {
  /** @default the certificate itself */
  issuer?: Issued;
  key?: keyof typeof KEYS;
  /** Lines of an extension file. Without any, the certificate has X.509 version 1 in OpenSSL 3.0. */
  extensions?: string[];
  /** Further options of `openssl x509`. */
  flags?: string;
}

export const CA = ["basicConstraints=critical,CA:TRUE"];

/** Runs openssl in `dir` with arguments that are separated by spaces. */
export async function run(dir: string, args: string): Promise<string> {
  const output = await new Deno.Command("openssl", { args: args.trim().split(/ +/), cwd: dir }).output();
  assert.ok(output.success, `openssl ${args}: ${new TextDecoder().decode(output.stderr)}`);
  return new TextDecoder().decode(output.stdout);
}

/** Writes `NAME.crt` and `NAME.key`. The name is also the common name. */
export async function issue(dir: string, name: string, options: CertificateOptions = {}): Promise<Issued> {
  const { issuer, key = "p256", extensions = [], flags = "" } = options;
  await run(dir, `genpkey -out ${name}.key -algorithm ${KEYS[key]}`);
  await run(dir, `req -new -key ${name}.key -subj /CN=${name} -out ${name}.csr`);
  await Deno.writeTextFile(join(dir, `${name}.ext`), extensions.join("\n"));
  const signer = issuer ? `-CA ${issuer.name}.crt -CAkey ${issuer.name}.key` : `-signkey ${name}.key`;
  const extensionFile = extensions.length > 0 ? `-extfile ${name}.ext` : "";
  await run(dir, `x509 -req -in ${name}.csr -out ${name}.crt -days 2 ${signer} ${extensionFile} ${flags}`);
  const certFile = join(dir, `${name}.crt`);
  const keyFile = join(dir, `${name}.key`);
  return { name, certFile, keyFile, cert: await Deno.readTextFile(certFile), key: await Deno.readTextFile(keyFile) };
}
