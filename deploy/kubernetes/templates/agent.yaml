{{- $objects := include "keelson.objects" (list $ "agent") -}}
{{- range replace "/var/lib/kubelet" (clean .Values.agent.kubeletDir) $objects | fromYamlArray -}}
  {{- if eq .kind "DaemonSet" -}}
    {{- $pod := .spec.template.spec -}}
    {{- $agent := first $pod.containers -}}
    {{- range $index, $path := $.Values.agent.backupDirs -}}
      {{- $name := printf "backups-%d" $index -}}
      {{- $volume := dict "name" $name "hostPath" (dict "path" (clean $path) "type" "DirectoryOrCreate") -}}
      {{- $mount := dict "name" $name "mountPath" (clean $path) "mountPropagation" "HostToContainer" -}}
      {{- $_ := set $pod "volumes" (append $pod.volumes $volume) -}}
      {{- $_ := set $agent "volumeMounts" (append $agent.volumeMounts $mount) -}}
    {{- end -}}
  {{- end -}}
  {{- include "keelson.print" (list $ .) -}}
{{- end -}}
