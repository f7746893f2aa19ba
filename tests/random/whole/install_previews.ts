/** The objects with which a run has an environment and a plan for each pull request. @module */
import { NOTIFICATIONS, RELEASE_SETS, RELEASES } from "../../../shared/api/mod.ts";
import { SOURCE, TARGET_NAMESPACE } from "./model/fixtures.ts";
import { MAX_AGE_MS, PREVIEW } from "./model/pull_requests.ts";
import { GIT_HOST_PATH } from "../../harness/platform/platform.ts";
import type { World } from "./world.ts";

function getAddress({ platform, gitHost }: World): object {
  return { apiURL: platform.receiver.url + GIT_HOST_PATH, repository: gitHost!.server.repository };
}

function isPrefiltered({ apps }: World): boolean {
  return apps.some((app) => app.has("prefiltered"));
}

/** Returns `spec.pullRequests` of the GitRepository. */
export function buildListing(world: World): object {
  const filter = isPrefiltered(world) && { labels: [PREVIEW] };
  return { type: "GitHub", ...getAddress(world), maxAge: `${MAX_AGE_MS / 1000}s`, ...filter };
}

export async function installPreviews(world: World): Promise<void> {
  const buildSpec = (targetNamespace: string): object => ({
    source: { git: { repository: SOURCE, path: `apps/${PREVIEW}` } },
    render: { targetNamespace, substitute: { variables: { option: "v0" } } },
    timeout: "20s",
  });
  await world.create(RELEASES, PREVIEW, { ...buildSpec(TARGET_NAMESPACE), cluster: { name: PREVIEW } });
  const createNamespace = { deletionPolicy: "Delete" };
  await world.create(RELEASE_SETS, PREVIEW, {
    clusters: { names: [PREVIEW] },
    items: { pullRequests: { repository: SOURCE, ...!isPrefiltered(world) && { labels: [PREVIEW] } } },
    onUnmatch: "Delete",
    template: { spec: { ...buildSpec("pr-${{ item.number }}"), serviceAccountName: PREVIEW, createNamespace } },
  });
  await world.create(NOTIFICATIONS, PREVIEW, {
    type: "GitHub",
    secretRef: { name: "git-host" },
    commitStatus: { source: { name: SOURCE }, ...getAddress(world), plans: {} },
  });
}
