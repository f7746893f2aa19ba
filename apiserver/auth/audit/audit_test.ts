import assert from "node:assert/strict";
import { join } from "node:path";
import { createMetrics, silentLogger } from "../../../shared/base/runtime/mod.ts";
import { withTempDir } from "../../../tests/support/apiserver/server.ts";
import { type Loose, withAccess } from "../../../tests/support/apiserver/auth.ts";
import { createAudit } from "./audit.ts";
import { openAuditFile } from "./log_file.ts";
import { DEFAULT_POLICY, parsePolicy } from "./policy.ts";
import { startCpuLimit } from "../../../tests/support/base/cpu_limit.ts";

const POLICY = (rules: string) => `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n${rules}`;

/** Returns the audit events that the policy produces for the requests sent by `run`. */
async function recordEvents(
  policy: string,
  run: (send: (method: string, path: string, body?: object, user?: object) => Promise<unknown>) => Promise<void>,
): Promise<Loose[]> {
  const lines: string[] = [];
  await withAccess(async ({ api, access }) => {
    const audit = createAudit(parsePolicy(policy, "p.yaml"), {
      write: (line) => lines.push(line),
      idle: async () => {},
      close: async () => {},
    });
    const handler = audit.wrap({ handle: (r) => api.handle(r), close: async () => {} });
    await run(async (method, path, body, user) => {
      const response = await handler.handle({
        method,
        path,
        headers: { "content-type": "application/json", "user-agent": "test" },
        ...(body ? { body: JSON.stringify(body) } : {}),
        user: { name: "root", groups: ["system:masters"], ...user },
        sourceIp: "10.1.2.3",
      });
      if (typeof response.body === "string" || response.body instanceof Uint8Array) return;
      for await (const _ of response.body) break;
    });
    await access.settled();
  });
  return lines.map((line) => JSON.parse(line));
}

const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";

Deno.test("audit: records audit.k8s.io/v1 events for each stage and level", async () => {
  const events = await recordEvents(
    POLICY("- level: RequestResponse\n  verbs: [create]\n- level: Metadata\n"),
    async (send) => {
      await send("POST", CONFIG_MAPS, { metadata: { name: "m" }, data: { a: "b" } });
      await send("GET", `${CONFIG_MAPS}/nope`);
      await send("GET", `${CONFIG_MAPS}?watch=true`);
      await send("DELETE", CONFIG_MAPS + "/m", undefined, { name: "ann", groups: [] });
    },
  );
  const [received, complete, , missing, , started, ended, , forbidden] = events;
  assert.deepEqual([received!.stage, complete!.stage, started!.stage, ended!.stage], [
    "RequestReceived",
    "ResponseComplete",
    "ResponseStarted",
    "ResponseComplete",
  ]);
  assert.equal(received!.auditID, complete!.auditID);
  const { auditID: _, requestReceivedTimestamp, stageTimestamp, responseObject, ...rest } = complete!;
  assert.match(requestReceivedTimestamp, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/);
  assert.ok(stageTimestamp >= requestReceivedTimestamp);
  assert.equal(responseObject.metadata.name, "m");
  assert.deepEqual(rest, {
    kind: "Event",
    apiVersion: "audit.k8s.io/v1",
    level: "RequestResponse",
    stage: "ResponseComplete",
    requestURI: CONFIG_MAPS,
    verb: "create",
    user: { username: "root", groups: ["system:masters"] },
    sourceIPs: ["10.1.2.3"],
    userAgent: "test",
    objectRef: { resource: "configmaps", namespace: "default", apiVersion: "v1", name: "m" },
    requestObject: { metadata: { name: "m" }, data: { a: "b" } },
    responseStatus: { metadata: {}, code: 201 },
    annotations: { "authorization.k8s.io/decision": "allow", "authorization.k8s.io/reason": "" },
  });
  assert.deepEqual(missing!.responseStatus, {
    metadata: {},
    status: "Failure",
    reason: "NotFound",
    code: 404,
    message: 'configmaps "nope" not found',
  });
  assert.equal(missing!.responseObject, undefined);
  assert.equal(forbidden!.annotations["authorization.k8s.io/decision"], "forbid");
});

Deno.test("audit: never records Secret data or tokens, regardless of the policy", async () => {
  const events = await recordEvents(POLICY("- level: RequestResponse\n"), async (send) => {
    await send("POST", "/api/v1/namespaces/default/secrets", {
      metadata: { name: "s" },
      stringData: { p: "TOPSECRET" },
    });
    await send("PUT", "/api/v1/namespaces/default/secrets/s", { metadata: { name: "s" }, stringData: "TOPSECRET" });
    await send("GET", "/api/v1/namespaces/default/secrets/s");
    await send("GET", "/api/v1/secrets");
    await send("POST", "/apis/authentication.k8s.io/v1/tokenreviews", { spec: { token: "TOPSECRET" } });
    await send("POST", CONFIG_MAPS, { kind: "Secret", apiVersion: "v1", data: { x: "TOPSECRET" } });
    await send("GET", "/api/v1/namespaces?access_token=TOPSECRET");
    // Secrets sent to the wrong endpoint or nested in another object must be omitted too.
    const secret = { kind: "Secret", apiVersion: "v1", data: { x: "TOPSECRET" } };
    await send("POST", CONFIG_MAPS, { kind: "List", apiVersion: "v1", items: [secret] });
    await send("POST", CONFIG_MAPS, [secret]);
    await send("POST", "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases", {
      stringData: { p: "TOPSECRET" },
    });
    await send("POST", "/apis/convoy.kumodo.io/v1alpha1/namespaces/default/releases", { data: { x: secret } });
  });
  assert.equal(events.length, 22);
  const text = JSON.stringify(events);
  assert.ok(!text.includes("TOPSECRET") && !text.includes(btoa("TOPSECRET")), text);
});

Deno.test("audit policy: uses the first rule that matches by user, group, verb, resource, namespace or path", () => {
  const policy = parsePolicy(
    POLICY(`- {level: None, users: [quiet]}
- {level: Request, userGroups: [dev], verbs: [get]}
- {level: RequestResponse, resources: [{group: "", resources: ["pods/*", "*/scale"]}, {group: "x", resources: [a], resourceNames: [one]}]}
- {level: Metadata, namespaces: ["n"], omitStages: [RequestReceived]}
- {level: Metadata, nonResourceURLs: ["/health*"]}
`),
    "p",
  );
  const level = (verb: string, path: string, name = "u", groups: string[] = []) => {
    const [, , resource = "", sub = ""] = path.split("/");
    const isResource = path.startsWith("/r/");
    return policy.decide({ name, groups }, {
      verb,
      isResourceRequest: isResource,
      path: isResource ? "" : path,
      group: resource === "a" ? "x" : "",
      version: "v1",
      resource,
      subresource: sub,
      namespace: sub === "" && resource === "b" ? "n" : "",
      name: "one",
    }).level;
  };
  assert.deepEqual(
    [
      level("get", "/r/pods/log", "quiet"),
      level("get", "/r/q", "u", ["dev"]),
      level("list", "/r/q", "u", ["dev"]),
      level("get", "/r/pods/log"),
      level("get", "/r/pods"),
      level("get", "/r/z/scale"),
      level("get", "/r/a"),
      level("get", "/r/b"),
      level("get", "/healthz"),
      level("get", "/metrics"),
    ],
    [
      "None",
      "Request",
      "None",
      "RequestResponse",
      "RequestResponse",
      "RequestResponse",
      "RequestResponse",
      "Metadata",
      "Metadata",
      "None",
    ],
  );
  parsePolicy(DEFAULT_POLICY, "default");
  assert.throws(
    () => parsePolicy(POLICY("- {level: None, namespaces: [n]}\n"), "p"),
    /namespaces: must be a list of strings/,
  );
  assert.throws(
    () => parsePolicy("kind: Policy", "p.yaml"),
    /Cannot use the audit policy in p\.yaml: expected kind Policy/,
  );
  assert.throws(() => parsePolicy(POLICY("- level: All\n"), "p"), /rules\[0\]\.level: must be one of/);
  assert.throws(() => parsePolicy(POLICY("- {level: None, omitStages: [Never]}\n"), "p"), /"Never" is not one of/);
});

Deno.test("audit policy: rejects mistakes that would widen a rule, and names the field", () => {
  const assertRejected = (rules: string, message: RegExp) =>
    assert.throws(() => parsePolicy(POLICY(rules), "p.yaml"), message);
  assertRejected("- {level: None, resources: [secrets]}\n", /p\.yaml: rules\[0\]\.resources\[0\]: must be an object/);
  assertRejected("- {level: None, resources: secrets}\n", /rules\[0\]\.resources: must be a list/);
  assertRejected(
    "- {level: None, resource: []}\n",
    /rules\[0\]\.resource: unknown field; expected one of level, users/,
  );
  assertRejected(
    '- {level: None, resources: [{group: "", resource: [secrets]}]}\n',
    /rules\[0\]\.resources\[0\]\.resource: unknown field; expected one of group, resources, resourceNames/,
  );
  assertRejected("- None\n", /rules\[0\]: must be an object/);
  assertRejected("- level: Metadata\nomitStage: []\n", /: omitStage: unknown field/);
});

Deno.test("openAuditFile: rotates by size, limits backups, and counts events dropped from a full queue", () =>
  withTempDir(async (folder) => {
    const path = join(folder, "audit.log");
    const metrics = createMetrics({ process: false });
    const sink = await openAuditFile({ path, maxSizeMb: 1, maxBackups: 2, queue: 5, metrics, logger: silentLogger });
    const line = "x".repeat(600_000);
    for (let round = 0; round < 6; round++) {
      sink.write(line);
      await sink.idle();
    }
    for (let i = 0; i < 8; i++) sink.write(String(i));
    await sink.close();
    const names = [...Deno.readDirSync(folder)].map((e) => e.name);
    assert.equal(names.filter((n) => n.startsWith("audit-")).length, 2);
    assert.match(await metrics.text(), /convoy_apiserver_audit_dropped_total 3/);
    assert.equal((await Deno.stat(path)).mode! & 0o777, 0o600);
    assert.match(await Deno.readTextFile(path), /\n0\n1\n2\n3\n4\n$/);
    await assert.rejects(openAuditFile({ path: folder, metrics, logger: silentLogger }), /Cannot write the audit log/);
  }));

Deno.test("openAuditFile: loses no events when another process has moved the file before rotation", () =>
  withTempDir(async (folder) => {
    const path = join(folder, "audit.log");
    const metrics = createMetrics({ process: false });
    const sink = await openAuditFile({ path, maxSizeMb: 1, metrics, logger: silentLogger });
    sink.write("x".repeat(900_000));
    await sink.idle();
    await Deno.rename(path, join(folder, "moved"));
    for (const round of [1, 2]) {
      sink.write(`${round}${"y".repeat(200_000)}`);
      await sink.idle();
    }
    await sink.close();
    assert.deepEqual((await Deno.readTextFile(path)).split("\n").map((line) => line.slice(0, 1)), ["1", "2", ""]);
    assert.doesNotMatch(await metrics.text(), /audit_dropped_total [1-9]/);
  }));

Deno.test("openAuditFile: leaves no partial line on a full disk, and resumes when space is available", () =>
  withTempDir(async (folder) => {
    const disk = join(folder, "disk");
    const path = join(disk, "audit.log");
    await Deno.mkdir(disk);
    const run = async (...args: string[]) =>
      (await new Deno.Command(args[0]!, { args: args.slice(1), stdout: "null", stderr: "null" }).output()).success;
    if (!await run("mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", disk)) return; // Mounting requires root.
    try {
      const metrics = createMetrics({ process: false });
      const sink = await openAuditFile({ path, metrics, logger: silentLogger });
      for (const line of ["a", "b", "c"]) {
        sink.write(line.repeat(600_000));
        await sink.idle();
      }
      assert.ok(await run("mount", "-o", "remount,size=8m", disk));
      sink.write("d".repeat(600_000));
      await sink.close();
      const lines = (await Deno.readTextFile(path)).split("\n").map((l) => `${l.slice(0, 1)}${l.length}`);
      assert.deepEqual(lines, ["a600000", "d600000", "0"]);
      assert.match(await metrics.text(), /audit_dropped_total 2/);
    } finally {
      await run("umount", "-l", disk);
    }
  }));

Deno.test("audit: redacts tokens in the request path in linear time", () => {
  const lines: string[] = [];
  const sink = { write: (line: string) => void lines.push(line), idle: async () => {}, close: async () => {} };
  const audit = createAudit(parsePolicy(POLICY("- level: Metadata\n"), "p"), sink);
  const checkCpuLimit = startCpuLimit();
  const reject = (path: string) => audit.recordRejection({ method: "GET", path, headers: {} }, { code: 401 });
  reject(`/api/v1/secrets?${"?".repeat(30_000)}${"token".repeat(6_000)}`);
  // Linear redaction takes under a second. A quadratic implementation would take hours.
  checkCpuLimit();
  reject("/api/v1/secrets?a=1&access_token=abc&%74oken=x=y&x=%&token");
  assert.equal(
    JSON.parse(lines[1]!).requestURI,
    "/api/v1/secrets?a=1&access_token=REDACTED&%74oken=REDACTED&x=%&token",
  );
});

Deno.test("audit: omits a body that exceeds the depth limit and still records the response", async () => {
  let deep: object = {};
  for (let i = 0; i < 2_000; i++) deep = { a: deep };
  const events = await recordEvents(
    POLICY("- level: Request\n"),
    async (send) => void await send("POST", CONFIG_MAPS, deep),
  );
  assert.deepEqual(events.map((e) => [e.stage, e.responseStatus?.code, e.requestObject]), [
    ["RequestReceived", undefined, undefined],
    ["ResponseComplete", 400, undefined],
  ]);
});

Deno.test("openAuditFile: limits the total size of queued events and counts dropped events", () =>
  withTempDir(async (folder) => {
    const metrics = createMetrics({ process: false });
    const file = await openAuditFile({ path: join(folder, "a.log"), maxSizeMb: 1_000, metrics, logger: silentLogger });
    const line = "x".repeat(1024 * 1024);
    for (let i = 0; i < 70; i++) file.write(line);
    await file.idle();
    file.write(line);
    await file.close();
    assert.equal((await Deno.stat(join(folder, "a.log"))).size, 65 * (line.length + 1));
    assert.match(await metrics.text(), /convoy_apiserver_audit_dropped_total 6/);
  }));

Deno.test("audit: records the name of a created object at the Metadata level, including for Secrets", async () => {
  const events = await recordEvents(POLICY("- level: Metadata\n  omitStages: [RequestReceived]\n"), async (send) => {
    await send("POST", CONFIG_MAPS, { metadata: { name: "m" } });
    await send("POST", CONFIG_MAPS.replace("configmaps", "secrets"), {
      metadata: { name: "s" },
      stringData: { a: "b" },
    });
    await send("POST", CONFIG_MAPS, { metadata: { name: 5 } });
  });
  const ref = { namespace: "default", apiVersion: "v1" };
  assert.deepEqual(events.map((e) => e.objectRef), [
    { ...ref, resource: "configmaps", name: "m" },
    { ...ref, resource: "secrets", name: "s" },
    { ...ref, resource: "configmaps" },
  ]);
});
