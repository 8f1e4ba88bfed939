# What Keelson's own container may do besides: show hosts, pools and volumes, keep classes, mark
# nodes, and let pods leave hosts that are drained.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: keelson-layer
rules:
  - apiGroups: [keelson.io]
    resources: [hosts, storagepools, volumes]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [get, create, patch]
  - apiGroups: [storage.k8s.io]
    resources: [csidrivers]
    verbs: [get, create, patch]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [create, patch, delete]
  - apiGroups: [cdi.kubevirt.io]
    resources: [storageprofiles]
    verbs: [get, patch]
  # Finds cozy-proxy, which serves the external addresses of VMs.
  - apiGroups: [apps]
    resources: [daemonsets]
    verbs: [list]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotclasses]
    verbs: [create, patch]
  - apiGroups: [""]
    resources: [nodes]
    verbs: [patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: keelson-layer
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: keelson-layer
subjects:
  - kind: ServiceAccount
    name: keelson-kubernetes
    namespace: keelson-csi
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: keelson-layer
rules:
  # The placeholder pods for the memory of libvirt VMs.
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, delete]
  - apiGroups: [""]
    resources: [pods/resize]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: keelson-layer
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: keelson-layer
subjects:
  - kind: ServiceAccount
    name: keelson-kubernetes
    namespace: keelson-csi
