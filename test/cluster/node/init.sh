#!/bin/bash
# Process 1 of the contained node. supervise.sh starts it, with the same arguments.
set -euo pipefail
folder=$1 packages=$2 port=$3
IP=10.200.0.1 IP6=fd00:200::1
PODS=10.244.0.0/24 PODS6=fd00:244::/64
SERVICES=10.96.0.0/16 SERVICES6=fd00:96::/112

[ $$ = 1 ] || { echo "init.sh changes mounts and the network, so only supervise.sh may start it" >&2; exit 1; }

contain_mounts() {
  mount -t sysfs sysfs /sys
  mount -o remount,bind,ro /sys
  mount -t tmpfs tmpfs /sys/fs/cgroup
  # In the cgroup namespace, the root of each hierarchy is the node's own cgroup.
  for controller in $CONTROLLERS; do
    mkdir "/sys/fs/cgroup/$controller"
    mount -t cgroup -o "${controller/systemd/none,name=systemd}" cgroup "/sys/fs/cgroup/$controller"
  done
  mkdir lib log
  mount -t tmpfs -o mode=755 tmpfs /run
  mount --bind lib /var/lib
  mount --bind log /var/log
  mount -t overlay overlay -o "lowerdir=$packages/usr:/usr" /usr
  mount --bind /dev/null /dev/kmsg
  echo "nameserver 127.0.0.1" >resolv.conf
  [ ! -e /etc/resolv.conf ] || mount --bind resolv.conf /etc/resolv.conf
  # The kubelet would change the host's sysctls. So only those of the network namespace stay writable, and it finds the
  # values that it wants in plain files.
  mount --bind /proc/sys /proc/sys
  mount --bind /proc/sys/net /proc/sys/net
  mount -o remount,bind,ro /proc/sys
  for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 \
    kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
    file=$(mktemp -p /run)
    echo "${setting#*=}" >"$file"
    mount --bind "$file" "/proc/sys/${setting%=*}"
  done
  # unshare made every mount private first, so nothing reaches the host.
  mount --make-rshared /
}

# There is no default route, and no link to the host.
contain_network() {
  hostname node
  # Duplicate address detection would delay each pod.
  echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
  ip link set lo up
  ip link add node0 type bridge
  ip addr add $IP/24 dev node0
  ip addr add $IP6/64 dev node0 nodad
  ip link set node0 up
  ip route add $SERVICES dev node0
  ip route add $SERVICES6 dev node0
}

# One certificate serves every program, and is the administrator's.
write_credentials() {
  local key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7)
  openssl req -x509 "${key[@]}" -subj /CN=ca -keyout ca.key -out ca.crt
  openssl req -x509 "${key[@]}" -subj /O=system:masters/CN=admin -CA ca.crt -CAkey ca.key -keyout tls.key -out tls.crt \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:$IP,IP:10.96.0.1,IP:127.0.0.1
  openssl genrsa -out accounts.key 2048
  cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{ name: test, context: { cluster: test, user: admin } }]
clusters: [{ name: test, cluster: { server: "https://127.0.0.1:$port", certificate-authority: $folder/ca.crt } }]
users: [{ name: admin, user: { client-certificate: $folder/tls.crt, client-key: $folder/tls.key } }]
END
}

write_settings() {
  cat >containerd.toml <<END
version = 2
# The first plugin writes to /opt, and the others probe the host.
disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs", "io.containerd.snapshotter.v1.btrfs",
  "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.example/pause:1"
restrict_oom_score_adj = true
disable_apparmor = true
cni = { bin_dir = "/usr/lib/cni", conf_dir = "$folder/cni" }
END
  mkdir cni
  cat >cni/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{
  "type": "bridge", "bridge": "cni0", "isDefaultGateway": true, "hairpinMode": true,
  "ipam": { "type": "host-local", "ranges": [[{ "subnet": "$PODS" }], [{ "subnet": "$PODS6" }]] } }] }
END
  cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
cgroupDriver: cgroupfs
protectKernelDefaults: true
failSwapOn: false
oomScoreAdj: 0
maxOpenFiles: $(ulimit -Hn)
resolvConf: ""
# Nothing answers there. Without an address, every pod would get a warning.
clusterDNS: [$IP]
volumePluginDir: /var/lib/volume-plugins
imageGCHighThresholdPercent: 100
evictionHard: { nodefs.available: 1Gi }
# Mounted Secrets and ConfigMaps follow within this time, instead of a minute.
syncFrequency: 10s
tlsCertFile: $folder/tls.crt
tlsPrivateKeyFile: $folder/tls.key
authentication: { x509: { clientCAFile: $folder/ca.crt } }
END
}

start() {
  "${@:2}" >"$1.log" 2>&1 &
  daemons+=($!)
}

# Gives up after three minutes, or as soon as a daemon has ended.
wait_until() {
  until "$@" >/dev/null 2>&1; do
    for daemon in "${daemons[@]}"; do kill -0 "$daemon"; done
    ((SECONDS < 180)) || { echo "timed out: $*" >&2; exit 1; }
    sleep 0.5
  done
}

cd "$folder"
export HOME=$folder KUBECONFIG=$folder/kubeconfig
contain_mounts
contain_network
write_credentials
write_settings

daemons=()
start etcd etcd --data-dir etcd --unsafe-no-fsync
start containerd containerd --config containerd.toml
start relay node "${0%/*}/relay.js" api.sock "$port"
start apiserver kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=$IP --secure-port="$port" \
  --service-cluster-ip-range=$SERVICES,$SERVICES6 --authorization-mode=RBAC --client-ca-file=ca.crt \
  --tls-cert-file=tls.crt --tls-private-key-file=tls.key \
  --kubelet-client-certificate=tls.crt --kubelet-client-key=tls.key --kubelet-preferred-address-types=InternalIP \
  --service-account-issuer=https://kubernetes.default.svc --service-account-key-file=accounts.key \
  --service-account-signing-key-file=accounts.key \
  --feature-gates=MutatingAdmissionPolicy=true --runtime-config=admissionregistration.k8s.io/v1beta1=true
wait_until kubectl get --raw /readyz
start controller-manager kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 \
  --root-ca-file=ca.crt --service-account-private-key-file=accounts.key --flex-volume-plugin-dir=/var/lib/volume-plugins
start scheduler kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
start kubelet kubelet --kubeconfig=kubeconfig --config=kubelet.yaml --node-ip=$IP,$IP6
# Without the last flag, it would resize the host's connection table.
start proxy kube-proxy --kubeconfig=kubeconfig --cluster-cidr=$PODS,$PODS6 --oom-score-adj=0 --conntrack-max-per-core=0
wait_until kubectl wait --for=condition=Ready node/node --timeout=5s
wait_until kubectl get serviceaccount default
touch ready
# As process 1, the shell also reaps orphans while it waits.
wait
