import assert from "node:assert/strict";
import { join } from "node:path";
import { crd, custom } from "../../../tests/support/observer/fixtures.ts";
import { runCommandLine } from "../../program.ts";

const APP = custom("App", {});
const APP_KIND = { group: "demo.example", kind: "App" };
const healthRule = (name: string, spec: object) => ({
  kind: "HealthRule",
  metadata: { name },
  spec: { ...APP_KIND, ...spec },
});

/** Runs `convoy health` on files with these YAML documents. */
async function health(objects: unknown[], rules?: unknown[], output = "json"): Promise<{ code: number; text: string }> {
  const dir = await Deno.makeTempDir();
  const args = ["health", "-o", output];
  const lines: string[] = [];
  try {
    for (const [flag, documents] of Object.entries({ filename: objects, rules })) {
      if (!documents) continue;
      await Deno.writeTextFile(join(dir, flag), documents.map((d) => JSON.stringify(d)).join("\n---\n"));
      args.push(`--${flag}`, join(dir, flag));
    }
    const print = (text: string) => void lines.push(text);
    const version = { convoy: "0", deno: "0", platform: "p" };
    return { code: await runCommandLine(args, { print, printError: print, version }), text: lines.join("\n") };
  } finally {
    await Deno.remove(dir, { recursive: true });
  }
}

async function states(objects: unknown[], rules?: unknown[]): Promise<string[]> {
  const { code, text } = await health(objects, rules);
  assert.equal(code, 0, text);
  return JSON.parse(text).map(({ state }: { state: string }) => state);
}

Deno.test("convoy health prints one result per item in input order, also for malformed items", async () => {
  const list = { kind: "List", items: [null, { ...APP, metadata: 1, status: { phase: "Failed" } }, {}] };
  const typed = { apiVersion: "v1", kind: "ConfigMapList", items: [{}] };
  assert.deepEqual(await states([list, typed, [APP]]), ["Unknown", "Degraded", "Unknown", "Healthy", "Progressing"]);
  assert.match(
    (await health([APP], undefined, "table")).text,
    /STATE +MESSAGE\nApp +\S+ +x +Progressing .*rule: generic/,
  );
});

Deno.test("convoy health expects no status if a CRD in the input declares none", async () => {
  assert.deepEqual((await states([APP, custom("Other", {}), crd("App", {})])).slice(0, 2), ["Healthy", "Progressing"]);
});

Deno.test("convoy health evaluates the annotation, then a Release's rules, then HealthRules by name", async () => {
  const shared = [healthRule("b", { healthy: "true" }), healthRule("a", { degraded: "true" })];
  const release = { kind: "Release", spec: { healthRules: [{ ...APP_KIND, suspended: "true" }] } };
  const exempt = { ...APP, metadata: { annotations: { "convoy.kumodo.io/health": "Ignore" } } };
  assert.deepEqual(await states([APP, exempt], shared), ["Degraded", "Healthy"]);
  assert.deepEqual(await states([APP, exempt], [...shared, release]), ["Suspended", "Healthy"]);
});

Deno.test("convoy health rejects invalid rules and names the field", async () => {
  for (
    const [rule, error] of [
      [healthRule("a", { helthy: "true" }), /HealthRule "a": spec.helthy: unknown field/],
      [healthRule("a", { healthy: "true", message: "1" }), /spec.message: .* must return a string/],
      [healthRule("a", {}), /at least one of/],
      [APP, /has no HealthRule/],
    ] as const
  ) {
    const { code, text } = await health([APP], [rule]);
    assert.equal(code, 1);
    assert.match(text, error);
  }
});
