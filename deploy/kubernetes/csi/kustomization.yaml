# Volumes of Keelson for pods. Kinds and controller of snapshots come first: docs/tutorial/first-kubernetes-volume.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: keelson-csi
resources:
  - namespace.yaml
  - rbac.yaml
  - rbac-apps.yaml
  - rbac-layer.yaml
  - rbac-machines.yaml
  - rbac-scope.yaml
  - rbac-tenants.yaml
  - sidecar-token.yaml
  - deployment.yaml
  - disruption-budget.yaml
images:
  - name: keelson-coordinator
    newTag: 0.6.0
