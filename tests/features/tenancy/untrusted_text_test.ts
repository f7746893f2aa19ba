/** Tests that text from users reaches neither a terminal as control characters nor a status as Secret data. */
import assert from "node:assert/strict";
import { createLogger } from "../../../shared/base/runtime/mod.ts";
import { parseYaml } from "../../../shared/base/yaml/mod.ts";
import { runConvoy, runWithClock } from "../../harness/run_convoy.ts";
import { condition, hasCondition, startSystem } from "../../harness/system.ts";
import { PollingClock } from "../../support/base/polling_clock.ts";

const TEXT = "<\x1b]0;title\x07\x9b2J\x7f\u202e>";
const CONTROL = /[^\P{Cc}\t\n]|\p{Bidi_Control}/u;
const configMap = (data: object) =>
  JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: "c" }, data })
    .replace(/[^ -~]/g, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

Deno.test("no command and no log line prints control characters, and JSON and YAML keep them", async () => {
  const log: string[] = [];
  await using system = await startSystem({ logger: createLogger({ level: "debug", write: (line) => log.push(line) }) });
  const data = { text: TEXT, block: "one\n\u202etwo\n" };
  await system.repository.commit({
    "web/a.yaml": configMap(data),
    "local/a.yaml": configMap({ text: "\u202e" }),
    "chart/Chart.yaml": "apiVersion: v2\nname: chart\nversion: 1.0.0\n",
    "chart/templates/a.yaml": String.raw`{{ fail "<\x1b]0;title\x07\u009b2J\x7f\u202e>" }}`,
  }, TEXT);
  await system.addRepository();
  await system.addRelease("web");
  await system.addRelease("chart");
  await system.untilRolledOut("web");
  await system.until("chart", (release) => condition(release, "Applied")?.message.includes("title") ?? false, "fails");

  const convoy = async (...args: string[]) => {
    const command = [...args, "--kubeconfig", system.ready.kubeconfig!];
    const { out, err } = await runWithClock(new PollingClock(Date.now()), command);
    assert.doesNotMatch(out + err, CONTROL, args.join(" "));
    assert.match(out + err, /\\u202e/i, args.join(" "));
    return out;
  };
  await convoy("pin", "web", "--reason", TEXT, "-o", "yaml");
  assert.ok((await convoy("events")).includes(String.raw`<\u001b]0;title\u0007\u009b2J\u007f\u202e>`));
  await convoy("get", "releases", "-o", "wide");
  await convoy("wait", "chart", "--timeout", "3");
  await convoy("diff", "web", "--folder", `${system.repository.folder}/local`);
  await convoy("render", `${system.repository.folder}/chart`);
  await convoy("get", TEXT);
  await convoy("get", `--${TEXT}`);
  assert.equal(JSON.parse(await convoy("get", "releases", "web", "-o", "json")).spec.pin.reason, TEXT);
  assert.deepEqual((parseYaml(await convoy("render", "web") + "\n").value as { data: object }).data, data);
  assert.doesNotMatch(log.join(""), CONTROL);
});

Deno.test("a health rule that fails on a Secret does not quote its data", async () => {
  await using system = await startSystem();
  const value = btoa("Correct-Horse-42");
  await system.repository.commit({
    "web/a.yaml": `{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {p: "${value}"}}`,
  });
  await system.addRepository();
  const healthRules = [{ kind: "Secret", healthy: "object.metadata[object.data.p] == 1" }];
  await system.addRelease("web", { spec: { healthRules } });
  const release = await system.until(
    "web",
    (r) => hasCondition(r, "Healthy", "Unknown") && condition(r, "Healthy")!.message.includes("No such key"),
    "reports the rule's error",
  );
  assert.match(condition(release, "Healthy")!.message, /No such key: \[redacted\]/);
  const { out: events } = await runConvoy(system.ready.kubeconfig!, "events");
  assert.ok(!JSON.stringify([release, await system.inventory("web"), events]).includes(value));
});
