#!/usr/bin/env bash
# Runs a one-node Kubernetes cluster with its state in the working directory. local_node.ts starts this script as the
# first process of new namespaces. It prints "ready", and the cluster ends when standard input is closed.
set -euo pipefail
[ $$ = 1 ] || { echo "node.sh must run in its own namespaces: use startLocalNode()" >&2; exit 1; }
address=$1 token=$2

retry() {
  for _ in $(seq 240); do "$@" &>/dev/null && return; sleep 0.5; done
  tail -n 5 ./*.log >&2
  return 1
}

# Restarts a program that fails, as systemd does on a real node, and prints the cause.
supervise() { # command
  until "$@" &>"$1.log"; do
    echo "The node's $1 has exited with code $?, and is restarted. Its log ends with:" >&2
    tail -n 60 "$1.log" >&2
    sleep 1
  done
}

isolate() {
  hostname node
  mount --make-rshared /
  for folder in /run /var/log /var/lib; do mount -t tmpfs none $folder; done
  # The kubelet sets these machine-wide sysctls, so plain files replace them.
  for name in vm/overcommit_memory kernel/panic kernel/panic_on_oops; do
    echo 0 >"${name#*/}"
    mount --bind "${name#*/}" /proc/sys/$name
  done
  umount -R /sys/fs/cgroup
  mount -t sysfs none /sys
  mount -t tmpfs none /sys/fs/cgroup
  for controller in cpu cpuacct cpuset memory devices freezer blkio pids; do
    mkdir /sys/fs/cgroup/$controller
    mount -t cgroup -o $controller none /sys/fs/cgroup/$controller
  done
  ip link add eth0 type veth peer name eth1
  ip addr add "$address/24" dev eth0
  for link in lo eth0 eth1; do ip link set $link up; done
  ip route add default dev eth0
}

start_containerd() {
  mkdir cni
  cat >cni/10.conflist <<EOF
{"cniVersion": "0.4.0", "name": "pods", "plugins": [
  {"type": "ptp", "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}
]}
EOF
  cat >containerd.toml <<EOF
version = 2
root = "$PWD/containerd"
[grpc]
address = "$PWD/containerd.sock"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:test"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni" }
EOF
  supervise containerd --config containerd.toml &
}

start_control_plane() {
  echo "$token,admin,1,system:masters" >tokens
  etcd --data-dir=/run/etcd &>etcd.log &
  kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address="$address" --authorization-mode=RBAC \
    --tls-cert-file=server.crt --tls-private-key-file=server.key --token-auth-file=tokens --client-ca-file=users.crt \
    --service-account-issuer=https://kubernetes.default.svc \
    --service-account-key-file=server.crt --service-account-signing-key-file=server.key \
    --service-cluster-ip-range=10.96.0.0/24 --kubelet-preferred-address-types=InternalIP \
    --requestheader-client-ca-file=ca.crt --requestheader-allowed-names=aggregator \
    --requestheader-username-headers=X-Remote-User --requestheader-group-headers=X-Remote-Group \
    --requestheader-extra-headers-prefix=X-Remote-Extra- \
    --proxy-client-cert-file=proxy.crt --proxy-client-key-file=proxy.key &>apiserver.log &
  retry kubectl get --raw /readyz
  kube-controller-manager --kubeconfig="$KUBECONFIG" --root-ca-file=ca.crt --leader-elect=false --secure-port=0 \
    --service-account-private-key-file=server.key &>controller-manager.log &
  # If the scheduler misses the binding of a pod's volume, it would by default retry only after five minutes.
  kube-scheduler --kubeconfig="$KUBECONFIG" --leader-elect=false --secure-port=0 \
    --pod-max-in-unschedulable-pods-duration=10s &>scheduler.log &
}

start_kubelet() {
  retry ctr --address containerd.sock --namespace k8s.io images import pause.tar
  cat >kubelet.yaml <<EOF
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix://$PWD/containerd.sock
cgroupsPerQOS: false
enforceNodeAllocatable: []
failSwapOn: false
failCgroupV1: false
oomScoreAdj: 0
resolvConf: ""
imageGCHighThresholdPercent: 100
evictionHard: {nodefs.available: "0%"}
featureGates: {KubeletInUserNamespace: true}
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
EOF
  supervise kubelet --config=kubelet.yaml --kubeconfig="$KUBECONFIG" --node-ip="$address" &
  kube-proxy --kubeconfig="$KUBECONFIG" --proxy-mode=iptables --conntrack-max-per-core=0 --oom-score-adj=0 \
    --cluster-cidr=10.244.0.0/24 &>proxy.log &
}

export KUBECONFIG=$PWD/internal.kubeconfig HOME=$PWD
isolate
start_containerd
start_control_plane
kubectl create clusterrolebinding administrator --clusterrole=cluster-admin --user=administrator >/dev/null
start_kubelet
retry kubectl wait node/node --for=condition=Ready --timeout=5s
retry kubectl get serviceaccount default
echo ready
cat >/dev/null
