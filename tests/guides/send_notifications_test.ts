import assert from "node:assert/strict";
import { NOTIFICATIONS } from "../../shared/api/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { FakeGitHost } from "../support/git_host/fake_git_host.ts";
import { Receiver } from "../support/notifier/receiver.ts";
import { CONFIG_MAPS } from "../harness/system.ts";
import { startGuide } from "./harness/guide.ts";

Deno.test("guide: send notifications", async () => {
  await using receiver = new Receiver();
  await using host = new FakeGitHost().listen();
  await using guide = await startGuide("docs/guides/send-notifications.md", {
    clusters: ["prod"],
    flags: { notificationHosts: `${receiver.url},${host.origin}` },
  });
  const { system } = guide;
  const commit = await system.repository.commit({
    "web/settings.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}}",
  });
  await system.addRepository();
  await system.addRelease("web", { cluster: "prod" });
  await system.untilRolledOut("web");
  guide.env["SLACK_URL"] = `${receiver.url}/slack`;
  guide.env["GITHUB_TOKEN"] = host.token = "dummy-token";
  guide.replace("groupWait: 30s", "groupWait: 1s");
  guide.replace("repository: team/apps", `repository: team/apps\n    apiURL: ${host.apiURL}`);
  guide.replace('"type": "GitHub"', `"type": "GitHub", "repository": "team/apps", "apiURL": "${host.apiURL}"`);
  const added = { "web/more.yaml": "{apiVersion: v1, kind: ConfigMap, metadata: {name: more}}" };
  host.set(1, { commit: await system.repository.commitToBranch("change-1", added) });
  guide.after("kubectl patch notification", async () => {
    const isPlanned = () => host.statuses.some((s) => s.context === "convoy/production/plan" && s.state === "success");
    await eventually(() => isPlanned() && host.comments[0], { timeout: 60_000, every: 50 });
    assert.match(host.comments[0]!.body, /name: more/);
  });

  guide.before("kubectl apply -f broken.yaml", () => assert.deepEqual(receiver.requests, []));
  guide.after("kubectl apply -f broken.yaml", () => {
    const blocks: { text?: { text: string } }[] = receiver.at("slack")[0]!.body.blocks;
    return blocks.map(({ text }) => text?.text).join("\n");
  });
  await guide.run();

  // The message about the deletion is sent unless the guide has deleted the Notification first.
  const failures = receiver.at("slack").filter(({ body }) => !JSON.stringify(body).includes("deleted while failed"));
  assert.equal(failures.length, 1);
  const { state, context } = host.statuses.findLast(({ sha }) => sha === commit)!;
  assert.deepEqual([state, context], ["success", "convoy/production"]);
  assert.ok(await guide.read("prod", CONFIG_MAPS, "default", "settings"));
  assert.deepEqual((await system.client.list(NOTIFICATIONS)).items, []);
});
