# Identical replicas with leaders, jobs and claims. They scale from 0 to any number, and need no disks.
#   kubectl create secret generic shop-keys --from-literal=keys="$(openssl rand -base64 32)"
#   kubectl apply -f examples/deploy/deployment.yaml

# snippet
apiVersion: v1
kind: ServiceAccount
metadata: { name: shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: shop-leases }
rules:
  - { apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, create, update] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: shop-leases }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-leases }
subjects: [{ kind: ServiceAccount, name: shop }]
---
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
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: shop
          image: shop
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          env:
            - { name: SEAFOAM_DEFAULTS, value: "0.6" }
            - { name: SEAFOAM_ARBITER, value: kubernetes }
            - name: SEAFOAM_KEYS
              valueFrom: { secretKeyRef: { name: shop-keys, key: keys } }
            # Optional:
            - { name: SEAFOAM_CLUSTER_NAME, value: shop } # other services may share the namespace
            - { name: SEAFOAM_ADMIN_ADDRESS, value: "127.0.0.1:7373-7404" } # for `seafoam status`
# end
