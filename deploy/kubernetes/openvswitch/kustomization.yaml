# Open vSwitch for nodes that have none, such as Talos nodes without Kube-OVN.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: keelson-agent
resources:
  - daemonset.yaml
images:
  - name: keelson-agent
    newTag: 0.6.0
