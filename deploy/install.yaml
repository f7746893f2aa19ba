# Generated from deploy/chart by "deno task generate". Do not edit. See docs/operations/installation.md.
#
#   kubectl create namespace convoy-system
#   sed 's|localhost/convoy:dev|YOUR-IMAGE|' deploy/install.yaml | kubectl apply -f -
#
# The Namespace is omitted so that "kubectl delete -f" keeps Convoy's volume and encryption key.
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: convoy-apiserver
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: apiserver
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: convoy-controller-manager
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: controller-manager
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: convoy-observer
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: observer
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: convoy-storage-record
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
data:
  endpoints: ""
  keysSecret: convoy-keys
  mode: aggregated
  store: PersistentVolumeClaim data-convoy-apiserver-0
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "convoy:convoy-system:apiserver"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    verbs: [get, patch, delete]
    resourceNames: [v1alpha1.convoy.kumodo.io]
  - apiGroups: [""]
    resources: [namespaces, secrets]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "convoy:convoy-system:observer:local"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  # Drift detection sends dry-run applies, which need the same permissions as real ones.
  - apiGroups: ["*"]
    resources: ["*"]
    verbs: [get, list, watch, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, clusterroles]
    verbs: [bind, escalate]
  # For Releases with spec.serviceAccountName.
  - apiGroups: [""]
    resources: [serviceaccounts, groups]
    verbs: [impersonate]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "convoy:convoy-system:controller-manager"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releasesets, releaseinventories, renders, healthrules, grants, clusters, gitrepositories, helmregistries, ociregistries, notifications]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, clusters]
    verbs: [update]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releaseinventories, renders, gitrepositories]
    verbs: [create, patch, delete]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/freeze-override]
    verbs: [use]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/status]
    verbs: [get, patch]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/status, releasesets/status, gitrepositories/status, helmregistries/status, ociregistries/status, notifications/status, plans/status]
    verbs: [get, update]
  - apiGroups: [convoy.kumodo.io]
    resources: [plans]
    verbs: [get, list, watch, create, delete]
  # A plan is limited to the permissions of its requester.
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets, configmaps, namespaces]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/kubeconfig]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, update]
  # For Releases with spec.hub.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [impersonate]
    resourceNames: [convoy-gitops]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "convoy:convoy-system:observer"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releasesets, releaseinventories, renders, healthrules, grants, clusters]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/status, releaseinventories]
    verbs: [get, patch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/sync]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/kubeconfig]
    verbs: [get]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch, update]
  # For Releases with spec.hub.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [impersonate]
    resourceNames: [convoy-gitops]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: convoy:view
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [convoy.kumodo.io]
    resources:
      - releaseinventories
      - healthrules
      - grants
      - releases/source
      - releasesets/source
      - releases
      - releases/status
      - releasesets
      - releasesets/status
      - clusters
      - clusters/status
      - gitrepositories
      - gitrepositories/status
      - helmregistries
      - helmregistries/status
      - ociregistries
      - ociregistries/status
      - notifications
      - notifications/status
    verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: convoy:edit
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [convoy.kumodo.io]
    resources:
      - releaseinventories
      - healthrules
      - grants
      - releases/source
      - releasesets/source
      - releases
      - releases/status
      - releasesets
      - releasesets/status
      - clusters
      - clusters/status
      - gitrepositories
      - gitrepositories/status
      - helmregistries
      - helmregistries/status
      - ociregistries
      - ociregistries/status
      - notifications
      - notifications/status
    verbs: [get, list, watch]
  # Renders and Plans can contain Secret data.
  - apiGroups: [convoy.kumodo.io]
    resources: [renders, plans]
    verbs: [get, list, watch]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/render, releases/values, releases/diff, releasesets/diff, plans/diff]
    verbs: [get]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/objects, releases/log]
    verbs: [get]
  # Renders, inventories and status are omitted, because they determine what Convoy applies and deletes.
  - apiGroups: [convoy.kumodo.io]
    resources: [releases, releasesets, clusters, gitrepositories, helmregistries, ociregistries, notifications, plans]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/sync, releases/lifecycle, releasesets/approve, releasesets/sync]
    verbs: [create]
  - apiGroups: [convoy.kumodo.io]
    resources: [releases/pin, releases/mutations, releasesets/pin]
    verbs: [update, delete]
  - apiGroups: [convoy.kumodo.io]
    resources: [clusters/freeze-override]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: convoy:manage-grants
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
  - apiGroups: [convoy.kumodo.io]
    resources: [grants]
    verbs: [create, update, patch, delete, deletecollection]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "convoy:convoy-system:apiserver"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "convoy:convoy-system:apiserver"
subjects:
  - kind: ServiceAccount
    name: convoy-apiserver
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "convoy:convoy-system:apiserver:system:auth-delegator"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "system:auth-delegator"
subjects:
  - kind: ServiceAccount
    name: convoy-apiserver
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "convoy:convoy-system:controller-manager:local:cluster-admin"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "cluster-admin"
subjects:
  - kind: ServiceAccount
    name: convoy-controller-manager
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "convoy:convoy-system:observer:local"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "convoy:convoy-system:observer:local"
subjects:
  - kind: ServiceAccount
    name: convoy-observer
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "convoy:convoy-system:controller-manager"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "convoy:convoy-system:controller-manager"
subjects:
  - kind: ServiceAccount
    name: convoy-controller-manager
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "convoy:convoy-system:observer"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "convoy:convoy-system:observer"
subjects:
  - kind: ServiceAccount
    name: convoy-observer
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "convoy:convoy-system:apiserver"
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  # RBAC cannot limit create to a name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      - convoy-keys
  # Each observer shard has its own Leases for its heartbeats and its address, so their names are not known in advance.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "convoy:convoy-system:controller-manager"
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update, patch]
  # For the heartbeats of the observer's shards.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list]
  # For the key that authenticates artifact downloads.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "convoy:convoy-system:observer"
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "convoy:convoy-system:apiserver"
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "convoy:convoy-system:apiserver"
subjects:
  - kind: ServiceAccount
    name: convoy-apiserver
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "convoy:convoy-system:apiserver:extension-apiserver-authentication-reader"
  namespace: "kube-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "extension-apiserver-authentication-reader"
subjects:
  - kind: ServiceAccount
    name: convoy-apiserver
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "convoy:convoy-system:controller-manager"
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "convoy:convoy-system:controller-manager"
subjects:
  - kind: ServiceAccount
    name: convoy-controller-manager
    namespace: "convoy-system"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "convoy:convoy-system:observer"
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "convoy:convoy-system:observer"
subjects:
  - kind: ServiceAccount
    name: convoy-observer
    namespace: "convoy-system"
---
apiVersion: v1
kind: Service
metadata:
  name: convoy-apiserver
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: apiserver
spec:
  type: ClusterIP
  selector:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/component: apiserver
  ports:
    - {name: https, port: 443, targetPort: https}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: convoy-controller-manager
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: controller-manager
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: convoy
      app.kubernetes.io/instance: "convoy"
      app.kubernetes.io/component: controller-manager
  template:
    metadata:
      labels:
        app.kubernetes.io/component: controller-manager
        app.kubernetes.io/instance: convoy
        app.kubernetes.io/name: convoy
    spec:
      serviceAccountName: convoy-controller-manager
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: convoy
          image: "localhost/convoy:dev"
          imagePullPolicy: IfNotPresent
          args:
            - run
            - --role=controller-manager
            - --system-namespace=convoy-system
            - --data-dir=/var/lib/convoy
            - --metrics-listen=0.0.0.0:8080
            - --log-level=info
            - --log-format=json
            - --leader-elect
            - --advertise-address=$(POD_IP)
            - --notification-hosts=hooks.slack.com,*.environment.api.powerplatform.com,*.logic.azure.com,api.github.com,gitlab.com
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
          ports:
            - {name: metrics, containerPort: 8080}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 5
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/convoy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: convoy-observer
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: observer
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: convoy
      app.kubernetes.io/instance: "convoy"
      app.kubernetes.io/component: observer
  template:
    metadata:
      labels:
        app.kubernetes.io/component: observer
        app.kubernetes.io/instance: convoy
        app.kubernetes.io/name: convoy
    spec:
      serviceAccountName: convoy-observer
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: convoy
          image: "localhost/convoy:dev"
          imagePullPolicy: IfNotPresent
          args:
            - run
            - --role=observer
            - --system-namespace=convoy-system
            - --data-dir=/var/lib/convoy
            - --metrics-listen=0.0.0.0:8080
            - --log-level=info
            - --log-format=json
            - --leader-elect
            - --advertise-address=$(POD_IP)
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
            - {name: CONVOY_INSPECT_LISTEN, value: "0.0.0.0:7444"}
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: inspect, containerPort: 7444}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 5
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 50m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/convoy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: data
          emptyDir: {}
        - name: tmp
          emptyDir: {}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: convoy-apiserver
  namespace: "convoy-system"
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
    app.kubernetes.io/component: apiserver
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: convoy
      app.kubernetes.io/instance: "convoy"
      app.kubernetes.io/component: apiserver
  template:
    metadata:
      labels:
        app.kubernetes.io/component: apiserver
        app.kubernetes.io/instance: convoy
        app.kubernetes.io/name: convoy
    spec:
      serviceAccountName: convoy-apiserver
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: convoy
          image: "localhost/convoy:dev"
          imagePullPolicy: IfNotPresent
          args:
            - run
            - --role=apiserver
            - --system-namespace=convoy-system
            - --data-dir=/var/lib/convoy
            - --metrics-listen=0.0.0.0:8080
            - --log-level=info
            - --log-format=json
            - --listen=0.0.0.0:7443
            - --keys-secret=convoy-keys
            - --kubeconfig-out=/tmp/kubeconfig
            - --tls-san=convoy-apiserver.convoy-system.svc
            - --encrypt
            - --local-cluster=local
            - --aggregated
            - --api-service=v1alpha1.convoy.kumodo.io
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
          ports:
            - {name: metrics, containerPort: 8080}
            - {name: https, containerPort: 7443}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 5
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 100m
              memory: 256Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: data, mountPath: /var/lib/convoy}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
  serviceName: convoy-apiserver
  # With OrderedReady, a pod that cannot start would block the update that fixes it.
  podManagementPolicy: Parallel
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: v1alpha1.convoy.kumodo.io
  labels:
    app.kubernetes.io/name: convoy
    app.kubernetes.io/instance: "convoy"
    app.kubernetes.io/version: "0.6.0"
spec:
  # Convoy's API server sets caBundle.
  group: convoy.kumodo.io
  version: v1alpha1
  groupPriorityMinimum: 1000
  versionPriority: 15
  service:
    name: convoy-apiserver
    namespace: "convoy-system"
    port: 443
