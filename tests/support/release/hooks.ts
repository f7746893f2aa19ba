/** Manifests and observations for tests of hooks. @module */
import type { Simulation } from "../../harness/simulation.ts";

type Annotations = Record<string, string>;

/** Returns the annotations of a Helm hook. */
export function helmHook(events: string, policy?: string, weight = 0): Annotations {
  return {
    "helm.sh/hook": events,
    "helm.sh/hook-weight": `${weight}`,
    ...(policy && { "helm.sh/hook-delete-policy": policy }),
  };
}

/** Adds annotations to a manifest whose metadata is in flow style. */
export function annotated(manifest: string, annotations: Annotations): string {
  return manifest.replace("metadata: {", `metadata: {annotations: ${JSON.stringify(annotations)}, `);
}

/** Returns a Job manifest. On a simulated cluster, the Job fails if its image tag is `broken`. */
export function job(
  name: string,
  annotations: Annotations,
  { image = "img:1", namespace = "default", suspend = false } = {},
): string {
  return `apiVersion: batch/v1
kind: Job
metadata: {name: ${name}, namespace: ${namespace}, annotations: ${JSON.stringify(annotations)}}
spec:
  backoffLimit: 0
  suspend: ${suspend}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: "${image}"}]}}
`;
}

/** Returns the Jobs, ConfigMaps and Deployments created (`+name`) and deleted (`-name`) by `change`, in order. */
export async function changesOf(world: Simulation, change: () => Promise<unknown>, calmMs = 60_000): Promise<string> {
  const from = world.target.changes.length;
  await change();
  await world.runUntilIdle(calmMs);
  return world.target.changes.slice(from).filter(({ key }) =>
    /\/(jobs|configmaps|deployments)\/.*(?<!\.crt)$/.test(key)
  )
    .map(({ type, key }) => `${type === "CREATE" ? "+" : "-"}${key.split("/").at(-1)}`).join(" ");
}
