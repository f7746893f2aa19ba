/** The images and the chart in a Release's status are those of the revision that they name. @module */
import type { ReleaseVersion } from "../../../../shared/api/mod.ts";
import type { ReleaseModel, Snapshot } from "../model/release.ts";
import type { World } from "../world.ts";

export function checkImages(world: World, release: ReleaseModel): void {
  const { metadata, status } = world.readRelease(release) ?? {};
  // The status of a restored Release describes the backup until it has caught up.
  if (!status || metadata!.annotations?.["convoy.kumodo.io/restored"]) return;
  const { app, live } = release;
  const { running, rollout } = status.versions ?? {};
  const report = (message: string): void =>
    world.report({
      rule: "claim/images",
      message: `${release.name} has ${JSON.stringify(status.versions)}, but ${message}`,
      release,
    });
  const wasDeployed = ({ images = [] }: ReleaseVersion, { objects, imagePatch = "v0" }: Snapshot): boolean =>
    objects["web"] !== undefined &&
    images.toSorted().join() === [`side:${imagePatch}`, ...objects["web"].split(" ").toSpliced(1, 1)].sort().join();

  for (const version of [running ?? [], rollout ?? []].flat()) {
    const { renderRef, chart, images = [] } = version;
    const row = [...status.renders ?? [], ...status.history ?? []].find((row) => row.renderRef === renderRef);
    if (!row) continue;
    world.reporters.add("images");
    const revision = app.findRevision(row.revision);
    const expected = world.listVersions(app).filter((version) => app.isAt(version.revision, revision))
      .map((version) => release.render(version)["web"]?.split(" ")[0] ?? "");
    // A mutation changes only the other image.
    const shown = images.filter((image) => image.startsWith("web:")).join();
    if (!expected.includes(shown)) report(`${row.revision} renders to the images ${[...new Set(expected)]}`);
    const selected = row.images?.["agent"];
    if (app.has("tagged") && shown && !images.some((image) => image === selected)) {
      report(`its Render records the selection ${selected}`);
    }
    // An empty directory is no chart.
    if ((chart !== undefined) !== (app.has("helm") && shown !== "")) report(`it has ${chart ? "no" : "a"} chart`);
    // Several versions of a chart can result in one Render.
    const chartVersions = app.isInGit ? ["1.0.0"] : world.listVersions(app)
      .filter((version) => (release.render(version)["web"]?.split(" ")[0] ?? "") === shown).map(({ revision }) =>
        `1.0.${app.revisions.indexOf(revision)}`
      );
    if (chart && !chartVersions.includes(chart.version)) report(`the charts with that image are ${chartVersions}`);
  }
  if (!running?.images) return;
  if (!release.snapshots.some((snapshot) => wasDeployed(running, snapshot))) report("these images have never run");
  // A status for an earlier generation says that it is outdated.
  if (
    status.observedGeneration === metadata!.generation && !rollout && live.objects["web"] && !wasDeployed(running, live)
  ) {
    report(`the cluster has ${live.objects["web"]} and side:${live.imagePatch ?? "v0"}`);
  }
}
