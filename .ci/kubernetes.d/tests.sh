# The tests of .ci/kubernetes. They use the generated Job and the manifests in docs/examples.

image=localhost/harness:1
light="--rate 50 --concurrency 3 --evidence off"

# Prints a manifest of the manual.
manifest() {
    sed "s|image: .*|image: $image|" "kubernetes-$1"
}

# expect CODE COMMAND...: checks the exit code of a command, and keeps its output for `has` and `lacks`.
expect() {
    local code=0
    "${@:2}" >output 2>&1 || code=$?
    [ "$code" -eq "$1" ] || fail "exit code $code instead of $1: ${*:2}"$'\n'"$(cat output)"
}

has() {
    for pattern; do grep -Eq -- "$pattern" output || fail "expected: $pattern"$'\n'"$(cat output)"; done
}

lacks() {
    ! grep -E -- "$1" output || fail "unexpected: $1"
}

# Makes a new namespace the current one, with a Pod Security Standard and a volume for the Job in /var/lib/NAME.
enter_namespace() {
    install -d -m 777 "/var/lib/$1"
    kubectl config set-context --current --namespace "$1" >/dev/null
    kubectl apply -f - >/dev/null <<END
{apiVersion: v1, kind: Namespace, metadata: {name: $1, labels: {pod-security.kubernetes.io/enforce: $2}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteMany]
  hostPath: {path: /var/lib/$1}
  claimRef: {namespace: $1, name: harness}
END
}

job() {
    harness init --ci kubernetes --print --pod-image "$image" --pods "$1" --run "$2"
}

job_has_ended() {
    kubectl get job harness -o json | jq -e '.status.conditions[]? | select(.type == "Complete" or .type == "Failed")'
}

an_evicted_pod_loses_no_finished_run() {
    enter_namespace eviction restricted
    job 2 "campaign --runs 6 --jobs 1 --nemesis partition,kill --unknown pass -- --node-count 3 --time-limit 5 $light" |
        kubectl apply -f - >/dev/null
    first_shard() { jq -e 'select(.runs != [])' /var/lib/eviction/shards/*/campaigns/*-part1/campaign.json; }
    wait_until first_shard
    cp wait.log before.json
    pod=$(kubectl get pods -l batch.kubernetes.io/job-completion-index=0 -o jsonpath='{.items[0].metadata.name}')
    echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'"$pod"'"}}' |
        expect 0 kubectl create --raw "/api/v1/namespaces/eviction/pods/$pod/eviction" -f -
    wait_until job_has_ended
    expect 0 kubectl get job harness -o jsonpath='{.status.succeeded} succeeded, failed: {.status.failed}.'
    has '^2 succeeded, failed: \.'
    expect 0 kubectl logs --selector job-name=harness --tail 40
    # The replacement had runs left, but fewer than a whole shard.
    has '^Campaign [0-9]+: [12] runs? of' 'No violation in 6 runs' 'network: proxy'
    expect 0 jq -se '.[0].runs - .[1].runs == [] and ([.[1].runs[].index] | sort) == [range(6)] and .[1].complete' \
        before.json /var/lib/eviction/campaigns/*/campaign.json

    manifest reports.yml | kubectl apply -f - >/dev/null
    expect 0 kubectl wait pod/harness-reports --for condition=Ready --timeout 240s
    expect 0 kubectl cp harness-reports:/results/campaigns copied
    expect 0 cat copied/*/report.html
    has 'No violation in 6 runs'
    kubectl port-forward harness-reports 8080 >port-forward.log 2>&1 &
    page() (
        exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /campaigns/ HTTP/1.1\r\nHost: localhost:8080\r\nConnection: close\r\n\r\n' >&3
        grep 'No violation in 6 runs' <&3
    )
    wait_until page
    kill $!

    expect 0 kubectl exec harness-reports -- harness doctor
    has 'privileged: true' '✓ partition' '✓ kill' '– disk' '– clock' '– member'
    lacks 'as root|sudo|--device'
    kubectl delete pod harness-reports --now --wait=false >/dev/null
}

a_privileged_job_has_all_faults_and_fails_after_a_violation() {
    enter_namespace privileged privileged
    job 2 "campaign --runs 2 --nemesis disk,clock,packet:loss -- --bug answer-own-value --node-count 3 --fail-fast $light" |
        sed 's/securityContext: {allowPrivilegeEscalation.*/securityContext: {privileged: true}/' | kubectl apply -f - >/dev/null
    wait_until job_has_ended
    expect 0 kubectl get job harness -o jsonpath='{.status.conditions[*].message}'
    has 'failed with exit code 1 '
    expect 0 jq -e '[.runs[].verdict] == ["invalid", "invalid"]' /var/lib/privileged/campaigns/*/campaign.json
    expect 0 ls /var/lib/privileged/campaigns/*/paxos/*/report.html
}

the_pods_of_a_selector_are_hosts() {
    enter_namespace hosts privileged
    manifest nodes.yml | kubectl apply -f - >/dev/null
    expect 0 kubectl rollout status statefulset mydb --timeout 240s
    expect 254 harness test --hosts pods:app=other
    has 'no pod in the current namespace matches app=other'
    expect 254 harness test --hosts 'pods:app in ('
    has 'kubectl: .*app in \('
    expect 254 harness test --hosts pods:app=mydb
    has 'mydb-2 +kubectl exec -i --context=test --namespace=hosts mydb-2 --' 'add --yes'
    expect 0 harness test --hosts pods:app=mydb --yes --nemesis partition,kill,pause,packet:loss --nemesis-interval 1 --time-limit 10 $light
    expect 0 jq -e '[.faults[].kind] | index("partition")' store/latest/results.json

    kubectl config set-context --current --namespace default >/dev/null
    printf 'program = "/usr/bin/harness"\n[pods]\nselector = "app=mydb"\ncontext = "test"\nnamespace = "hosts"\ncontainer = "mydb"\n' >hosts.toml
    expect 1 harness test --hosts hosts.toml --yes --bug answer-own-value --fail-fast $light
    kubectl delete statefulset mydb --namespace hosts --wait=false >/dev/null
}

doctor_names_the_setting_that_a_pod_lacks() {
    enter_namespace advice privileged
    printf 'program = "/usr/bin/harness"\n[pods]\nselector = "app=mydb"\n' >hosts.toml
    with_context() {
        kubectl delete statefulset mydb --ignore-not-found --cascade foreground >/dev/null
        manifest nodes.yml | sed -e 's/replicas: 3/replicas: 1/' -e "s/securityContext: .*/securityContext: {$1}/" |
            kubectl apply -f - >/dev/null
        expect 0 kubectl rollout status statefulset mydb --timeout 240s
        expect 0 harness doctor --hosts hosts.toml
    }
    with_context 'runAsUser: 65534, capabilities: {drop: [ALL]}, seccompProfile: {type: RuntimeDefault}'
    has '✓ kill:' '✓ pause:' '✓ member:' '– partition: .*NET_ADMIN.*runAsUser: 0' '– disk: .*privileged: true' '– clock: .*privileged: true'
    lacks 'as root|sudo|--device'
    with_context 'privileged: true'
    has '✓ partition:' '✓ disk:' '✓ clock:'
    # This cluster is in a user namespace, where some kernels forbid delays. Another capability would not help.
    lacks 'NET_ADMIN'
    has '✓ delay|delay: this kernel does not let a user namespace rewrite packets'
}

[ $# -gt 0 ] || set -- an_evicted_pod_loses_no_finished_run a_privileged_job_has_all_faults_and_fails_after_a_violation \
    the_pods_of_a_selector_are_hosts doctor_names_the_setting_that_a_pod_lacks
for test; do
    "$test"
    echo "passed after $SECONDS s: $test"
done
