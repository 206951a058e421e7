# Identical replicas with leaders, jobs and claims. They scale from 0 to any number, and need no disks.
#   kubectl create secret generic shop-keys --from-literal=keys="$(openssl rand -base64 32)"
#   kubectl apply -f examples/deploy/rbac.yaml -f examples/deploy/deployment.yaml

# snippet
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
      serviceAccountName: shop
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
          startupProbe: # a pod that cannot reach its arbiter replaces no other one
            exec: { command: [seafoam, locks] }
            periodSeconds: 2
            timeoutSeconds: 15
            failureThreshold: 150
          readinessProbe: # an old pod stays until a new one can take over
            tcpSocket: { port: 8000 }
            periodSeconds: 2
          env:
            - { name: SEAFOAM_ARBITER, value: kubernetes }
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
# end
