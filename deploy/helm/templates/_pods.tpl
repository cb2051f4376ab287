{{/* What the specs of all pods have in common. */}}
{{- define "fitz.pod" -}}
enableServiceLinks: false # they would add variables that begin with FITZ_
securityContext:
  runAsNonRoot: true
  {{- if .Values.fsGroup }}
  fsGroup: {{ int64 .Values.fsGroup }}
  {{- else if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
  fsGroup: 65532 # the image's. OpenShift would reject it, and assigns a group of the namespace
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.imagePullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* What all containers have in common. */}}
{{- define "fitz.container" -}}
image: {{ quote .Values.image }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
{{- end }}

{{/*
A pod's configuration file is one of its annotations, and not a ConfigMap. So a change restarts the pods, and a pod
that has not been replaced keeps its file. This takes a list of the context and the file's content.
*/}}
{{- define "fitz.annotations" -}}
{{ merge (dict "fitz/config" (print (last .) "\n")) (first .).Values.podAnnotations | toYaml }}
{{- end }}

{{- define "fitz.configVolume" -}}
name: config
downwardAPI:
  items:
    - {path: config.yaml, fieldRef: {fieldPath: "metadata.annotations['fitz/config']"}}
{{- end }}

{{/* GOMEMLIMIT for a memory limit: nine tenths of it. */}}
{{- define "fitz.goMemoryLimit" -}}
{{ div (mul (regexFind "[0-9]+" . | atoi) (ternary 1024 1 (hasSuffix "Gi" .)) 9) 10 }}MiB
{{- end }}
