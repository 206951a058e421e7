# The rights of deployment.yaml and job.yaml. They have a file of their own because they must outlive the pods:
# a pod that has lost them cannot release its jobs, locks and maps when it stops.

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
