# deno-fmt-ignore-file
# Written by tests/external/switch/comparison_test.ts.
- commit: Add the applications
  applications:
    Application argocd/cart:
      objects:
      - ConfigMap default/cart
    Application argocd/firm:
      objects:
      - Application argocd/ship
    Application argocd/loose:
      objects:
      - Application argocd/mail
    Application argocd/mail:
      objects:
      - ConfigMap default/mail
    Application argocd/pay:
      objects:
      - ConfigMap default/pay
    Application argocd/root:
      objects:
      - Application argocd/cart
      - Application argocd/firm
      - Application argocd/loose
      - Application argocd/pay
      - Application argocd/stay
    Application argocd/ship:
      objects:
      - ConfigMap default/ship
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
  cluster:
    Application argocd/cart: {}
    Application argocd/firm: {}
    Application argocd/loose: {}
    Application argocd/mail: {}
    Application argocd/pay: {}
    Application argocd/root: {}
    Application argocd/ship: {}
    Application argocd/stay: {}
    ConfigMap default/cart:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/mail:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/ship:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
- commit: Remove two applications
  applications:
    Application argocd/firm:
      objects:
      - Application argocd/ship
    Application argocd/loose:
      objects:
      - Application argocd/mail
    Application argocd/mail:
      objects:
      - ConfigMap default/mail
    Application argocd/root:
      objects:
      - Application argocd/firm
      - Application argocd/loose
      - Application argocd/stay
    Application argocd/ship:
      objects:
      - ConfigMap default/ship
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
  cluster:
    Application argocd/firm: {}
    Application argocd/loose: {}
    Application argocd/mail: {}
    Application argocd/root: {}
    Application argocd/ship: {}
    Application argocd/stay: {}
    ConfigMap default/mail:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/ship:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
- commit: Remove both parents
  applications:
    Application argocd/mail:
      objects:
      - ConfigMap default/mail
    Application argocd/root:
      objects:
      - Application argocd/stay
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
  cluster:
    Application argocd/mail: {}
    Application argocd/root: {}
    Application argocd/stay: {}
    ConfigMap default/mail:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v1
- commit: Update the tag
  applications:
    Application argocd/mail:
      objects:
      - ConfigMap default/mail
    Application argocd/root:
      objects:
      - Application argocd/stay
    Application argocd/stay:
      objects:
      - ConfigMap default/stay
  cluster:
    Application argocd/mail: {}
    Application argocd/root: {}
    Application argocd/stay: {}
    ConfigMap default/mail:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/pay:
      apiVersion: v1
      data:
        tag: v1
    ConfigMap default/stay:
      apiVersion: v1
      data:
        tag: v2
