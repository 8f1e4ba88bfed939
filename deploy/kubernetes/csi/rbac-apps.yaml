# What Keelson's own container may do for managed apps: make the objects that the files in bundles/apps name.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: keelson-apps
rules:
  # Kafka's status counts its ready pods.
  - apiGroups: [core.strimzi.io]
    resources: [strimzipodsets]
    verbs: [get, list, watch]
  - apiGroups: [keelson.io]
    resources: [managedapps, managedapps/status]
    verbs: [get, list, watch, patch]
  - apiGroups: [""]
    resources: [secrets, configmaps, services, serviceaccounts, persistentvolumeclaims]
    verbs: &all [get, list, watch, create, patch, delete]
  # To report why an app is stuck.
  - apiGroups: [""]
    resources: [events, pods, resourcequotas]
    verbs: [list]
  # The disks of a deleted tenant cluster.
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [list, delete]
  - apiGroups: [cdi.kubevirt.io]
    resources: [datavolumes]
    verbs: [list, delete]
  - apiGroups: [apps]
    resources: [deployments, statefulsets]
    verbs: *all
  - apiGroups: [batch]
    resources: [jobs, cronjobs]
    verbs: *all
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: *all
  - apiGroups: [networking.k8s.io]
    resources: [ingresses, ingressclasses, networkpolicies]
    verbs: *all
  # Apps give their programs rights. Without `bind` and `escalate`, these can only be rights that the layer has.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings, clusterroles, clusterrolebindings]
    verbs: *all
  - apiGroups:
      - addons.cluster.x-k8s.io
      - barmancloud.cnpg.io
      - bootstrap.cluster.x-k8s.io
      - cert-manager.io
      - clickhouse-keeper.altinity.com
      - clickhouse.altinity.com
      - cluster.x-k8s.io
      - controlplane.cluster.x-k8s.io
      - databases.spotahome.com
      - etcd-operator.cozystack.io
      - etcd.aenix.io
      - grafana.integreatly.org
      - helm.toolkit.fluxcd.io
      - infrastructure.cluster.x-k8s.io
      - k8s.cni.cncf.io
      - k8s.mariadb.com
      - kafka.strimzi.io
      - kubeovn.io
      - kamaji.clastix.io
      - kustomize.toolkit.fluxcd.io
      - objectstorage.k8s.io
      - opensearch.opster.io
      - operator.victoriametrics.com
      - postgresql.cnpg.io
      - psmdb.percona.com
      - rabbitmq.com
      - seaweed.seaweedfs.com
      - source.toolkit.fluxcd.io
    resources: ["*"]
    verbs: *all
  # Held only to be passed on to the programs of Bucket, Ingress, Kubernetes and SeaweedFS apps.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [update]
  - apiGroups: [""]
    resources: [services]
    verbs: ["*"]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: ["*"]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, watch, create, update, delete]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses/status]
    verbs: [update]
  - apiGroups: [cluster.x-k8s.io, objectstorage.k8s.io]
    resources: ["*"]
    verbs: [update]
  - apiGroups: [kubevirt.io]
    resources: [virtualmachineinstances]
    verbs: [update]
  - apiGroups: [subresources.kubevirt.io]
    resources: [virtualmachines/addvolume, virtualmachines/removevolume]
    verbs: [update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: keelson-apps
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: keelson-apps
subjects:
  - kind: ServiceAccount
    name: keelson-kubernetes
    namespace: keelson-csi
