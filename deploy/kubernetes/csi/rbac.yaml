# The layer's account, which the other rbac files extend, and that of the sidecars.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: keelson-kubernetes
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: keelson-csi-sidecars
---
# What both may do. Secrets and pods are not among it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: keelson-kubernetes
rules:
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list, watch, update]
  - apiGroups: [""]
    resources: [persistentvolumeclaims/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  - apiGroups: [storage.k8s.io]
    resources: [csinodes, storageclasses]
    verbs: [get, list, watch]
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments]
    verbs: [get, list, watch, patch]
  - apiGroups: [storage.k8s.io]
    resources: [volumeattachments/status]
    verbs: [patch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotclasses]
    verbs: [get, list, watch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [get, list, watch, update]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents]
    verbs: [get, list, watch, patch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents/status]
    verbs: [update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: keelson-kubernetes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: keelson-kubernetes
subjects:
  - kind: ServiceAccount
    name: keelson-kubernetes
    namespace: keelson-csi
  - kind: ServiceAccount
    name: keelson-csi-sidecars
    namespace: keelson-csi
---
# Storage capacity and the Leases for leader election are kept in the namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: keelson-kubernetes
rules:
  - apiGroups: [storage.k8s.io]
    resources: [csistoragecapacities]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: keelson-kubernetes
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: keelson-kubernetes
subjects:
  - kind: ServiceAccount
    name: keelson-kubernetes
    namespace: keelson-csi
  - kind: ServiceAccount
    name: keelson-csi-sidecars
    namespace: keelson-csi
