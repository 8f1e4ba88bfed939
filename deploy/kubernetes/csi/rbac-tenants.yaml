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
  # Named, so that the layer cannot change the policy in rbac-scope.yaml.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    verbs: [get, create, patch]
    resourceNames:
      - keelson-app-in-use
      - keelson-fields-buckets
      - keelson-fields-clickhouses
      - keelson-fields-custom-apps
      - keelson-fields-etcds
      - keelson-fields-ferretdbs
      - keelson-fields-httpcaches
      - keelson-fields-ingresses
      - keelson-fields-kafkas
      - keelson-fields-kuberneteses
      - keelson-fields-mariadbs
      - keelson-fields-mongodbs
      - keelson-fields-monitorings
      - keelson-fields-mysqls
      - keelson-fields-natses
      - keelson-fields-opensearches
      - keelson-fields-postgreses
      - keelson-fields-qdrants
      - keelson-fields-rabbitmqs
      - keelson-fields-redises
      - keelson-fields-seaweedfses
      - keelson-fields-securitygroups
      - keelson-fields-tcpbalancers
      - keelson-fields-tenants
      - keelson-fields-virtualmachines
      - keelson-fields-virtualprivateclouds
      - keelson-fields-vmdisks
      - keelson-fields-vminstances
      - keelson-fields-vpns
      - keelson-own-buckets
      - keelson-tenant-attachments
      - keelson-tenant-host
      - keelson-tenant-length
      - keelson-tenant-namespace
      - keelson-tenant-place
      - keelson-tenant-read-only
      - keelson-tenant-root
  # These roles collect others by label, which Kubernetes allows only with `escalate`. They may thus have
  # rights that the layer lacks, which needs `bind`. rbac-scope.yaml limits both.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    verbs: [bind, escalate]
    resourceNames:
      - keelson:tenant
      - keelson:tenant:view
      - keelson:tenant:use
      - keelson:tenant:admin
      - keelson:tenant:super-admin
  # Held only to be passed on to tenants.
  - apiGroups: [""]
    resources: [endpoints, events, limitranges]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [events, pods]
    verbs: [delete]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  - apiGroups: [cdi.kubevirt.io]
    resources: [datavolumes]
    verbs: [watch]
  - apiGroups: [upload.cdi.kubevirt.io]
    resources: [uploadtokenrequests]
    verbs: [create]
  - apiGroups: [cozystack.io]
    resources: [workloadmonitors, workloads]
    verbs: [get, list, watch]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [create, patch]
  - apiGroups: [kubevirt.io]
    resources: [virtualmachines]
    verbs: ["*"]
  - apiGroups: [subresources.kubevirt.io]
    resources: [virtualmachineinstances/console, virtualmachineinstances/vnc]
    verbs: [get]
  - apiGroups: [subresources.kubevirt.io]
    resources:
      [
        virtualmachineinstances/portforward,
        virtualmachines/restart,
        virtualmachines/start,
        virtualmachines/stop,
      ]
    verbs: [get, update]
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
