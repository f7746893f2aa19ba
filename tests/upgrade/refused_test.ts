/** Tests an upgrade of Convoy after the cluster has rejected a rollback and a Git revert. */
import assert from "node:assert/strict";
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { runConvoy } from "../harness/run_convoy.ts";
import { NS, SHORT_SETTLE_MS, targetResource } from "../harness/system.ts";
import { eventually } from "../support/base/mod.ts";
import { REFUSED, storageFiles } from "./deploy_refused.ts";
import { FIXTURES, openFixture, startConvoy, type TargetObject } from "./fixture.ts";

const STATEFUL_SETS = targetResource("apps", "v1", "statefulsets", "StatefulSet");

for (const { name } of Deno.readDirSync(FIXTURES)) {
  if (!name.includes("-refused")) continue;
  Deno.test(`the refused returns in ${name} continue only after a sync or a commit`, async (t) => {
    await using stack = new AsyncDisposableStack();
    const { dir, repository, target } = await openFixture(t, stack, name);
    const readImages = () =>
      Promise.all(
        REFUSED.map(async (namespace) =>
          (await target.get<TargetObject>(STATEFUL_SETS, { namespace, name: "db" })).spec!.template.spec.containers[0]!
            .image
        ),
      );
    await using convoy = await startConvoy(dir, "all", SHORT_SETTLE_MS);
    const run = async (line: string): Promise<string> => {
      const { code, err } = await runConvoy(convoy.ready.kubeconfig!, ...line.split(" "));
      assert.equal(code, 0, `convoy ${line}: ${err}`);
      return err;
    };
    // Push a commit that changes no manifest. Once its hash appears in a Release's status, the upgraded Convoy has
    // reconciled that Release and retried its apply.
    const notes = await repository.commit(Object.fromEntries(REFUSED.map((one) => [`${one}/web/README.md`, "Notes"])));
    await eventually(async () => {
      const { items } = await convoy.admin!.list<Release>(RELEASES, { namespace: NS });
      return items.every(({ status }) => JSON.stringify(status).includes(notes));
    });
    assert.deepEqual(await readImages(), ["app:2", "app:2"]);

    assert.match(
      await run("sync rollback --no-fetch --wait"),
      /db keeps the live value of \/spec\/volumeClaimTemplates/,
    );
    assert.deepEqual(await readImages(), ["app:1", "app:2"]);
    await run(`wait revert --revision ${await repository.commit(storageFiles("revert", "app:3", "1Gi"))}`);
    assert.deepEqual(await readImages(), ["app:1", "app:3"]);
  });
}
