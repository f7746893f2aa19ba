/** Verifies what the real cosign signed in a real `docker-registry`, without a transparency log or TUF. */
import assert from "node:assert/strict";
import { createPublicKey, generateKeyPairSync, type KeyPairKeyObjectResult } from "node:crypto";
import { join } from "node:path";
import { openSession } from "../../../controllers/sources/ociregistry/session.ts";
import { OCI_REGISTRIES, type OCIRegistry } from "../../../shared/api/mod.ts";
import { tarGz } from "../../support/base/mod.ts";
import { condaBin, hasMicromamba } from "../../support/programs/conda.ts";
import { RegistryHarness } from "../../support/sources/registry_harness.ts";
import { DockerRegistry, LOGIN } from "./docker_registry.ts";

const FLUX = "application/vnd.cncf.flux.content.v1.tar+gzip";
const KEYS: Record<string, () => KeyPairKeyObjectResult> = {
  p256: () => generateKeyPairSync("ec", { namedCurve: "P-256" }),
  p384: () => generateKeyPairSync("ec", { namedCurve: "P-384" }),
  p521: () => generateKeyPairSync("ec", { namedCurve: "P-521" }),
  rsa: () => generateKeyPairSync("rsa", { modulusLength: 2048 }),
  ed25519: () => generateKeyPairSync("ed25519"),
};
const FORMATS: Record<string, string[]> = {
  bundle: [],
  tag: ["--new-bundle-format=false"],
  referrer: ["--new-bundle-format=false", "--registry-referrers-mode=oci-1-1"],
};

Deno.test("cosign: every key type is verified in every storage format (needs micromamba)", {
  ignore: !hasMicromamba,
}, async (t) => {
  const program = join(await condaBin("cosign"), "cosign");
  await using registry = await DockerRegistry.start();
  await using env = await RegistryHarness.create<OCIRegistry>(
    OCI_REGISTRIES,
    ({ server: { client }, store: artifacts, workDir }) => (object, _, signal) =>
      openSession({ client, artifacts, workDir }, object, signal),
  );
  // This server receives every request that is not for the registry, so that none leaves the machine.
  await using sink = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    () => new Response(null, { status: 404 }),
  );
  const sinkUrl = `http://127.0.0.1:${sink.addr.port}`;
  const cosign = async (...args: string[]): Promise<void> => {
    const { success, stderr } = await new Deno.Command(program, {
      args,
      cwd: env.folder,
      clearEnv: true,
      env: {
        HOME: env.folder,
        COSIGN_PASSWORD: "",
        COSIGN_EXPERIMENTAL: "1",
        TUF_MIRROR: sinkUrl,
        HTTP_PROXY: sinkUrl,
        HTTPS_PROXY: sinkUrl,
      },
    }).output();
    assert.ok(success, new TextDecoder().decode(stderr));
  };
  await Deno.writeTextFile(join(env.folder, "ca.crt"), registry.authority.ca);
  const options = [
    ...["--yes", "--use-signing-config=false", "--tlog-upload=false", "--registry-cacert=ca.crt"],
    ...[`--registry-username=${LOGIN.username}`, `--registry-password=${LOGIN.password}`],
  ];
  env.putSecret("login", { ...LOGIN, "ca.crt": registry.authority.ca });
  const verifyAll = async (key: string): Promise<Record<string, string>> => {
    env.putSecret("keys", { "cosign.pub": key });
    const verify = { secretRef: { name: "keys" } };
    env.put({ url: registry.url, insecure: false, secretRef: { name: "login" }, verify });
    await env.reconcile();
    return Object.fromEntries(env.status.artifacts!.map(({ name, reason }) => [name, reason ?? "verified"]));
  };

  for (const [type, generate] of Object.entries(KEYS)) {
    await t.step(type, async () => {
      const pem = generate().privateKey.export({ type: "pkcs8", format: "pem" }) as string;
      await Deno.writeTextFile(join(env.folder, "private.pem"), pem);
      await cosign("import-key-pair", "--key=private.pem", `--output-key-prefix=${type}`);
      const names = await Promise.all(
        Object.entries(FORMATS).map(async ([format, flags]) => {
          const name = `${type}/${format}`;
          const digest = await registry.push(name, "latest", FLUX, await tarGz({ name }));
          await cosign(
            "sign",
            `--key=${type}.key`,
            ...options,
            ...flags,
            `127.0.0.1:${registry.port}/${name}@${digest}`,
          );
          return name;
        }),
      );
      env.request(...names.map((repository) => ({ oci: { registry: "r", repository, path: "." } })));
      const expectAll = (result: string) => Object.fromEntries(names.map((name) => [name, result]));
      assert.deepEqual(
        await verifyAll(await Deno.readTextFile(join(env.folder, `${type}.pub`))),
        expectAll("verified"),
      );
      const other = generate().publicKey.export({ type: "spki", format: "pem" }) as string;
      assert.deepEqual(await verifyAll(other), expectAll("SignatureInvalid"));
      const second = createPublicKey(pem).export({ type: type === "rsa" ? "pkcs1" : "spki", format: "pem" });
      assert.deepEqual(await verifyAll(`${other}\n${second}`.replaceAll("\n", "\r\n")), expectAll("verified"));
    });
  }
});
