{{- /* Changes a coordinator object in place, as monitoring/endpoint does. */ -}}
{{- define "keelson.serveMetrics" -}}
  {{- if eq .kind "StatefulSet" -}}
    {{- $container := index .spec.template.spec.containers 1 -}}
    {{- $_ := set $container "args" (append $container.args "--metrics-listen=0.0.0.0:9444") -}}
    {{- $_ = set $container "ports" (append $container.ports (dict "name" "metrics" "containerPort" 9444)) -}}
  {{- else if eq .kind "NetworkPolicy" -}}
    {{- $rule := first .spec.ingress -}}
    {{- $_ := set $rule "ports" (append $rule.ports (dict "port" "metrics")) -}}
  {{- end -}}
{{- end -}}

{{- with .Values.monitoring -}}
  {{- $rules := include "keelson.objects" (list $ "monitoring/rules") | fromYamlArray | first -}}
  {{- if eq . "prometheus" -}}
    {{- $.Files.Get "monitoring/prometheus/pod-monitor.yaml" -}}
  {{- else -}}
    {{- $.Files.Get "monitoring/victoria-metrics/pod-scrape.yaml" -}}
    {{- $rules = merge (dict "apiVersion" "operator.victoriametrics.com/v1beta1" "kind" "VMRule") $rules -}}
  {{- end -}}
  {{- include "keelson.print" (list $ $rules) -}}
{{- end -}}
