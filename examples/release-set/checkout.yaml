# Promotes apps/checkout through staging to production, which needs an approval. The demo applies this file.
apiVersion: v1
kind: Namespace
metadata:
  name: payments
---
# Lets the payments team use the Clusters and the repository of the default namespace.
apiVersion: convoy.kumodo.io/v1alpha1
kind: Grant
metadata:
  name: payments
  namespace: default
spec:
  namespaces: [payments]
  clusters:
    selector: {}
  targetNamespaces: [shop]
  sources:
    - kind: GitRepository
      name: apps
---
apiVersion: convoy.kumodo.io/v1alpha1
kind: ReleaseSet
metadata:
  name: checkout
  namespace: payments
spec:
  clusters:
    namespace: default
    names: [north, south, west]
  template:
    spec:
      source:
        namespace: default
        git:
          repository: apps
          path: apps/checkout
      render:
        targetNamespace: shop
      timeout: 1m
  strategy:
    onChange: Queue
    onFailure: Rollback
    maxUnavailable: 2
    steps:
      - name: staging
        clusters:
          names: [north]
        soak: 5s
      - name: production
        clusters:
          names: [south, west]
        approval: Required
        soak: 1s # Keeps the demo short. By default, new Pods must stay up for 30 seconds.
