{{- /* A sidecar of each coordinator fills two Secrets with tokens. No other container gets its credentials. */ -}}
{{- define "keelson.bootstrap" -}}
container:
  name: bootstrap
  image: keelson-coordinator
  command: [/opt/keelson/deploy/bin/keelson-kubernetes]
  args: [bootstrap, --cli-context=/var/lib/keelson/coordinator/config.yaml, --in-cluster]
  securityContext:
    allowPrivilegeEscalation: false
    readOnlyRootFilesystem: true
    capabilities:
      drop: [ALL]
  resources:
    requests: { cpu: 10m, memory: 96Mi }
    limits: { memory: 256Mi }
  volumeMounts:
    - { name: state, mountPath: /var/lib/keelson, readOnly: true }
    - { name: bootstrap, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
volume:
  name: bootstrap
  projected:
    sources:
      - serviceAccountToken: { path: token }
      - configMap: { name: kube-root-ca.crt }
{{- end -}}

apiVersion: v1
kind: ServiceAccount
metadata:
  name: keelson-bootstrap
  namespace: keelson
{{- range $namespace, $secret := dict "keelson-agent" "keelson-join-token" "keelson-csi" "keelson-access" }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $secret }}
  namespace: {{ $namespace }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: keelson-bootstrap
  namespace: {{ $namespace }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ $secret }}]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: keelson-bootstrap
  namespace: {{ $namespace }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: keelson-bootstrap
subjects:
  - kind: ServiceAccount
    name: keelson-bootstrap
    namespace: keelson
{{- end }}
