/** A chart with a database, for the tests of generated passwords. @module */
import { ignoreNotFound, type Resource, type Unstructured } from "../../../shared/kube/client/mod.ts";
import { type Application, CHART } from "../incidents/rollback_contents.ts";

export const STATEFUL_SETS: Resource = {
  group: "apps",
  version: "v1",
  plural: "statefulsets",
  kind: "StatefulSet",
  namespaced: true,
};

export const RANDOM = "randAlphaNum 16";
export const LOOKED_UP =
  'dig "data" "password" "" (lookup "v1" "Secret" .Release.Namespace "db") | b64dec | default (randAlphaNum 16)';

const CLAIM_SPEC = "{accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}";

/**
 * Returns the chart's files. The Helm value `noDatabase` omits the database and its Secrets, and `noWorkload` omits
 * only the StatefulSet.
 * @param password the template expression of the password
 */
export function databaseChart(password: string, claim: "Template" | "Plain" = "Template"): Record<string, string> {
  return {
    ...CHART,
    "web/templates/secret.yaml": `{{ if not .Values.noDatabase }}{{ $password := ${password} }}
apiVersion: v1
kind: Secret
metadata: {name: db}
stringData: {password: "{{ $password }}"}
---
apiVersion: v1
kind: Secret
metadata: {name: supplied}
stringData: {password: from-git}
---
apiVersion: v1
kind: Secret
metadata: {name: session}
stringData: {password: "{{ randAlphaNum 20 }}"}
{{ end }}`,
    "web/templates/db.yaml": `{{ if not (or .Values.noDatabase .Values.noWorkload) }}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata:
      labels: {app: db}
      annotations: {checksum: {{ include (print .Template.BasePath "/secret.yaml") . | sha256sum }}}
    spec:
      containers: [{name: db, image: "db:1", envFrom: [{secretRef: {name: db}}, {secretRef: {name: supplied}}]}]
${
      claim === "Template"
        ? `  volumeClaimTemplates: [{metadata: {name: data}, spec: ${CLAIM_SPEC}}]`
        : `      volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data-db-0}
spec: ${CLAIM_SPEC}`
    }
{{ end }}`,
  };
}

export function readDatabase({ cluster }: Application): Promise<Unstructured | undefined> {
  return ignoreNotFound(cluster.get<Unstructured>(STATEFUL_SETS, { namespace: "default", name: "db" }));
}

export async function readPassword(app: Application, name = "db"): Promise<string | undefined> {
  return (await app.readSecret(name))?.["password"];
}
