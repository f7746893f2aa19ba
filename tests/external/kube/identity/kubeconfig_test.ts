/** Compares Convoy with kubectl on kubeconfigs, certificates and keys, against a real kube-apiserver. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { pinnedProgram } from "../binaries.ts";
import { startControlPlane } from "../control_plane.ts";
import { askConvoy, askKubectl, buildKubeconfig } from "./clients.ts";
import { CA, type CertificateOptions, HAS_OPENSSL, issue, type Issued, run } from "./openssl.ts";
import { ownControlPlane } from "../suite.ts";

type Case = [name: string, kubeconfig: string];

/** The cases that only kubectl accepts, with Convoy's error. The manual lists them. */
const LIMITS: Record<string, RegExp> = {
  "the server certificate is-ca": /self-signed certificate/,
  "the server certificate default as its own CA": /unable to verify the first certificate/,
  "an RSA key of 1024 bits": /key too small/,
};
/** The cases that only Convoy accepts. In all remaining cases, both clients have the same result. */
const EXTENSIONS = [
  "the server certificate v1",
  "the server certificate no-san",
  "a plugin that prints a key without a certificate",
];

const V1 = "client.authentication.k8s.io/v1";
const CLIENT = ["extendedKeyUsage=clientAuth"];
const MALFORMED = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
const NOT_BASE64 = "-----BEGIN CERTIFICATE-----\n*!*\n-----END CERTIFICATE-----\n";
const wrap = (text: string, separator: string) => text.replace(/.{64}/g, `$&${separator}`);
const crlf = (text: string) => text.replaceAll("\n", "\r\n");

interface Fixture {
  dir: string;
  root: Issued;
  intermediate: Issued;
  /** The CAs that the server accepts for clients, by key type. */
  clientCas: Record<string, Issued>;
  servers: Record<string, Issued>;
  url: string;
  token: string;
}

/** Creates the server's certificates. A client selects one with `tls-server-name: NAME.test`. */
async function issueServers(dir: string, root: Issued, intermediate: Issued, cas: Record<string, Issued>) {
  const servers: Record<string, Issued> = {};
  const add = async (name: string, options: CertificateOptions, chain = "") => {
    const extensions = [`subjectAltName=DNS:${name}.test,IP:127.0.0.1,IP:192.0.2.1`, ...options.extensions ?? []];
    servers[name] = await issue(dir, name, { ...options, extensions });
    await Deno.writeTextFile(servers[name].certFile, chain, { append: true });
  };
  await add("default", { issuer: root });
  for (const key of ["rsa", "p384", "p521", "ed25519"] as const) {
    await add(key, { issuer: root, key });
    await add(`by-${key}`, { issuer: cas[key]! });
  }
  await add("by-v1", { issuer: cas.v1! });
  await add("pss", { issuer: cas.rsa!, flags: "-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest" });
  await add("sha512", { issuer: cas.p384!, flags: "-sha512" });
  await add("sha1", { issuer: cas.rsa!, flags: "-sha1" });
  await add("chain", { issuer: intermediate }, intermediate.cert);
  await add("no-chain", { issuer: intermediate });
  await add("self", {});
  await add("self-ca", { extensions: CA });
  await add("is-ca", { issuer: root, extensions: CA });
  await add("expired", { issuer: root, flags: "-days -1" });
  await add("self-expired", { extensions: CA, flags: "-days -1" });
  await add("for-clients", { issuer: root, extensions: CLIENT });
  servers["v1"] = await issue(dir, "v1.test", { issuer: root });
  servers["no-san"] = await issue(dir, "no-san.test", { issuer: root, extensions: ["keyUsage=digitalSignature"] });
  return servers;
}

function listServerCases({ root, intermediate, clientCas: cas, servers, url, token }: Fixture): Case[] {
  const trust = (name: string, ca: string) =>
    buildKubeconfig({ server: url, "tls-server-name": name, "certificate-authority-data": btoa(ca) }, { token });
  const server = (name: string, ca = root): Case => [`the server certificate ${name}`, trust(`${name}.test`, ca.cert)];
  return [
    ...["rsa", "p384", "p521", "ed25519", "chain", "no-chain"].map((name) => server(name)),
    ...["expired", "for-clients", "v1", "no-san", "is-ca", "self", "self-ca"].map((name) => server(name)),
    ...["rsa", "p384", "p521", "ed25519", "v1"].map((key) => server(`by-${key}`, cas[key])),
    server("pss", cas.rsa),
    server("sha1", cas.rsa),
    server("sha512", cas.p384),
    ["an intermediate as the CA", trust("chain.test", intermediate.cert)],
    ["an intermediate as the CA, without a chain", trust("no-chain.test", intermediate.cert)],
    ...["self", "self-ca", "self-expired", "default"].map((name): Case => [
      `the server certificate ${name} as its own CA`,
      trust(`${name}.test`, servers[name]!.cert),
    ]),
    ["another name than the certificate's", trust("other.test", root.cert)],
    ["an uppercase tls-server-name", trust("RSA.test", root.cert)],
    ["an IP address as tls-server-name", trust("192.0.2.1", root.cert)],
    ["another IP address as tls-server-name", trust("192.0.2.2", root.cert)],
    [
      "an IP address as tls-server-name of another host name",
      trust("192.0.2.1", root.cert).replace("127.0.0.1", "localhost"),
    ],
    ["another CA", trust("", cas.rsa!.cert)],
    ["a CA with CRLF", trust("", crlf(root.cert))],
    ["a CA without a final newline", trust("", root.cert.trim())],
    ["a CA in one line of base64", trust("", root.cert.replace(/(?<!-)\n(?!-)/g, ""))],
    ["a CA bundle with text", trust("", `# CA\nsubject=x\n${cas.rsa!.cert}\nmore\n${root.cert}end`)],
    ["a CA bundle with Latin-1 text", trust("", `# Autorit\xe9\n${root.cert}`)],
    ["a CA bundle with a key", trust("", cas.rsa!.key + root.cert)],
    ["a CA bundle with a malformed entry", trust("", MALFORMED + root.cert + MALFORMED)],
    ["a CA bundle with invalid base64", trust("", NOT_BASE64 + root.cert)],
    ["a CA bundle with a truncated entry", trust("", cas.rsa!.cert.slice(0, 158) + root.cert)],
    ["a CA bundle with an expired entry", trust("", servers["self-expired"]!.cert + root.cert)],
    ["a CA bundle with only a malformed entry", trust("", MALFORMED)],
  ];
}

async function listClientCases({ dir, root, intermediate, clientCas, url }: Fixture): Promise<Case[]> {
  const cluster = { server: url, "certificate-authority": "root.crt" };
  const login = (cert: string, key: string) =>
    buildKubeconfig(cluster, { "client-certificate-data": btoa(cert), "client-key-data": btoa(key) });
  const client = async (name: string, options: CertificateOptions) => {
    const { cert, key } = await issue(dir, `user-${name}`, { issuer: root, extensions: CLIENT, ...options });
    return { cert, key, kubeconfig: login(cert, key) };
  };
  const rsa = await client("rsa", { key: "rsa" });
  const ec = await client("p256", {});
  const p384 = await client("p384", { key: "p384" });
  const chained = await client("chain", { issuer: intermediate });
  const sec1 = await run(dir, "ec -in user-p256.key");
  await Deno.writeTextFile(join(dir, "both.pem"), `Bag Attributes\n${ec.key}${ec.cert}`);
  const exec = (status: object) => ({
    apiVersion: V1,
    interactiveMode: "Never",
    command: "echo",
    args: [JSON.stringify({ apiVersion: V1, kind: "ExecCredential", status })],
  });
  const certificate = { clientCertificateData: ec.cert, clientKeyData: sec1 };
  const files = { "client-certificate": "user-rsa.crt", "client-key": "./user-rsa.key" };
  return [
    ["an RSA key in PKCS#8", rsa.kubeconfig],
    ["an RSA key in PKCS#1", login(rsa.cert, await run(dir, "rsa -traditional -in user-rsa.key"))],
    ["an RSA key of 1024 bits", (await client("rsa1024", { key: "rsa1024" })).kubeconfig],
    ["a P-256 key in PKCS#8", ec.kubeconfig],
    ["a P-256 key in SEC1", login(ec.cert, sec1)],
    ["a key after EC parameters", login(ec.cert, await run(dir, "ecparam -name prime256v1") + sec1)],
    ["a key without its public part", login(ec.cert, await run(dir, "ec -no_public -in user-p256.key"))],
    ["a key in SEC1 with the label of PKCS#8", login(ec.cert, sec1.replaceAll("EC PRIVATE", "PRIVATE"))],
    ["a key in PKCS#8 with the label of PKCS#1", login(rsa.cert, rsa.key.replaceAll("PRIVATE", "RSA PRIVATE"))],
    ["a P-384 key in PKCS#8", p384.kubeconfig],
    ["a P-384 key in SEC1", login(p384.cert, await run(dir, "ec -in user-p384.key"))],
    ["a P-521 key", (await client("p521", { key: "p521" })).kubeconfig],
    ["an Ed25519 key", (await client("ed25519", { key: "ed25519" })).kubeconfig],
    ["an encrypted key", login(ec.cert, await run(dir, "pkcs8 -topk8 -passout pass:secret -in user-p256.key"))],
    ["the key of another certificate", login(ec.cert, chained.key)],
    ["a client certificate of version 1", (await client("v1", { extensions: [] })).kubeconfig],
    ["an RSA client certificate of version 1", (await client("rsa-v1", { key: "rsa", extensions: [] })).kubeconfig],
    ["a client certificate from a P-521 CA", (await client("by-p521", { issuer: clientCas.p521! })).kubeconfig],
    ["an expired client certificate", (await client("expired", { flags: "-days -1" })).kubeconfig],
    ["a client certificate with its chain", login(chained.cert + intermediate.cert, chained.key)],
    ["a client certificate with CRLF", login(crlf(ec.cert), crlf(ec.key))],
    ["a client certificate after its text form", login(await run(dir, "x509 -text -in user-p256.crt"), ec.key)],
    ["relative certificate files", buildKubeconfig(cluster, files)],
    ["one file for both", buildKubeconfig(cluster, { "client-certificate": "both.pem", "client-key": "both.pem" })],
    ["a certificate from a plugin", buildKubeconfig(cluster, { exec: exec(certificate) })],
    [
      "a certificate and an empty token from a plugin",
      buildKubeconfig(cluster, { exec: exec({ ...certificate, token: "" }) }),
    ],
    ["a certificate and a plugin", buildKubeconfig(cluster, { ...files, exec: exec(certificate) })],
    ["a certificate and a password", buildKubeconfig(cluster, { ...files, username: "admin", password: "old" })],
  ];
}

async function listFieldCases({ dir, root, url, token }: Fixture): Promise<Case[]> {
  const ca = btoa(root.cert);
  const config = (cluster: object, user: object | null = { token }, top: object = {}) =>
    buildKubeconfig({ server: url, "certificate-authority-data": ca, ...cluster }, user, top);
  const withUser = (user: object) => config({}, { token, ...user });
  const plugin = (output: object | string, fields: object = {}, user: object = {}) => {
    const text = typeof output === "string"
      ? output
      : JSON.stringify({ apiVersion: V1, kind: "ExecCredential", status: { token }, ...output });
    const exec = { apiVersion: V1, interactiveMode: "Never", command: "./echo.sh", args: [text], ...fields };
    return config({}, { exec, ...user });
  };
  await Deno.writeTextFile(join(dir, "echo.sh"), '#!/bin/sh\nprintf "%s" "$1$OUTPUT"', { mode: 0o755 });
  await Deno.writeTextFile(join(dir, "token"), `${token}\r\n`);
  await Deno.writeTextFile(join(dir, "empty"), "");
  await Deno.writeFile(join(dir, "latin1.crt"), Uint8Array.fromBase64(btoa(`# Autorit\xe9\n${root.cert}`)));
  const yaml = `apiVersion: v1
kind: Config
current-context: c
preferences: {}
contexts:
- name: c
  context: {cluster: k, user: u}
clusters:
- name: k
  cluster:
    server: ${url}
    certificate-authority-data: |
      ${wrap(ca, "\n      ")}
users:
- name: u
  user:
    token: "${token}"
`;
  const userFields = ["username", "password", "auth-provider", "exec", "tokenFile", "client-certificate", "client-key"]
    .concat("client-certificate-data", "client-key-data", "as", "as-uid", "as-groups", "as-user-extra", "extensions");
  const clusterFields = ["proxy-url", "tls-server-name", "certificate-authority"];
  const fill = (fields: string[], value: unknown) => Object.fromEntries(fields.map((field) => [field, value]));
  const extensions = [{ name: "a", extension: { "last-update": "now", n: 1 } }, { name: "b", extension: null }];
  const beta = { apiVersion: `${V1}beta1` };
  const credential = JSON.stringify({ apiVersion: V1, kind: "ExecCredential", status: { token } });
  return [
    ["YAML", yaml],
    ["YAML with CRLF and a byte order mark", `\ufeff${crlf(yaml)}`],
    ["YAML between document markers", `---\n${yaml}---\n`],
    ["YAML with a second document", `${yaml}---\nkind: Other\n`],
    ["YAML with a duplicate key", `current-context: old\n${yaml}`],
    ["JSON with a duplicate key", config({}).replace("{", '{"current-context":"old",')],
    ["JSON with tabs", JSON.stringify(JSON.parse(config({})), null, "\t")],
    ["no kind and apiVersion", config({}, { token }, { kind: undefined, apiVersion: undefined })],
    ["an empty kind and apiVersion", config({}, { token }, { kind: "", apiVersion: "" })],
    ["a null kind and apiVersion", config({}, { token }, { kind: null, apiVersion: null })],
    [
      "null fields",
      config(fill([...clusterFields, "insecure-skip-tls-verify"], null), { token, ...fill(userFields, null) }),
    ],
    [
      "empty strings",
      config(fill(clusterFields, ""), {
        token,
        ...fill(["username", "password", "tokenFile", "as", "client-key-data"], ""),
      }),
    ],
    ["empty lists", withUser({ "as-groups": [], "as-user-extra": {}, extensions: [] })],
    ["extensions and unknown fields", config({ extensions, x: 1 }, { token, extensions, x: 1 }, { extensions, x: 1 })],
    ["disable-compression", config({ "disable-compression": true })],
    ["base64 with CRLF", config({ "certificate-authority-data": wrap(ca, "\r\n") })],
    ["insecure-skip-tls-verify", config({ "certificate-authority-data": null, "insecure-skip-tls-verify": true })],
    ["insecure-skip-tls-verify with a CA", config({ "insecure-skip-tls-verify": true })],
    ["no CA", config({ "certificate-authority-data": null })],
    ["a server with a slash", config({ server: `${url}/` })],
    ["a server with an uppercase scheme", config({ server: url.replace("https", "HTTPS") })],
    ["a server with a query", config({ server: `${url}/?a=b#c` })],
    ["a server with dot segments", config({ server: `${url}/a/..` })],
    ["a server with two slashes", config({ server: `${url}//` })],
    ["a password in the server URL", config({ server: url.replace("//", "//a:b@") })],
    ["a server without a scheme", config({ server: url.replace("https://", "") })],
    ["a server by name", config({ server: url.replace("127.0.0.1", "localhost"), "tls-server-name": "rsa.test" })],
    [
      "a CA file with Latin-1 text",
      config({ "certificate-authority-data": "", "certificate-authority": "latin1.crt" }),
    ],
    ["an empty tokenFile", config({}, { tokenFile: "empty" })],
    ["a number as the impersonated user", withUser({ as: 1000 })],
    ["a relative tokenFile", config({}, { tokenFile: "token" })],
    ["a tokenFile and a token", config({}, { tokenFile: "token", token: "old" })],
    ["a missing tokenFile and a token", withUser({ tokenFile: "missing" })],
    ["an empty tokenFile and a token", withUser({ tokenFile: "empty" })],
    ["a missing tokenFile", config({}, { tokenFile: "missing" })],
    ["a token and a key without a certificate", withUser({ "client-key-data": btoa(root.key) })],
    ["a token and a password", withUser({ username: "a", password: "b" })],
    ["impersonation", withUser({ as: "bot", "as-uid": "7", "as-groups": ["a b", "c,d"] })],
    [
      "impersonation with extras",
      withUser({ as: "bot", "as-user-extra": { "example.com/a%b": ["x", "y"], Up: ["z"] } }),
    ],
    ["impersonation with extras without values", withUser({ as: "bot", "as-user-extra": { a: [], b: null } })],
    ["impersonation beyond ASCII", withUser({ as: "Zoë 李", "as-groups": ["Büro"], "as-user-extra": { é: ["ü"] } })],
    ["impersonated groups without a user", withUser({ "as-groups": ["g"] })],
    ["a plugin", plugin({})],
    ["a plugin of v1beta1", plugin(beta, { ...beta, interactiveMode: undefined })],
    ["a plugin of v1alpha1", plugin({ apiVersion: `${V1}alpha1` }, { apiVersion: `${V1}alpha1` })],
    ["a plugin that prints another version", plugin(beta)],
    ["a plugin with null fields", plugin({}, { env: null, installHint: null, provideClusterInfo: null })],
    [
      "a plugin with variables",
      plugin("", { env: [{ name: "OUTPUT", value: "" }, { name: "OUTPUT", value: credential }] }),
    ],
    ["a plugin that prints YAML", plugin(`apiVersion: ${V1}\nkind: ExecCredential\nstatus:\n  token: "${token}"\n`)],
    ["a plugin that prints no kind", plugin({ kind: undefined })],
    ["a plugin that prints no apiVersion", plugin({ apiVersion: undefined })],
    ["a plugin that prints another kind", plugin({ kind: "Other" })],
    [
      "a plugin that prints empty fields",
      plugin({ status: { token, clientKeyData: "", clientCertificateData: "", expirationTimestamp: null } }),
    ],
    [
      "a plugin that prints a past expiry",
      plugin({ status: { token, expirationTimestamp: "2001-01-01T00:00:00.5+02:00" } }),
    ],
    ["a plugin that prints an empty token", plugin({ status: { token: "" } })],
    ["a plugin that prints a key without a certificate", plugin({ status: { token, clientKeyData: root.key } })],
    ["a token and a plugin that is missing", plugin({}, { command: "./missing" }, { token })],
  ];
}

Deno.test({
  ...ownControlPlane.options(
    "Convoy accepts the kubeconfigs, certificates and keys that kubectl accepts (needs openssl)",
    !HAS_OPENSSL,
  ),
  async fn() {
    await using cleanup = new AsyncDisposableStack();
    const dir = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
    const root = await issue(dir, "root", { extensions: CA });
    const intermediate = await issue(dir, "intermediate", { issuer: root, extensions: CA });
    const clientCas: Record<string, Issued> = { v1: await issue(dir, "ca-v1") };
    for (const key of ["rsa", "p384", "p521", "ed25519"] as const) {
      clientCas[key] = await issue(dir, `ca-${key}`, { key, extensions: CA });
    }
    const servers = await issueServers(dir, root, intermediate, clientCas);
    await Deno.writeTextFile(join(dir, "clients.crt"), root.cert + clientCas.p521!.cert);
    const { url, token, stop } = await startControlPlane({
      controllers: false,
      apiServerFlags: [
        `--client-ca-file=${join(dir, "clients.crt")}`,
        `--tls-cert-file=${servers.default!.certFile}`,
        `--tls-private-key-file=${servers.default!.keyFile}`,
        ...Object.entries(servers).map(([name, s]) => `--tls-sni-cert-key=${s.certFile},${s.keyFile}:${name}.test`),
      ],
    });
    cleanup.defer(stop);
    const fixture = { dir, root, intermediate, clientCas, servers, url, token };
    const cases = [...listServerCases(fixture), ...await listClientCases(fixture), ...await listFieldCases(fixture)];
    const file = join(dir, "kubeconfig");
    const program = await pinnedProgram("kubectl");
    const differences: string[] = [];
    let accepted = 0;
    for (const [name, kubeconfig] of cases) {
      await Deno.writeTextFile(file, kubeconfig);
      const [kubectl, convoy] = await Promise.all([askKubectl(program, file, url), askConvoy(file)]);
      if (kubectl.user) accepted++;
      const limit = LIMITS[name];
      const isExpected = limit
        ? kubectl.user && limit.test(convoy.error ?? "")
        : EXTENSIONS.includes(name)
        ? convoy.user
        : JSON.stringify(kubectl.user) === JSON.stringify(convoy.user);
      if (!isExpected) differences.push(`${name}: ${JSON.stringify({ kubectl, convoy })}`);
    }
    assert.equal(differences.join("\n"), "");
    assert.ok(accepted > cases.length * 0.7, `kubectl accepted only ${accepted} of ${cases.length} cases`);
  },
});
