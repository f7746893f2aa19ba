import assert from "node:assert/strict";
import { dirname, relative } from "node:path";
import { findViolations } from "./check_imports.ts";

/** Checks a repository in which each key has type-only imports of the listed files. */
function check(imports: Record<string, string[]>): string {
  return findViolations(
    new Map(
      Object.entries(imports).map(([file, targets]) => [
        file,
        targets.map((target) => `import type {\n  X,\n} from "./${relative(dirname(file), target)}";`).join("\n"),
      ]),
    ),
  ).join("\n");
}

Deno.test("imports of lower layers and of a role's own files are allowed", () => {
  assert.equal(
    check({
      "controllers/release/a.ts": ["shared/kube/client/mod.ts", "controllers/release/b.ts"],
      "controllers/sources/gitrepository/a.ts": ["controllers/sources/common/mod.ts"],
      "observer/drift/a.ts": ["observer/live/mod.ts"],
      "apiserver/start.ts": ["apiserver/auth/mod.ts"],
      "apiserver/startup/a.ts": ["apiserver/auth/mod.ts"],
      "shared/api/a.ts": ["shared/base/json/mod.ts"],
      "shared/api/a_test.ts": ["tests/support/base/mod.ts"],
    }),
    "",
  );
});

Deno.test("imports of another role, a higher layer or test support are rejected", () => {
  for (
    const [file, target] of [
      ["observer/drift/a.ts", "observer/health/mod.ts"],
      ["controllers/release/a.ts", "controllers/sources/charts/mod.ts"],
      ["controllers/release/a.ts", "apiserver/mod.ts"],
      ["apiserver/simcluster/a.ts", "apiserver/mod.ts"],
      ["apiserver/convoy/a.ts", "apiserver/auth/mod.ts"],
      ["apiserver/auth/a.ts", "apiserver/startup/b.ts"],
      ["apiserver/storage/a.ts", "apiserver/generic/mod.ts"],
      ["shared/kube/client/a.ts", "apiserver/mod.ts"],
      ["shared/kube/client/a.ts", "shared/api/mod.ts"],
      ["shared/kube/ssa/a.ts", "shared/base/json/mod.ts"],
      ["cli/a.ts", "tests/support/base/mod.ts"],
    ] as const
  ) assert.match(check({ [file]: [target] }), /must not depend on/, `${file} imports ${target}`);
});

Deno.test("an import that bypasses a module's mod.ts is rejected", () => {
  assert.match(
    check({ "observer/drift/a.ts": ["shared/api/kinds/types.ts"], "shared/api/mod.ts": [] }),
    /import shared\/api\/mod.ts instead/,
  );
});

Deno.test("file cycles and folder cycles are rejected", () => {
  assert.equal(
    check({ "cli/a.ts": ["cli/b.ts"], "cli/b.ts": ["cli/a.ts"] }),
    "import cycle: cli/a.ts -> cli/b.ts -> cli/a.ts",
  );
  assert.equal(
    check({ "cli/x/a.ts": ["cli/y/b.ts"], "cli/y/c.ts": ["cli/x/d.ts"] }),
    "import cycle: cli/x (a.ts) -> cli/y (c.ts) -> cli/x",
  );
});
