# Serves the reports of the Job from `harness init --ci kubernetes`. See `harness docs hosts`.
apiVersion: v1
kind: Pod
metadata: {name: harness-reports}
spec:
  securityContext:
    {runAsNonRoot: true, runAsUser: 65534, runAsGroup: 65534, seccompProfile: {type: RuntimeDefault}}
  volumes: [{name: results, persistentVolumeClaim: {claimName: harness}}]
  containers:
    - name: reports
      image: registry.example.com/mydb-test:1
      command: [harness, serve, --store, /results, --port, "8080"]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
      volumeMounts: [{name: results, mountPath: /results}]
