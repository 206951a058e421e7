# Identical replicas with leaders, jobs and claims, which the agents of voters.yaml decide. That file has the commands.

apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  replicas: 3
  selector:
    matchLabels: { app: shop }
  template:
    metadata:
      labels: { app: shop }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30 # up to 20 s for the work to stop, and 5 s to leave
      shareProcessNamespace: true # as process 1, Python would ignore a SIGTERM during its start
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: shop
          image: shop
          imagePullPolicy: IfNotPresent # use a local image; with a registry, give each build its own tag
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          startupProbe: # a pod that cannot reach the voters replaces no other one
            exec: { command: [seafoam, locks] }
            periodSeconds: 2
            timeoutSeconds: 15
            failureThreshold: 150
          readinessProbe: # an old pod stays until a new one can take over
            tcpSocket: { port: 8000 }
            periodSeconds: 2
          env:
            - name: SEAFOAM_LISTEN_IP # IPv4 or IPv6, as the cluster has it
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - { name: SEAFOAM_MULTICAST_ENABLED, value: "false" }
            - { name: SEAFOAM_FORGET_DEAD_AFTER_SECONDS, value: "600" } # each pod has a new name
            - name: SEAFOAM_LIGHTHOUSES
              value: >-
                voter-0=voter-0.shop-voters:9999,voter-1=voter-1.shop-voters:9999,voter-2=voter-2.shop-voters:9999
            - name: SEAFOAM_KEYS
              valueFrom: { secretKeyRef: { name: shop-keys, key: keys } }
            - { name: SEAFOAM_CLUSTER_NAME, value: shop }
            - { name: SEAFOAM_ADMIN_ADDRESS, value: "127.0.0.1:7373-7404" } # for `seafoam status`
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  maxUnavailable: 1 # with two or more replicas, draining a machine keeps the maps
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: { app: shop }
