import assert from "node:assert/strict";
import { join } from "node:path";
import { expectOk, withAccessServer } from "../../support/apiserver/kubectl.ts";

Deno.test("kubectl create token: the token has its ServiceAccount's permissions until the account is deleted", () =>
  withAccessServer({}, async (kubectl, server, folder) => {
    expectOk(await kubectl("create serviceaccount bot"));
    expectOk(await kubectl("create rolebinding bot-views --clusterrole=view --serviceaccount=default:bot"));
    const token = expectOk(await kubectl("create token bot --duration=20m")).trim();
    assert.match(token, /^[\w-]+\.[\w-]+\.[\w-]+$/);
    await Deno.writeTextFile(join(folder, "ca.crt"), server.caPem);
    await Deno.writeTextFile(join(folder, "bot"), "");
    const bot = (args: string) =>
      kubectl(
        [
          "--server",
          server.url,
          "--certificate-authority",
          join(folder, "ca.crt"),
          "--token",
          token,
          ...args.split(" "),
        ],
        undefined,
        "bot",
      );
    expectOk(await bot("get releases"));
    assert.match(expectOk(await bot("auth whoami")), /Username +system:serviceaccount:default:bot\n/);
    assert.match(
      (await bot("get secrets")).err,
      /User "system:serviceaccount:default:bot" cannot list resource "secrets"/,
    );
    assert.equal(
      (await kubectl("auth can-i list releases.convoy.kumodo.io --as=system:serviceaccount:default:bot")).out,
      "yes\n",
    );
    const keys = JSON.parse(expectOk(await kubectl("get --raw /openid/v1/jwks")));
    assert.deepEqual(keys.keys.map((k: { alg: string; d?: string }) => [k.alg, k.d]), [["ES256", undefined]]);
    assert.equal(
      JSON.parse(expectOk(await kubectl("get --raw /.well-known/openid-configuration"))).jwks_uri,
      `${server.url}/openid/v1/jwks`,
    );
    assert.match(
      (await kubectl("create token bot --duration=1m")).err,
      /may not specify a duration less than 10 minutes/,
    );
    expectOk(await kubectl("delete serviceaccount bot"));
    assert.match((await bot("get releases")).err, /Unauthorized|must be logged in/);
  }));
