# No public image exists. Build one with `deno task image` and push it to your registry.
image:
  repository: localhost/convoy
  tag: dev
  # Takes precedence over the tag.
  digest: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# Prefix of object names. The default is derived from the release name.
fullnameOverride: ""

# aggregated: the hosting cluster serves Convoy's API, with its own users, RBAC and Secrets.
# standalone: Convoy has a separate endpoint, users, RBAC and Secrets.
mode: aggregated

# Runs two replicas of each process, with disruption budgets. Requires etcd.endpoints.
highAvailability:
  enabled: false

# The volume for SQLite, which is kept on uninstall. Unused with etcd.
persistence:
  # If false, all Convoy objects are lost whenever the API server's pod is replaced.
  enabled: true
  size: 8Gi
  # Empty selects the default StorageClass, and "-" selects none.
  storageClass: ""
  existingClaim: ""

# An external etcd, which replaces SQLite.
etcd:
  # For example, https://etcd-0.etcd:2379.
  endpoints: []
  prefix: /convoy
  tls:
    # Secret with the key ca.crt.
    caSecret: ""
    # Secret with the keys tls.crt and tls.key.
    clientSecret: ""
    # Name to verify in etcd's certificate. The default is the endpoint's host.
    serverName: ""
  auth:
    username: ""
    # Secret with the key password.
    passwordSecret: ""

# Allows an upgrade to use another store. Set it to the value that the rejected upgrade prints.
confirmStorageChange: ""

# Encrypts Secrets, Renders and Plans in Convoy's store.
encryption:
  enabled: true

# Registers the hosting cluster as a Cluster in the release's namespace.
localCluster:
  enabled: true
  name: local
  # The ClusterRole with which Convoy deploys to the hosting cluster. Empty binds none.
  clusterRole: cluster-admin

rbac:
  # Adds Convoy's kinds to the hosting cluster's view, edit and admin roles. Setting spec.inCluster is never included.
  aggregateToDefaultRoles: true

# The web UI for a team. See docs/guides/share-the-web-ui.md.
ui:
  # The address that users open, such as https://convoy.example.com. Setting it creates a Service with plain HTTP, and adds links to notifications.
  url: ""
  # Without an issuer, users sign in with a token. The redirect URI is URL/ui/callback.
  oidc:
    issuerUrl: ""
    clientId: ""
    # Secret with the key client-secret. Leave it empty for a public client.
    existingSecret: ""
    usernameClaim: email
    groupsClaim: groups
    # RBAC subjects start with these prefixes, so that the issuer cannot name an existing user or group.
    usernamePrefix: "oidc:"
    groupsPrefix: "oidc:"
    # Scopes in addition to those of the claims. offline_access requests a refresh token.
    extraScopes: [offline_access]
    # The exact scopes, such as [openid, email]. They replace those of the claims and extraScopes.
    scopes: []
    # Claims that a token must have, such as {hd: example.com}.
    requiredClaims: {}
  service:
    type: ClusterIP
    annotations: {}
  ingress:
    enabled: false
    className: ""
    # Secret with the certificate for the host of ui.url. Empty leaves the certificate to the ingress controller.
    tlsSecret: ""
    annotations: {}
  # Requires the Gateway API.
  httpRoute:
    enabled: false
    # The Gateway's HTTPS listener, such as [{name: public, namespace: gateways, sectionName: https}].
    parentRefs: []
    annotations: {}

# Exec plugins and Docker credential helpers for the controller manager and the observer. See docs/operations/credentials.md.
credentialPlugins:
  # The allowlist. Each entry has command, namespaces and servers, and optionally args, env and inheritEnv.
  # An entry for sops has keys instead of servers. See docs/reference/sops.md.
  allow: []
  # An image with cp, whose /plugins directory is copied to /plugins in the pods.
  image: ""

notifications:
  # The hosts that Notifications and checks may call: HOST, *.DOMAIN, HOST:PORT or http://HOST:PORT. See docs/reference/notifications.md.
  allowedHosts:
    - hooks.slack.com
    - "*.environment.api.powerplatform.com"
    - "*.logic.azure.com"
    - api.github.com
    - gitlab.com

# Quotas and allowed source hosts. The first entry that matches a namespace applies, and a change restarts the pods.
# Each entry has namespaces, and optionally maxReleases, maxReleaseSets, maxSources and sourceHosts.
# See docs/guides/give-a-team-access.md.
namespaceLimits: []

# Environment variables for all processes. A variable of the same name in a process's own extraEnv takes precedence.
extraEnv: []

# The proxy for outgoing HTTPS connections.
proxy:
  # For example, http://proxy.example.com:3128.
  url: ""
  # Hosts, domains and CIDR ranges to reach directly, in addition to the hosting cluster's API and Service names.
  noProxy: []

# A ConfigMap with CA certificates to trust in addition to the public ones.
caBundle:
  configMap: ""
  key: ca.crt

log:
  level: info
  format: json

# Use "::" in an IPv6 cluster.
listenAddress: 0.0.0.0

# Where security.openshift.io/v1 is served, the chart omits each ID that is 65532, so that OpenShift assigns it.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
# Keeps the ID 65532 on OpenShift. The ServiceAccounts then need an SCC such as nonroot-v2.
keepIdsOnOpenShift: false

apiserver:
  service:
    type: ClusterIP
    # In standalone mode, a fixed address lets the other processes connect without cluster DNS.
    clusterIP: ""
    annotations: {}
  # The pod's ports. In aggregated mode, the control plane must reach https. See docs/operations/platforms.md.
  ports: {https: 7443, ui: 7080, metrics: 8080}
  # Opens the ports on the node, for a control plane that cannot reach pod addresses. Each replica needs its own node.
  hostNetwork: false
  # The default is ClusterFirst, or ClusterFirstWithHostNet with hostNetwork.
  dnsPolicy: ""
  # Additional DNS names and IP addresses for the serving certificate.
  tlsSANs: []
  # Number of pods. The default is 1, or 2 with highAvailability.
  replicas: null
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 2Gi}
  serviceAccount:
    annotations: {}
  # Additional flags of `convoy run`.
  extraArgs: []
  extraEnv: []
  extraEnvFrom: []
  extraVolumes: []
  extraVolumeMounts: []
  initContainers: []
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  # By default, several replicas prefer different nodes (affinity) and zones (topologySpreadConstraints).
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  hostAliases: []

controllerManager:
  ports: {metrics: 8080}
  replicas: null
  # Divides the Clusters among several replicas. If false, one replica works and the others stand by.
  sharding: true
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 2Gi}
  serviceAccount:
    annotations: {}
  extraArgs: []
  extraEnv: []
  extraEnvFrom: []
  extraVolumes: []
  extraVolumeMounts: []
  initContainers: []
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  hostAliases: []

observer:
  ports: {inspect: 7444, metrics: 8080}
  replicas: null
  sharding: true
  resources:
    requests: {cpu: 50m, memory: 256Mi}
    limits: {memory: 2Gi}
  serviceAccount:
    annotations: {}
  extraArgs: []
  extraEnv: []
  extraEnvFrom: []
  extraVolumes: []
  extraVolumeMounts: []
  initContainers: []
  podAnnotations: {}
  podLabels: {}
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  hostAliases: []

monitoring:
  # Requires the Prometheus Operator.
  serviceMonitor:
    enabled: false
    labels: {}
  # Requires the Prometheus Operator.
  prometheusRule:
    enabled: false
    labels: {}
  # A ConfigMap for Grafana's dashboard sidecar.
  dashboard:
    enabled: false
    labels: {}
