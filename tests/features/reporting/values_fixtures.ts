/** A chart that reads its version from a ConfigMap, and the Releases that apply that ConfigMap. @module */
import { inGit, type SimulatedFleet, versioned } from "../../harness/simulated_fleet.ts";
import { app, canary, child, type Files, manifest } from "./commit_cases.ts";

/** Returns the files of a chart. `name` is the name of its folder, and of the ConfigMap that it renders. */
export const chart = (name: string) => ({
  [`${name}/Chart.yaml`]: `{apiVersion: v2, name: ${name}, version: 1.0.0}`,
  [`${name}/values.yaml`]: "version: default",
  [`${name}/templates/map.yaml`]: versioned(name, "{{ .Values.version }}"),
  [`${name}/templates/check.yaml`]: '{{ if eq .Values.version "bad" }}{{ fail "not supported" }}{{ end }}',
});
export const CHART = chart("chart");
export const reading = (source: object, reference: object = {}) => ({
  ...source,
  render: { helm: { valuesFrom: [{ kind: "ConfigMap", name: "values", key: "c1", optional: true, ...reference }] } },
});
export const set = (spec: object, fields: object = {}, name = "chart") =>
  manifest("ReleaseSet", name, { clusters: { names: ["c1"] }, template: { spec }, ...fields });
export const sibling = (spec: object) => ({ ...child("config", spec), "config/marker.yaml": versioned("marker", "1") });
export const IN_HUB = sibling({ hub: {}, cluster: { name: "convoy-hub" } });
export const onCluster = (version: string): Files => ({
  "config/values.yaml": JSON.stringify({ ...JSON.parse(versioned("values", "")), data: { c1: `version: ${version}` } }),
});
export const SLOW = app("db", "2-start-20s");
export const ON_CLUSTER = { clusterNamespace: "default" };
export const MARKER = { "config/marker.yaml": versioned("marker", "1") };
export const WITHOUT_WARNING = /^(?!.*warning).*rolled out/s;

/** The reader's cluster is in the last step. */
export const configSet = (last: object = {}, first: object = {}, fields: object = {}): Files => ({
  ...MARKER,
  ...manifest("ReleaseSet", "config", {
    clusters: { names: ["c1", "c2"] },
    template: { spec: inGit("config") },
    strategy: canary({ clusters: { names: ["c2"] }, ...first }, { clusters: { names: ["c1"] }, ...last }),
    ...fields,
  }),
});

/** Uses up the watches of a cluster, so that a reader notices a change only with its next poll. */
export async function exhaustWatches(fleet: SimulatedFleet): Promise<void> {
  for (const name of "abcde") {
    const variablesFrom = Array.from(
      { length: 10 },
      (_, i) => ({ kind: "ConfigMap", name: name + i, optional: true, ...ON_CLUSTER }),
    );
    await fleet.applyRelease(name, "c1", {
      ...inGit("filler"),
      render: { substitute: { variablesFrom, variables: { name } } },
    });
  }
  await fleet.run(10);
}
