{{- if .Values.agent.openvswitch -}}
  {{- range include "keelson.objects" (list $ "openvswitch") | fromYamlArray -}}
    {{- include "keelson.print" (list $ .) -}}
  {{- end -}}
{{- end -}}
