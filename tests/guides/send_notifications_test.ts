import assert from "node:assert/strict";
import { NOTIFICATIONS } from "../../shared/api/mod.ts";
import { Receiver } from "../support/notifier/receiver.ts";
import { CONFIG_MAPS } from "../support/system/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: send notifications", async () => {
  await using receiver = new Receiver();
  await using guide = await startGuide("docs/guides/send-notifications.md", {
    clusters: ["prod"],
    flags: { notificationHosts: receiver.url },
  });
  const { system } = guide;
  const commit = await system.repository.commit({
    "web/settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}",
  });
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await system.untilRolledOut("web");
  guide.env["SLACK_URL"] = `${receiver.url}/slack`;
  guide.env["GITHUB_TOKEN"] = "dummy-token";
  guide.replace("groupWait: 30s", "groupWait: 1s");
  guide.replace("repository: team/apps", `repository: team/apps\n    apiURL: ${receiver.url}/github`);

  guide.before("kubectl apply -f broken.yaml", () => assert.deepEqual(receiver.requests, []));
  guide.after("kubectl apply -f broken.yaml", () => {
    const blocks: { text?: { text: string } }[] = receiver.at("slack")[0]!.body.blocks;
    return blocks.map(({ text }) => text?.text).join("\n");
  });
  await guide.run();

  assert.equal(receiver.at("slack").length, 1);
  const { path, headers, body } = receiver.at("github").at(-1)!;
  assert.equal(path, `/github/repos/team/apps/statuses/${commit}`);
  assert.equal(headers.get("authorization"), "Bearer dummy-token");
  assert.deepEqual([body.state, body.context], ["success", "convoy/production"]);
  assert.ok(await guide.read("prod", CONFIG_MAPS, "default", "settings"));
  assert.deepEqual((await system.client.list(NOTIFICATIONS)).items, []);
});
