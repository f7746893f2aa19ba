/** Promotes an image from a real `docker-registry`, whose own notification is the only trigger. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { request } from "node:https";
import { type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { ImageSet } from "../../support/sources/image_set.ts";
import { until } from "../../harness/fixtures/environments.ts";
import { NS } from "../../harness/system.ts";
import { DockerRegistry, LOGIN } from "./docker_registry.ts";

Deno.test("docker-registry: a new tag reaches staging, waits for approval and reaches production", async () => {
  await using registry = await DockerRegistry.start();
  await using set = await ImageSet.start({ url: `${registry.url}/team`, secretRef: { name: "login" } });
  const { system } = set;
  const stringData = { ...LOGIN, "ca.crt": registry.authority.ca };
  await system.apply(SECRETS, {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "login", namespace: NS },
    stringData,
  });
  const push = async (tag: string): Promise<string> =>
    `${tag}@${await registry.push(
      "team/web",
      tag,
      "application/vnd.oci.image.layer.v1.tar",
      new TextEncoder().encode(tag),
    )}`;
  const first = await push("1.0.0");

  // The registry does not trust the API server's certificate, so a proxy forwards its requests unchanged.
  const responses: string[] = [];
  await using proxy = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (received) => {
    const body = await received.text();
    const options = {
      method: "POST",
      headers: Object.fromEntries(received.headers),
      rejectUnauthorized: false,
      agent: false,
    };
    const status = await new Promise<number>((resolve, reject) => {
      const url = `${system.ready.url}${new URL(received.url).pathname}`;
      request(url, options, (response) => resolve(response.resume().statusCode!)).on("error", reject).end(body);
    });
    responses.push(`${JSON.parse(body).events[0].action} ${status}`);
    return new Response(null, { status });
  });
  const { data } = await system.client.get<Secret>(SECRETS, { namespace: "convoy-system", name: "convoy-hooks" });
  const url = `http://127.0.0.1:${proxy.addr.port}/hook/${atob(data!["token"]!)}`;
  const file = join(registry.folder, "config.yml");
  const notifications = { endpoints: [{ name: "convoy", url, timeout: "30s", threshold: 5, backoff: "1s" }] };
  await Deno.writeTextFile(file, JSON.stringify({ ...JSON.parse(await Deno.readTextFile(file)), notifications }));
  await registry.kill();
  await registry.run();

  await set.apply();
  await set.run("wait releaseset/web --step staging");
  await set.run("approve web --step prod --wait");
  assert.deepEqual(await set.readImages(), [first, first]);

  const second = await push("1.1.0");
  await set.run("wait releaseset/web --step staging --revision 1.1.0");
  await until("the gate", async () => (await set.read()).status!.steps![1]!.state === "WaitingForApproval");
  assert.deepEqual(await set.readImages(), [second, first]);
  await set.run("approve web --step prod --revision 1.1.0 --wait");
  assert.deepEqual(await set.readImages(), [second, second]);

  // The registry also reports the layers and Convoy's own requests, which must not trigger another fetch.
  assert.deepEqual(responses.filter((response) => !response.endsWith(" 200")), ["push 202"]);
  assert.ok(responses.includes("pull 200"), responses.join());
});
