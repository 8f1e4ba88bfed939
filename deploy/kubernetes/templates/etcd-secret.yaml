# The certificate for mTLS between etcd members and coordinators. It is created once, and its CA key is discarded.
apiVersion: v1
kind: Secret
metadata:
  name: keelson-etcd
  namespace: keelson
type: kubernetes.io/tls
data:
{{- with lookup "v1" "Secret" "keelson" "keelson-etcd" }}
  {{- toYaml .data | nindent 2 }}
{{- else }}
  {{- $count := include "keelson.nodes" $ | fromYamlArray | len }}
  {{- $names := include "keelson.members" (list "keelson-coordinator-#.keelson-coordinator.keelson.svc" $count) }}
  {{- $ca := genCAWithKey "keelson etcd CA" 3650 (genPrivateKey "ecdsa") }}
  {{- $hosts := append (splitList "," $names) "localhost" }}
  {{- $pair := genSignedCertWithKey "keelson-etcd" (list "127.0.0.1") $hosts 3650 $ca (genPrivateKey "ecdsa") }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
{{- end }}
