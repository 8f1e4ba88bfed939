# An agent on every machine. It works with disks and kernel modules, so it has a namespace of its own
# that may.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: keelson-agent
resources:
  - namespace.yaml
  - daemonset.yaml
images:
  - name: keelson-agent
    newTag: 0.6.0
