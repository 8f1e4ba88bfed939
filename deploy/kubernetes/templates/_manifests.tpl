{{/* The objects of one kustomization as a YAML list, with its namespace set. Takes (list $ DIRECTORY). */}}
{{- define "keelson.objects" -}}
  {{- $files := (first .).Files -}}
  {{- $directory := last . -}}
  {{- $kustomization := $files.Get (print $directory "/kustomization.yaml") | fromYaml -}}
  {{- $clusterScoped := list "Namespace" "ClusterRole" "ClusterRoleBinding" "PersistentVolume" "StorageClass" "ValidatingAdmissionPolicy" "ValidatingAdmissionPolicyBinding" -}}
  {{- $objects := list -}}
  {{- range $kustomization.resources -}}
    {{- range regexSplit "(?m)^---\\s*$" ($files.Get (print $directory "/" .)) -1 -}}
      {{- $object := fromYaml . -}}
      {{- if not (has $object.kind $clusterScoped) -}}
        {{- $_ := set $object.metadata "namespace" $kustomization.namespace -}}
      {{- end -}}
      {{- $objects = append $objects $object -}}
    {{- end -}}
  {{- end -}}
  {{- toYaml $objects -}}
{{- end -}}

{{/* Prints an object, with the values that apply to all components. Takes (list $ OBJECT). */}}
{{- define "keelson.print" -}}
  {{- $root := first . -}}
  {{- $object := last . -}}
  {{- with dig "spec" "template" "spec" nil $object -}}
    {{- include "keelson.configurePod" (list $root .) -}}
  {{- end -}}
  {{- if has $object.kind (list "Namespace" "PersistentVolume" "StorageClass") -}}
    {{- $_ := set $object.metadata "annotations" (dict "helm.sh/resource-policy" "keep") -}}
  {{- end -}}
  {{- /* The release's namespace exists before the release. */ -}}
  {{- if not (and (eq $object.kind "Namespace") (eq $object.metadata.name $root.Release.Namespace)) -}}
    {{- print "\n---\n" (toYaml $object) "\n" -}}
  {{- end -}}
{{- end -}}

{{/* Sets images, arguments and the coordinators' addresses in place. Takes (list $ POD_SPEC). */}}
{{- define "keelson.configurePod" -}}
  {{- $root := first . -}}
  {{- $pod := last . -}}
  {{- $values := $root.Values -}}
  {{- $image := $values.image -}}
  {{- $registry := required "set image.registry to the registry that has Keelson's images" $image.registry -}}
  {{- $components := dict "coordinator" $values.coordinator "agent" $values.agent "keelson" $values.layer -}}
  {{- range $container := concat ($pod.initContainers | default list) $pod.containers -}}
    {{- if hasPrefix "keelson-" .image -}}
      {{- $tag := $image.tag | default $root.Chart.AppVersion -}}
      {{- $_ := set . "image" (printf "%s/%s:%s" (trimSuffix "/" $registry) .image $tag) -}}
    {{- else -}}
      {{- $_ := set . "image" (printf "%s/%s" (trimSuffix "/" $image.sidecarRegistry) (base .image)) -}}
    {{- end -}}
    {{- with get $components .name -}}
      {{- $_ := set $container "args" (concat $container.args .extraArgs) -}}
    {{- end -}}
  {{- end -}}
  {{- range $image.pullSecrets -}}
    {{- $_ := set $pod "imagePullSecrets" (append ($pod.imagePullSecrets | default list) (dict "name" .)) -}}
  {{- end -}}

  {{- /* The manifests list three coordinators, in each of these forms. */ -}}
  {{- $host := "keelson-coordinator-#.keelson-coordinator.keelson.svc" -}}
  {{- $count := include "keelson.nodes" $root | fromYamlArray | len -}}
  {{- $text := toJson $pod.containers -}}
  {{- range list (print $host ":7443") (print $host ":2379") (print "keelson-coordinator-#=https://" $host ":2380") -}}
    {{- $text = replace (include "keelson.members" (list . 3)) (include "keelson.members" (list . $count)) $text -}}
  {{- end -}}
  {{- $_ := set $pod "containers" (fromJsonArray $text) -}}
{{- end -}}

{{/* A comma-separated list, with each ordinal in place of "#". Takes (list PATTERN COUNT). */}}
{{- define "keelson.members" -}}
  {{- range until (last .) -}}
    {{- if . }},{{ end }}{{ replace "#" (toString .) (first $) -}}
  {{- end -}}
{{- end -}}
