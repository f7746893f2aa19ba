# A three-member etcd for the namespace convoy-etcd. See docs/operations/high-availability.md.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: etcd }
spec:
  replicas: 3
  serviceName: etcd
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: etcd } }
  template:
    metadata: { labels: { app: etcd } }
    spec:
      automountServiceAccountToken: false
      # etcd would read the variables of the Services as its own settings.
      enableServiceLinks: false
      securityContext: {
        runAsNonRoot: true,
        runAsUser: 65532,
        fsGroup: 65532,
        seccompProfile: { type: RuntimeDefault },
      }
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: { app: etcd } }
      containers:
        - name: etcd
          image: quay.io/coreos/etcd:v3.6.14
          command:
            - etcd
            - --name=$(NAME)
            - --data-dir=/data/etcd
            - --quota-backend-bytes=4294967296
            - --initial-cluster=etcd-0=https://etcd-0:2380,etcd-1=https://etcd-1:2380,etcd-2=https://etcd-2:2380
            - --initial-advertise-peer-urls=https://$(NAME):2380
            - --advertise-client-urls=https://$(NAME).convoy-etcd:2379
            - --listen-client-urls=https://0.0.0.0:2379
            - --listen-peer-urls=https://0.0.0.0:2380
            - --listen-metrics-urls=http://0.0.0.0:2381
            - --client-cert-auth
            - --trusted-ca-file=/tls/ca.crt
            - --cert-file=/tls/server.crt
            - --key-file=/tls/server.key
            - --peer-client-cert-auth
            - --peer-trusted-ca-file=/tls/ca.crt
            - --peer-cert-file=/tls/server.crt
            - --peer-key-file=/tls/server.key
            # A Pod connects from another address than its Service's. In etcd 3.7, this flag has no prefix.
            - --experimental-peer-skip-client-san-verification
          env: [{ name: NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
          readinessProbe: { httpGet: { path: /health, port: 2381 }, periodSeconds: 2 }
          resources: { requests: { cpu: 100m, memory: 256Mi } }
          securityContext: {
            allowPrivilegeEscalation: false,
            readOnlyRootFilesystem: true,
            capabilities: { drop: [ALL] },
          }
          volumeMounts: [{ name: data, mountPath: /data }, { name: tls, mountPath: /tls }]
      volumes: [{ name: tls, secret: { secretName: etcd-tls } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 8Gi } } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: etcd }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: etcd } }
---
apiVersion: v1
kind: Service
metadata: { name: etcd-0 }
spec:
  selector: { statefulset.kubernetes.io/pod-name: etcd-0 }
  publishNotReadyAddresses: true
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }]
---
apiVersion: v1
kind: Service
metadata: { name: etcd-1 }
spec:
  selector: { statefulset.kubernetes.io/pod-name: etcd-1 }
  publishNotReadyAddresses: true
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }]
---
apiVersion: v1
kind: Service
metadata: { name: etcd-2 }
spec:
  selector: { statefulset.kubernetes.io/pod-name: etcd-2 }
  publishNotReadyAddresses: true
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }]
