# A pod has only one account, so the sidecars mount the token of theirs from this Secret.
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: keelson-csi-sidecars
  annotations:
    kubernetes.io/service-account.name: keelson-csi-sidecars
