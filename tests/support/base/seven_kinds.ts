/** Returns this many objects of each of seven kinds, as one YAML file. `version` changes all of them. */
export function sevenKinds(count: number, version = "1"): string {
  const rbac = "rbac.authorization.k8s.io";
  const objects = Array.from({ length: count }, (_, i) => {
    const name = `part-${i}`;
    const template = { metadata: { labels: { name } }, spec: { containers: [{ name, image: "app:1" }] } };
    return [
      ...["ConfigMap", "Secret", "ServiceAccount"].map((kind) => ({ apiVersion: "v1", kind })),
      { apiVersion: "v1", kind: "Service", spec: { ports: [{ port: 80 }] } },
      { apiVersion: `${rbac}/v1`, kind: "Role" },
      { apiVersion: `${rbac}/v1`, kind: "RoleBinding", roleRef: { apiGroup: rbac, kind: "Role", name } },
      {
        apiVersion: "apps/v1",
        kind: "Deployment",
        spec: { replicas: 0, selector: { matchLabels: { name } }, template },
      },
    ].map((object) => JSON.stringify({ ...object, metadata: { name, labels: { version } } }));
  });
  return objects.flat().join("\n---\n");
}
