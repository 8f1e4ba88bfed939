# What Keelson's own container may do for tenants: make their namespaces with quotas, walls and roles.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: keelson-tenants
rules:
  - apiGroups: [apps.cozystack.io]
    resources: ["*"]
    verbs: ["*"]
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [get, list, watch, create, patch]
  - apiGroups: [""]
    resources: [limitranges, serviceaccounts]
    verbs: [create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    verbs: [bind]
    resourceNames: ["keelson:kubeconfig"]
  # Security groups become policies, which find pods by labels; whose a pod is, its owners tell.
  - apiGroups: [sdn.cozystack.io]
    resources: [securitygroups, securitygroups/status]
    verbs: ["*"]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [cilium.io]
    resources: [ciliumnetworkpolicies]
    verbs: [get, list, create, patch, delete]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, patch]
  - apiGroups: [apps]
    resources: [replicasets]
    verbs: [get]
  - apiGroups: [core.strimzi.io]
    resources: [strimzipodsets]
    verbs: [get]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch]
  - apiGroups: [cilium.io]
    resources: [ciliumclusterwidenetworkpolicies]
    verbs: [create, patch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    verbs: [get, create, patch]
  # Roles of tenants have rights that this one lacks, such as the console of a machine.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings]
    verbs: [create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    verbs: [get, create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    verbs: [bind, escalate]
    resourceNames:
      - keelson:tenant
      - keelson:tenant:view
      - keelson:tenant:view:base
      - keelson:tenant:use
      - keelson:tenant:use:base
      - keelson:tenant:admin
      - keelson:tenant:admin:base
      - keelson:tenant:super-admin
      - keelson:tenant:super-admin:base
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: keelson-tenants
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: keelson-tenants
subjects:
  - kind: ServiceAccount
    name: keelson-kubernetes
    namespace: keelson-csi
---
# For tenants' kubeconfigs. The layer binds it to itself in each tenant's namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: keelson:kubeconfig
rules:
  - apiGroups: [""]
    resources: [serviceaccounts/token]
    verbs: [create]
