apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: keelson-kubernetes
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: keelson-kubernetes
