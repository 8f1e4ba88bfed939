{{/* The coordinators' nodes as a YAML list. Existing volumes decide, because they hold the cluster state. */}}
{{- define "keelson.nodes" -}}
  {{- $installed := list -}}
  {{- range untilStep 1 6 1 -}}
    {{- with lookup "v1" "PersistentVolume" "" (printf "keelson-coordinator-%d" .) -}}
      {{- $term := first .spec.nodeAffinity.required.nodeSelectorTerms -}}
      {{- $installed = concat $installed (first $term.matchExpressions).values -}}
    {{- end -}}
  {{- end -}}
  {{- $wanted := .Values.coordinator.nodes -}}
  {{- if and $installed $wanted (ne (sortAlpha $installed | join ",") (sortAlpha $wanted | join ",")) -}}
    {{- fail (printf "coordinator.nodes cannot change: the cluster state is stored on %s" (join ", " $installed)) -}}
  {{- end -}}
  {{- $nodes := or $installed $wanted (include "keelson.defaultNodes" . | fromYamlArray) -}}
  {{- if not (has (len $nodes) (list 1 3 5)) -}}
    {{- fail (printf "set coordinator.nodes to 1, 3 or 5 nodes for etcd's quorum; found %d" (len $nodes)) -}}
  {{- end -}}
  {{- toYaml $nodes -}}
{{- end -}}

{{- define "keelson.defaultNodes" -}}
  {{- $controlPlane := list -}}
  {{- $workers := list -}}
  {{- range (lookup "v1" "Node" "" "").items -}}
    {{- $name := dig "labels" "kubernetes.io/hostname" .metadata.name .metadata -}}
    {{- if hasKey (.metadata.labels | default dict) "node-role.kubernetes.io/control-plane" -}}
      {{- $controlPlane = append $controlPlane $name -}}
    {{- else -}}
      {{- $workers = append $workers $name -}}
    {{- end -}}
  {{- end -}}
  {{- with concat $controlPlane $workers -}}
    {{- slice . 0 (ge (len .) 3 | ternary 3 1) | toYaml -}}
  {{- end -}}
{{- end -}}
