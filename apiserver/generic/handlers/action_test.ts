import assert from "node:assert/strict";
import type { JsonObject } from "../../../shared/base/json/mod.ts";
import { failure } from "../../../shared/kube/client/mod.ts";
import { WIDGET, widget, WIDGETS, withServer } from "../../../tests/support/generic/server.ts";
import type { ActionHandler } from "../contract.ts";

const W = `${WIDGETS}/a`;

Deno.test("actions: can modify the object and return a custom response", async () => {
  const kind = {
    ...WIDGET,
    actions: {
      poke: {
        methods: ["POST"],
        async run(ctx: import("../contract.ts").ActionContext) {
          if (ctx.body?.reject) throw failure(422, "Invalid", "rejected");
          const after = await ctx.modify((o) => void ((o.spec as JsonObject).size = 5));
          return { ok: true, size: (after.spec as JsonObject).size! };
        },
      },
    },
  };
  await withServer(async (server) => {
    await server.create(WIDGETS, widget("a"));
    assert.deepEqual((await server.create(`${W}/poke`, {})).body, { ok: true, size: 5 });
    assert.equal((await server.create(`${W}/poke`, { reject: true })).status, 422);
    assert.equal((await server.create(`${W}/poke`, "{")).status, 400);
    assert.equal((await server.get(`${W}/poke`)).status, 405);
    assert.equal((await server.create(`${WIDGETS}/none/poke`, {})).status, 404);
    assert.equal((await server.create(`${W}/other`, {})).status, 404);
  }, { kinds: [kind] });
});

Deno.test("actions: a DELETE request is a dry run if its query or its DeleteOptions specify one", async () => {
  const reset: ActionHandler = {
    methods: ["DELETE"],
    run: (ctx) => ctx.modify((o) => void ((o.spec as JsonObject).size = 5)),
  };
  await withServer(async (server) => {
    const { body: before } = await server.create(WIDGETS, widget("a"));
    const requests: [string, JsonObject | undefined][] = [["?dryRun=All", undefined], ["", { dryRun: ["All"] }]];
    for (const [query, body] of requests) {
      assert.equal((await server.send("DELETE", `${W}/reset${query}`, { body })).status, 200);
      assert.deepEqual((await server.get(W)).body, before);
    }
    assert.equal((await server.send("DELETE", `${W}/reset`, { body: { dryRun: "All" } })).status, 400);
    await server.send("DELETE", `${W}/reset`, { body: { dryRun: [] } });
    assert.notDeepEqual((await server.get(W)).body, before);
  }, { kinds: [{ ...WIDGET, actions: { reset } }] });
});
