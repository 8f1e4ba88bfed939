# Three coordinators, a member of etcd beside each.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: keelson
resources:
  - namespace.yaml
  - volumes.yaml
  - service.yaml
  - statefulset.yaml
  - disruption-budget.yaml
  - network-policy.yaml
images:
  - name: keelson-coordinator
    newTag: 0.6.0
