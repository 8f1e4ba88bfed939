{{- range include "keelson.objects" (list $ "csi") | fromYamlArray -}}
  {{- if eq .kind "Deployment" -}}
    {{- $_ := set .spec "replicas" $.Values.layer.replicas -}}
  {{- end -}}
  {{- include "keelson.print" (list $ .) -}}
{{- end -}}
{{- with .Values.settings }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: keelson-apps
  namespace: keelson-csi
data:
  {{- range $key, $value := . }}
  {{ toJson $key }}: {{ toString $value | toJson }}
  {{- end }}
{{- end }}
