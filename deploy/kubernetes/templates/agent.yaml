{{- $objects := include "keelson.objects" (list $ "agent") -}}
{{- range replace "/var/lib/kubelet" (clean .Values.agent.kubeletDir) $objects | fromYamlArray -}}
  {{- include "keelson.print" (list $ .) -}}
{{- end -}}
