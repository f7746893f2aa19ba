/** Describes what an application has to do with other teams' work. @module */
import { type Release, RELEASES } from "../../shared/api/mod.ts";
import { getRolloutCondition, hasRolledOut, readReleaseState } from "../../shared/api/state/mod.ts";
import { formatNames } from "../../shared/base/format/mod.ts";
import { ignoreForbidden, type KubeClient } from "../../shared/kube/client/mod.ts";
import { type Application, formatApplication, isSet } from "../../shared/relations/mod.ts";

/** Names the Releases whose deletions wait for the application. One that has rolled out its newest revision holds none. */
export async function describeWaiting(client: KubeClient, application: Application): Promise<string[]> {
  const isDone = isSet(application)
    ? getRolloutCondition(application)?.status === "True"
    : hasRolledOut(readReleaseState(application)) && !application.status?.pin;
  const { namespace = "" } = application.metadata;
  const list = isDone ? undefined : await ignoreForbidden(client.list<Release>(RELEASES, { namespace }));
  const names =
    list?.items.filter(({ status }) => status?.heldBy?.includes(formatApplication(application))).map(({ metadata }) =>
      metadata.name
    ) ?? [];
  return names.length > 0
    ? [`These Releases keep removed objects until this ${application.kind} proceeds: ${formatNames(names)}`]
    : [];
}
