/** The application and the ReleaseSet that the guides about rollouts share. @module */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { API_VERSION, RELEASE_SETS, type ReleaseSet } from "../../shared/api/mod.ts";
import { findCondition } from "../../shared/kube/controller/mod.ts";
import { eventually } from "../support/base/mod.ts";
import { DEPLOYMENTS, hasCondition, NS } from "../harness/system.ts";
import type { Guide } from "./harness/guide.ts";

/** Returns the file of an application that consists of one Deployment. */
export function application(name: string, image: string): Record<string, string> {
  const labels = { app: name };
  return {
    [`${name}/deployment.yaml`]: JSON.stringify({
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name, namespace: "default" },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [{ name, image }] } },
      },
    }),
  };
}

/** Changes an application's image in the reader's clone. */
export async function editImage(guide: Guide, name: string, image: string): Promise<void> {
  for (const [path, text] of Object.entries(application(name, image))) await writeFile(join(guide.cwd, path), text);
}

/** Changes an application's image and pushes the commit, as the reader does. */
export async function pushImage(guide: Guide, name: string, image: string): Promise<void> {
  await editImage(guide, name, image);
  await guide.sh(`git commit --quiet -am "Use ${image}"\ngit pull --quiet --rebase\ngit push --quiet`);
}

export async function readImage(guide: Guide, cluster: string, name: string): Promise<string | undefined> {
  return (await guide.read(cluster, DEPLOYMENTS, "default", name))?.spec.template.spec.containers[0].image;
}

export async function untilImage(guide: Guide, cluster: string, name: string, image: string): Promise<void> {
  await eventually(async () => await readImage(guide, cluster, name) === image, {
    timeout: 60_000,
    every: 100,
    on: `${name} to run ${image} on ${cluster}`,
  });
}

/** Waits until the Release's `Applied` condition has the status and the reason. */
export async function untilApplied(guide: Guide, name: string, status: string, reason: string): Promise<void> {
  await guide.system.until(name, (release) => hasCondition(release, "Applied", status, reason), reason);
}

/** Creates the ReleaseSet `shop`, with one step for each of the clusters `staging` and `prod`, and short soak periods. */
export async function addShop({ system }: Guide): Promise<void> {
  const names = ["staging", "prod"];
  await system.apply(RELEASE_SETS, {
    apiVersion: API_VERSION,
    kind: "ReleaseSet",
    metadata: { name: "shop", namespace: NS },
    spec: {
      clusters: { names },
      template: { spec: { source: { git: { repository: "apps", path: "shop" } } } },
      strategy: { steps: names.map((name) => ({ name, clusters: { names: [name] }, soak: "1s" })) },
    },
  });
}

/** Waits until the image has passed both steps of `shop`. */
export async function untilShopRuns(guide: Guide, image: string): Promise<void> {
  await untilImage(guide, "prod", "shop", image);
  await eventually(async () => {
    const { status } = await guide.system.client.get<ReleaseSet>(RELEASE_SETS, { namespace: NS, name: "shop" });
    return findCondition(status?.conditions, "RolloutSucceeded")?.status === "True";
  }, { timeout: 60_000, every: 100, on: "the rollout of shop" });
}

/** Lets a colleague push after each command. The commit changes a ConfigMap in another folder, and in those in `$SHARED`. */
export async function addColleague(guide: Guide): Promise<void> {
  const script = `
    [ -d ~/colleague ] || git clone --quiet ${guide.system.repository.url} ~/colleague
    cd ~/colleague
    git pull --quiet
    for name in other $SHARED; do
      mkdir -p $name
      echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $name}, data: {after: x$(git rev-parse HEAD)}}" >$name/settings.yaml
    done
    git add .
    git commit --quiet -m "Change the settings"
    git push --quiet`;
  await guide.addProgram("colleague", "sh", "-ec", script);
  guide.afterEachCommand("colleague");
}
