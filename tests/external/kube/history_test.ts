/** `deno task test:history` on a small history. */
import assert from "node:assert/strict";
import { configMap, deployment } from "../../harness/manifests.ts";
import { TestRepository } from "../../support/sources/repository.ts";
import { listMistakes } from "../history/compare.ts";
import { replayHistory } from "../history/replay.ts";
import { ownControlPlane } from "./suite.ts";

ownControlPlane.test("plans and commit statuses match the cluster, and the replay notices if they do not", async () => {
  await using stack = new AsyncDisposableStack();
  const dir = stack.adopt(await Deno.makeTempDir(), (dir) => Deno.remove(dir, { recursive: true }));
  const repository = await TestRepository.create(dir);
  await repository.commit({ "web/app.yaml": deployment("web"), "web/map.yaml": configMap("old", {}) });
  await repository.commit({ "web/app.yaml": deployment("web", { image: "img:2" }), "web/map.yaml": null });
  await repository.commit({ "api/map.yaml": configMap("new", {}) });
  await repository.commit({ "api/map.yaml": configMap("new", { "invalid key": "" }) });

  const options = { folder: repository.folder, ref: "main", commits: 3, paths: [], replacements: [], log() {} };
  const results = await Array.fromAsync(replayHistory(options));
  assert.deepEqual(results.flatMap(({ mistakes }) => mistakes), []);
  assert.deepEqual(results.map(({ plan }) => plan.hasPassed), [true, true, false]);
  assert.deepEqual(results.map(({ effects }) => effects.map((effect) => effect.replace(/ \S+$/, "")).sort()), [
    ["Changed Deployment.apps", "Delete ConfigMap", "Image Deployment.apps", "Restart Deployment.apps"],
    ["Added ConfigMap", "Added Namespace"],
    [],
  ]);

  const [update, addition, rejection] = results;
  const swapped = listMistakes(addition!.plan, update!.merge).join("\n");
  assert.match(swapped, /Planned, but did not happen: Added ConfigMap/);
  assert.match(swapped, /Happened, but was not planned: Delete ConfigMap/);
  assert.match(listMistakes(addition!.plan, rejection!.merge).join("\n"), /The check passed, but api\S+ was rejected/);
  const green = { ...rejection!.merge, statuses: update!.merge.statuses };
  assert.match(listMistakes(rejection!.plan, green).join("\n"), /The commit statuses are/);
});
