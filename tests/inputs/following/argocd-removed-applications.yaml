description: Only a finalizer deletes the objects of a removed Application, also below an app of apps.
tool: ArgoCD
commits:
  - message: Add the applications
    files:
      root/cart.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: cart, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: cart, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      root/pay.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: pay, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: pay, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      root/loose.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: loose, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: loose, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: argocd }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      loose/mail.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: mail, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: mail, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      root/firm.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: firm, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: firm, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: argocd }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      firm/ship.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: ship, namespace: argocd, finalizers: [resources-finalizer.argocd.argoproj.io] }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: ship, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      root/stay.yaml:
        apiVersion: argoproj.io/v1alpha1
        kind: Application
        metadata: { name: stay, namespace: argocd }
        spec:
          project: default
          source: { repoURL: "https://git.example/fleet", path: stay, targetRevision: main }
          destination: { server: "https://kubernetes.default.svc", namespace: default }
          syncPolicy: { automated: { prune: true, selfHeal: true } }
      cart/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: cart, namespace: default },
        data: { tag: v1 },
      }
      pay/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: pay, namespace: default },
        data: { tag: v1 },
      }
      mail/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: mail, namespace: default },
        data: { tag: v1 },
      }
      ship/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: ship, namespace: default },
        data: { tag: v1 },
      }
      stay/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: stay, namespace: default },
        data: { tag: v1 },
      }
  - message: Remove two applications
    files:
      root/cart.yaml: null
      root/pay.yaml: null
  - message: Remove both parents
    abandoned: [Application argocd/mail]
    files:
      root/loose.yaml: null
      root/firm.yaml: null
  - message: Update the tag
    abandoned: [Application argocd/mail]
    files:
      stay/config.yaml: {
        apiVersion: v1,
        kind: ConfigMap,
        metadata: { name: stay, namespace: default },
        data: { tag: v2 },
      }
