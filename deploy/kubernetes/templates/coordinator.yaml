{{- if has .Release.Namespace (list "keelson-agent" "keelson-csi") -}}
  {{- fail (printf "the chart creates the namespace %s itself; use --namespace keelson" .Release.Namespace) -}}
{{- end -}}
{{- $nodes := include "keelson.nodes" $ | fromYamlArray -}}
{{- $volume := dict -}}
{{- range include "keelson.objects" (list $ "coordinator") | fromYamlArray -}}
  {{- if eq .kind "StatefulSet" -}}
    {{- $_ := set .spec "replicas" (len $nodes) -}}
    {{- $pod := .spec.template.spec -}}
    {{- $bootstrap := include "keelson.bootstrap" $ | fromYaml -}}
    {{- $_ = set $pod "serviceAccountName" "keelson-bootstrap" -}}
    {{- $_ = set $pod "containers" (append $pod.containers $bootstrap.container) -}}
    {{- $_ = set $pod "volumes" (append $pod.volumes $bootstrap.volume) -}}
    {{- $coordinator := index $pod.containers 1 -}}
    {{- range $.Values.coordinator.addresses -}}
      {{- $_ = set $coordinator "args" (append $coordinator.args (print "--advertise=" .)) -}}
    {{- end -}}
  {{- end -}}
  {{- if $.Values.monitoring -}}
    {{- include "keelson.serveMetrics" . -}}
  {{- end -}}
  {{- if eq .kind "PersistentVolume" -}}
    {{- $volume = . -}}
  {{- else -}}
    {{- include "keelson.print" (list $ .) -}}
  {{- end -}}
{{- end -}}

{{- range $index, $node := $nodes -}}
  {{- $_ := set $volume.metadata "name" (printf "keelson-coordinator-%d" (add1 $index)) -}}
  {{- $term := first $volume.spec.nodeAffinity.required.nodeSelectorTerms -}}
  {{- $_ = set (first $term.matchExpressions) "values" (list $node) -}}
  {{- include "keelson.print" (list $ $volume) -}}
{{- end -}}
