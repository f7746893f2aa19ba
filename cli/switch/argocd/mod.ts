/** Stops, resumes and removes Argo CD's Applications for `convoy switch`. @module */
import { Buffer } from "node:buffer";
import { type Secret, SECRETS } from "../../../shared/api/mod.ts";
import { formatTitle, ignoreForbidden, ignoreNotFound, type KubeClient } from "../../../shared/kube/client/mod.ts";
import { entryKey } from "../../../shared/status/inventory/mod.ts";
import { readArgoDestination } from "../../../shared/convert/argocd/destination.ts";
import { listAll } from "../../common/list_all.ts";
import type { Adapter, Deployer } from "../adapter.ts";
import {
  type Application,
  APPLICATION_SETS,
  APPLICATIONS,
  type ApplicationSet,
  type Installation,
  listResources,
} from "./application.ts";
import { findParents, listChildren } from "./parents.ts";
import { planRemove } from "./remove.ts";
import { planResume } from "./resume.ts";
import { planStop } from "./stop.ts";

type Destination = NonNullable<Deployer["destination"]>;

const LOCAL_SERVER = /^https:\/\/kubernetes\.default\.svc(\.cluster\.local)?(:443)?\/?$/;

export const argocd: Adapter = {
  title: "Argo CD",
  async read(client) {
    const applications = await ignoreNotFound(Array.fromAsync(listAll<Application>(client, APPLICATIONS, {}))) ?? [];
    if (applications.length === 0) return [];
    const sets = await ignoreNotFound(Array.fromAsync(listAll<ApplicationSet>(client, APPLICATION_SETS, {}))) ?? [];
    const parents = applications.filter((application) => listChildren(application).length > 0);
    const clusters = await listClusters(client);
    const isLocal = (application: Application): boolean => !resolveDestination(application, clusters);
    const installation: Installation = { client, applications, parents, sets, isLocal };
    return applications.map((application): Deployer => ({
      title: formatTitle(application),
      object: application,
      objects: listResources(application).map(entryKey),
      destination: resolveDestination(application, clusters),
      // A stopped parent cannot revert the stop of its children.
      after: findParents(installation, application).map(formatTitle),
      planStop: async (context) => planStop(installation, application, context),
      planResume: (context) => planResume(installation, application, context),
      planRemove: async (context) => planRemove(installation, application, context),
    }));
  },
};

/** Returns the names and addresses in Argo CD's cluster Secrets, if the user may list them. */
async function listClusters(client: KubeClient): Promise<Destination[]> {
  const labelSelector = "argocd.argoproj.io/secret-type=cluster";
  const secrets = await ignoreForbidden(Array.fromAsync(listAll<Secret>(client, SECRETS, { labelSelector }))) ?? [];
  const decode = (text: string | undefined): string | undefined => text && Buffer.from(text, "base64").toString();
  return secrets.map(({ data }) => ({ name: decode(data?.["name"]), server: decode(data?.["server"]) }));
}

function resolveDestination({ spec }: Application, clusters: Destination[]): Destination | undefined {
  const { name, server } = readArgoDestination(spec.destination);
  const found = clusters.find((cluster) => server ? cluster.server === server : cluster.name === name) ??
    { name, server };
  return (found.server ? LOCAL_SERVER.test(found.server) : found.name === "in-cluster") ? undefined : found;
}
