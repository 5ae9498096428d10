# Idle pods, in which `harness test --hosts pods:app=mydb` starts the nodes. See `harness docs hosts`.
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mydb}
spec:
  serviceName: mydb
  replicas: 3
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: mydb}}
  template:
    metadata: {labels: {app: mydb}}
    spec:
      containers:
        - name: mydb
          image: registry.example.com/mydb-test:1
          # Unlike sleep, a shell reaps the processes of killed nodes.
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          securityContext: {runAsUser: 0, capabilities: {add: [NET_ADMIN]}}
