/** The files of a relay: a parent of a fixed commit, whose children read a value that siblings apply from the branch. @module */
import { API_VERSION } from "../../../../shared/api/mod.ts";
import type { App, Content } from "./app.ts";

export const RELAY_SOURCE = "fixed";
export const RELAY_PARENT = { cluster: { name: "convoy-hub" }, hub: { scope: "Fleet", maxDelete: 1 } };

/** A value starts with the folder that has it: that of a Release, of a set, or of a Release that exists for one commit. */
export const RELAY_SUPPLIERS = ["supplier", "fleet", "fleet", "guest", "supplier"];

export function buildRelay({ name, clusters }: App, { relayed }: Content, branch: string): Record<string, string> {
  const id = `relay-${name}`;
  const source = (repository: string, folder: string) => ({ git: { repository, path: `relay/${name}/${folder}` } });
  const own = (kind: string, suffix: string, spec: object) => ({
    apiVersion: API_VERSION,
    kind,
    metadata: { name: `${id}-${suffix}` },
    spec,
  });
  const map = (name: string, data = {}) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "default" },
    data,
  });
  const input = { kind: "ConfigMap", name: `${id}-input`, optional: true };
  const render = { substitute: { variablesFrom: [input] } };
  const cluster = { name: clusters[0] };
  const [folder] = relayed?.split("-") ?? [];
  // The dependency makes a supplier on the cluster slower than its reader.
  const supplier = (path: string) => ({ cluster, source: source(branch, path), dependsOn: [{ name: `${id}-values` }] });
  const objects = {
    "top/team": own("Release", "team", { ...RELAY_PARENT, source: source(RELAY_SOURCE, "team") }),
    "team/values": own("Release", "values", { ...RELAY_PARENT, source: source(branch, "values") }),
    "team/set": own("ReleaseSet", "set", {
      clusters: { names: clusters.slice(0, 1) },
      template: { spec: { source: source(RELAY_SOURCE, "app"), render } },
    }),
    "team/supplier": own("Release", "supplier", supplier("supplier")),
    "team/fleet": own("ReleaseSet", "fleet", {
      clusters: { names: clusters.slice(0, 1) },
      template: { spec: { source: source(branch, "fleet") } },
    }),
    ...folder === "guest" && { "top/guest": own("Release", "guest", supplier("guest")) },
    // A child moves between the top parent and one on the cluster.
    "top/local": own("Release", "local", { cluster, source: source(branch, "local"), hub: { maxDelete: 1 } }),
    [folder === "fleet" ? "local/moved" : "top/moved"]: own("Release", "moved", {
      cluster,
      source: source(branch, "moved"),
    }),
    "local/marker": map(`${id}-local`),
    "moved/marker": map(`${id}-moved`),
    "team/reader": own("Release", "reader", {
      cluster,
      source: source(branch, "reader"),
      render: { substitute: { variablesFrom: [{ ...input, clusterNamespace: "default" }] } },
    }),
    "supplier/marker": map(`${id}-marker`),
    "guest/marker": map(`${id}-guest`),
    "fleet/marker": map(`${id}-fleet`),
    ...relayed && { [`${folder}/input`]: map(`${id}-input`, { relayed }) },
    "reader/map": map(`${id}-reader`, { relayed: "${relayed:=none}" }),
    "values/marker": map(`${id}-marker`),
    ...relayed && { "values/input": map(`${id}-input`, { relayed }) },
    "app/map": map(id, { relayed: "${relayed:=none}" }),
  };
  return Object.fromEntries(
    Object.entries(objects).map(([path, object]) => [`relay/${name}/${path}.yaml`, JSON.stringify(object)]),
  );
}
