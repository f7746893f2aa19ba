/** Converts Argo CD's cluster Secrets, and resolves destinations to Clusters. @module */
import { parseReference } from "../../hub/mod.ts";
import type { Conversion } from "../conversion.ts";
import { removeCredentials } from "../credentials.ts";
import type { Fields } from "../fields.ts";
import { createName, Names } from "../names.ts";
import { findSecretKey, ignoreSecretType, readEntry, SECRET_TYPE_LABEL } from "./secret_data.ts";
import type { Destination } from "./destination.ts";

export const IN_CLUSTER = { name: "in-cluster", server: "https://kubernetes.default.svc" };

export interface ClusterReference {
  name: string;
  namespace?: string;
}

/** A cluster that has a Secret in Argo CD. */
export interface KnownCluster {
  /** The name of the Cluster. */
  name: string;
  argoName: string;
  server: string;
  labels: Record<string, string>;
  annotations: Record<string, string>;
}

export class Clusters {
  readonly list: KnownCluster[] = [];
  /** The Cluster on which Argo CD runs. The other Clusters are expected in the same namespace. */
  readonly local: ClusterReference;
  readonly #names = new Names();

  /** @param option the value of `--cluster` */
  constructor(private readonly option: string | undefined) {
    this.local = parseReference(option ?? IN_CLUSTER.name);
    this.#names.claim(IN_CLUSTER.server, this.local.name);
  }

  /** Converts a Secret of the type `cluster`. The Cluster gets none of its credentials. */
  convert(conversion: Conversion): void {
    const secret = conversion.fields;
    ignoreSecretType(secret);
    const server = normalize(
      readEntry(secret, "server") ?? findSecretKey(secret, "server").fail("", "is missing or encrypted"),
    );
    const argoName = readEntry(secret, "name") ?? getHost(server);
    const isLocal = server === IN_CLUSTER.server;
    const name = isLocal ? this.local.name : this.#names.claim(server, argoName);
    for (const key of ["config", "shard", "clusterResources"]) findSecretKey(secret, key).ignore("");
    for (const key of ["namespaces", "project"]) {
      if (readEntry(secret, key)) {
        findSecretKey(secret, key).drop("", "RESTRICTION LOST: limit the Cluster with a Grant");
      }
    }
    const metadata = conversion.copyMetadata() as Partial<Pick<KnownCluster, "labels" | "annotations">>;
    // ApplicationSets often select clusters by this label.
    const labels = { ...metadata.labels, [SECRET_TYPE_LABEL]: "cluster" };
    const { annotations } = metadata;
    this.list.push({ name, argoName, server, labels, annotations: annotations ?? {} });
    if (this.local.namespace !== undefined || (isLocal && this.option !== undefined)) {
      // Applying a Cluster would overwrite the connection settings of the existing one.
      secret.drop("metadata", `no Cluster is printed because of --cluster: add the labels and annotations to ${name}`);
      return;
    }
    conversion.add("Cluster", name, { kubeconfigSecretRef: { name: `${name}-kubeconfig` } }, { labels, annotations });
    conversion.secrets.set(`${name}-kubeconfig`, `create it with: convoy cluster add CONTEXT --name ${name}`);
  }

  /** Returns the Cluster of a destination. `field` is its position, for messages. */
  resolve({ server, name }: Destination, field: Fields): ClusterReference {
    if (server && name) field.fail("", "set either server or name, not both");
    const url = server && normalize(server);
    const known = this.list.find((cluster) => url ? cluster.server === url : cluster.argoName === name);
    if (known) return { ...this.local, name: known.name };
    if (url === IN_CLUSTER.server || name === IN_CLUSTER.name) return this.local;
    const guessed = createName([url ? getHost(url) : name ?? field.fail("", "server or name is required")]);
    field.note("", `found no cluster Secret: register it with convoy cluster add CONTEXT --name ${guessed}`);
    return { ...this.local, name: guessed };
  }
}

function normalize(server: string): string {
  return removeCredentials(server).replace(/\/+$/, "").replace(
    /(?<=\/\/kubernetes\.default\.svc)(\.cluster\.local)?(:443)?$/,
    "",
  );
}

function getHost(server: string): string {
  return server.replace(/^\w+:\/\//, "");
}
