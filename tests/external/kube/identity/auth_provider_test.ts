/** Lets kubectl and Convoy take turns with one kubeconfig whose issuer accepts each refresh token once. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { eventually } from "../../../support/base/mod.ts";
import { createSigningKey, serveRefresh, signToken, startIssuer } from "../../../support/base/oidc_issuer.ts";
import { condaBin, hasMicromamba } from "../../../support/programs/conda.ts";
import { startControlPlane } from "../control_plane.ts";
import { askConvoy, askKubectl, buildKubeconfig } from "./clients.ts";
import { ownControlPlane } from "../suite.ts";

const NAME = "kubectl and Convoy use each other's refreshed OIDC tokens (needs micromamba)";

Deno.test(ownControlPlane.options(NAME, !hasMicromamba), async () => {
  await using cleanup = new AsyncDisposableStack();
  const dir = cleanup.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const issuer = cleanup.use(await startIssuer());
  const key = createSigningKey("k");
  issuer.publish("", [key.jwk]);
  await Deno.writeTextFile(join(dir, "ca.crt"), issuer.ca);
  const { url, stop } = await startControlPlane({
    controllers: false,
    apiServerFlags: [`--oidc-issuer-url=${issuer.url}`, "--oidc-client-id=convoy", `--oidc-ca-file=${dir}/ca.crt`],
  });
  cleanup.defer(stop);
  const idToken = (seconds: number) =>
    signToken(key, { iss: issuer.url, aud: "convoy", sub: "ada", exp: Math.floor(Date.now() / 1000) + seconds });
  const file = join(dir, "kubeconfig");
  const write = (fields: object) => {
    const config = { "idp-issuer-url": issuer.url, "client-id": "convoy", ...fields };
    const user = { "auth-provider": { name: "oidc", config } };
    return Deno.writeTextFile(file, buildKubeconfig({ server: url, "insecure-skip-tls-verify": true }, user));
  };
  // The kubectl that the tests build has no auth-providers.
  const program = join(await condaBin("node"), "kubectl");
  const kubectl = () => askKubectl(program, file, url);
  const convoy = () => askConvoy(file);
  const expected = { user: { username: `${issuer.url}#ada`, groups: ["system:authenticated"] } };

  await write({ "id-token": idToken(3600) });
  await eventually(async () => (await kubectl()).user, { timeout: 60_000 });
  assert.deepEqual(await convoy(), expected);

  const caData = { "idp-certificate-authority-data": btoa(issuer.ca) };
  const caFile = { "idp-certificate-authority": join(dir, "ca.crt") };
  for (const [client, ca] of [[{ secret: "a b:c+%" }, caData], [{ inForm: true, secret: "" }, caFile]] as const) {
    const redeemed = serveRefresh(issuer, () => idToken(3600), client);
    await write({ ...ca, "client-secret": client.secret, "id-token": idToken(-60), "refresh-token": "refresh-0" });
    for (const [first, second] of [[convoy, kubectl], [kubectl, convoy], [convoy, kubectl]]) {
      const count = redeemed.length;
      assert.deepEqual(await first!(), expected);
      assert.deepEqual(await second!(), expected);
      assert.equal(redeemed.length, count + 1);
      const text = await Deno.readTextFile(file);
      await Deno.writeTextFile(file, text.replace(/eyJ[\w-]+\.[\w-]+\.[\w-]+/, idToken(-60)));
    }
  }
});
