# Starts a single-node Kubernetes cluster in the namespaces of .ci/kubernetes. Each component logs to NAME.log.

address=10.77.0.1

fail() {
    tail -n 4 ./*.log | cut -c 1-300 >&2
    kubectl get pods --all-namespaces >&2 || true
    kubectl get events --field-selector type=Warning,reason!=MissingClusterDNS --all-namespaces >&2 || true
    echo "error: $*" >&2
    exit 1
}

# Repeats a command until it succeeds.
wait_until() {
    local deadline=$((SECONDS + 240))
    until "$@" >wait.log 2>&1; do
        [ "$SECONDS" -lt "$deadline" ] || fail "timed out: $*"
        sleep 1
    done
}

start() {
    "$@" >"$1.log" 2>&1 &
}

for directory in /run /tmp /var/lib /var/log; do mount -t tmpfs none "$directory"; done
mount --bind fuse /dev/fuse
mount --make-rshared /
hostname node
ip link set lo up
ip link add pods type bridge
ip address add "$address/24" dev pods
ip link set pods up

mkdir cni
cat >cni/pods.conflist <<END
{"cniVersion": "0.4.0", "name": "pods", "plugins": [{"type": "bridge", "bridge": "pods",
 "ipam": {"type": "host-local", "subnet": "10.77.0.0/24", "gateway": "$address"}}]}
END
cat >containerd.toml <<END
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/pause:1"
disable_cgroup = true
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
containerd = { snapshotter = "native" }
cni = { bin_dir = "$PWD/debian/usr/lib/cni", conf_dir = "$PWD/cni" }
END
cat >kubelet.yml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
featureGates: {KubeletInUserNamespace: true}
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
cgroupsPerQOS: false
enforceNodeAllocatable: []
failCgroupV1: false
failSwapOn: false
makeIPTablesUtilChains: false
resolvConf: ""
volumePluginDir: /var/lib/kubelet/volume-plugins
END
token=$(cat /proc/sys/kernel/random/uuid)
echo "$token,admin,admin,system:masters" >tokens.csv
cat >kubeconfig <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: "$PWD/certificates/apiserver.crt"}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
END
openssl ecparam -name prime256v1 -genkey -noout -out accounts.key

start etcd --data-dir /var/lib/etcd
start containerd --config containerd.toml
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address "$address" \
    --cert-dir certificates --token-auth-file tokens.csv --service-cluster-ip-range 10.78.0.0/24 \
    --service-account-issuer test --service-account-key-file accounts.key --service-account-signing-key-file accounts.key \
    --endpoint-reconciler-type none --disable-admission-plugins ServiceAccount --allow-privileged \
    --kubelet-preferred-address-types InternalIP
wait_until test -S /run/containerd/containerd.sock
for image in pause harness; do ctr --namespace k8s.io images import --snapshotter native "$image.tar" >/dev/null; done
wait_until kubectl get --raw /readyz
start kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
    --controllers garbagecollector,job,nodelifecycle,persistentvolume-binder,statefulset
start kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
start kubelet --config kubelet.yml --kubeconfig kubeconfig --node-ip "$address"
wait_until kubectl wait node/node --for condition=Ready --timeout 5s
echo "the cluster is ready after $SECONDS s"
