import assert from "node:assert/strict";

const IMPORT = `import { tuneAllocator } from "${new URL("./mod.ts", import.meta.url)}";`;

/** Runs a script in its own process, because the allocator's settings are global. */
async function run(permissions: readonly string[], script: string): Promise<void> {
  const url = `data:text/javascript,${encodeURIComponent(IMPORT + script)}`;
  const args = ["run", "--no-config", "--quiet", ...permissions, url];
  const { success, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();
  assert.ok(success, new TextDecoder().decode(stderr));
}

Deno.test("memory that is freed between live blocks is released", { ignore: Deno.build.os !== "linux" }, () =>
  run(
    ["-A"],
    `tuneAllocator();
    const blocks = Array.from({ length: 2000 }, () => new Uint8Array(60_000).fill(1));
    const peak = Deno.memoryUsage().rss, deadline = Date.now() + 60_000;
    blocks.forEach(({ buffer }, i) => i % 10 && buffer.transfer(0));
    while (Deno.memoryUsage().rss > peak - 2 ** 26) {
      if (Date.now() > deadline) throw new Error("the resident memory did not fall");
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    globalThis.blocks = blocks;`,
  ));

Deno.test("tuning the allocator does nothing without permission or without glibc", async () => {
  await run(["-A", "--deny-ffi"], "tuneAllocator();");
  await run(["-A"], 'Deno.dlopen = () => { throw new Error("not found"); }; tuneAllocator();');
});
