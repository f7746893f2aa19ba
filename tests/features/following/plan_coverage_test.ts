/**
 * Checks what a plan says about Argo CD or Flux objects in the repository that Convoy does not follow, such as those of
 * another cluster.
 */
import assert from "node:assert/strict";
import { formatPlanText, readPlanVerdict, restrictReport } from "../../../shared/api/plan/mod.ts";
import { fluxKustomization } from "../../harness/fixtures/local_plans.ts";
import { FLUX_REPOSITORY, fluxChart } from "../../support/following/repositories.ts";
import { testFollowing } from "../../support/following/root.ts";

testFollowing(
  "a plan names its roots, and the changed objects that they do not reach",
  FLUX_REPOSITORY,
  async (root) => {
    const { fleet } = root;
    const file = "other-cluster/apps.yaml";
    await root.push({ [file]: fluxKustomization("shop", "shop"), "shop/settings.txt": "1" });

    const covered = await fleet.plan({ "pay/release.yaml": fluxChart("pay", "2"), "README.md": "new" });
    assert.match(formatPlanText(covered), /The plan covers the entry point c1\./);
    assert.doesNotMatch(formatPlanText(covered), /No entry point reaches/);
    assert.deepEqual(restrictReport(covered, () => false).roots, []);

    const edited = await fleet.plan({ [file]: fluxKustomization("shop", "missing") });
    assert.equal(readPlanVerdict(edited), "PassedWithNotes");
    assert.match(
      formatPlanText(edited),
      /No entry point reaches .* in other-cluster\/apps.yaml, so their change was not checked/,
    );

    const deployed = formatPlanText(await fleet.plan({ "shop/settings.txt": "2" }));
    assert.match(deployed, /No entry point reaches .* in other-cluster\/apps.yaml, so the change of the folders/);
  },
);
