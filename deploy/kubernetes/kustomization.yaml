# Everything: kubectl apply -k deploy/kubernetes. docs/how-to/install/talos.md has the order of things.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - coordinator
  - agent
