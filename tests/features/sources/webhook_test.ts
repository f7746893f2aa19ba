/** Tests that a push webhook triggers a fetch before the polling interval has elapsed. */
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { request } from "node:https";
import { GIT_REPOSITORIES, type GitRepository, type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { eventually } from "../../support/base/mod.ts";
import { NS, startSystem } from "../../harness/system.ts";

Deno.test("a webhook triggers an immediate fetch of the GitRepository", async () => {
  await using system = await startSystem();
  const { client, repository } = system;
  await repository.commit({ "web/a.yaml": "" });
  await system.addRepository({ interval: "24h" });
  const revision = async () => {
    const found = await client.get<GitRepository>(GIT_REPOSITORIES, { namespace: NS, name: "apps" });
    return found.status?.artifact?.revision;
  };
  const first = await eventually(revision);
  await repository.commit({ "web/a.yaml": "# changed\n" });
  const { data } = await client.get<Secret>(SECRETS, { namespace: "convoy-system", name: "convoy-hooks" });
  const token = Buffer.from(data!["token"]!, "base64").toString();
  const status = await new Promise((resolve, reject) => {
    const options = { method: "POST", rejectUnauthorized: false, agent: false };
    const sent = request(
      `${system.ready.url}/hook/${token}`,
      options,
      (r) => r.resume().on("end", () => resolve(r.statusCode)),
    );
    sent.on("error", reject).end(JSON.stringify({ url: repository.url, ref: "main" }));
  });
  assert.equal(status, 202);
  await eventually(async () => await revision() !== first);
});
