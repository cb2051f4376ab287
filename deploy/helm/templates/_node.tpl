{{/* The spec of a node's pod. */}}
{{- define "fitz.node" -}}
{{- $labels := include "fitz.labels" (list . "node") }}
{{- $cluster := gt (int .Values.nodes) 1 }}
{{- $secrets := dict "tokens" (include "fitz.tokens" .) }}
{{- if $cluster }}{{ $_ := set $secrets "certificates" (include "fitz.certificates" .) }}{{ end }}
{{- with .Values.secrets.files }}{{ $_ := set $secrets "files" . }}{{ end }}
{{ include "fitz.pod" . }}
{{- if include "fitz.needsAccount" . }}
serviceAccountName: {{ include "fitz.name" . }}-node
{{- else }}
automountServiceAccountToken: false
{{- end }}
terminationGracePeriodSeconds: {{ int .Values.terminationGracePeriodSeconds }}
affinity:
  podAntiAffinity:
    {{- $term := printf "{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: %s}}" $labels }}
    {{- if eq .Values.antiAffinity "required" }}
    requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $term }}}]
    {{- end }}
containers:
  - name: fitzd
    {{- include "fitz.container" . | nindent 4 }}
    env:
      {{- if $cluster }}
      - name: FITZ_NODE
        valueFrom: {fieldRef: {fieldPath: metadata.name}}
      {{- end }}
      {{- include "fitz.env" . | nindent 6 }}
      - {name: GOMEMLIMIT, value: {{ include "fitz.goMemoryLimit" .Values.memory }}}
    ports:
      - {name: websocket, containerPort: 4190}
      - {name: tcp, containerPort: 4191}
      - {name: admin, containerPort: 4192}
      {{- if $cluster }}
      - {name: cluster, containerPort: 4193}
      {{- end }}
    # Only readiness depends on the other nodes: restarting a node that has no leader would not help.
    startupProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 2, failureThreshold: 300}
    livenessProbe: {httpGet: {path: /livez, port: admin}, periodSeconds: 10, timeoutSeconds: 5}
    # A node is ready once it has caught up, so an update or an eviction that waits for it keeps a majority.
    readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, failureThreshold: 3}
    resources:
      requests: {cpu: {{ quote .Values.cpu }}, memory: {{ .Values.memory }}}
      limits: {memory: {{ .Values.memory }}}
    volumeMounts:
      - {name: data, mountPath: /var/lib/fitz}
      - {name: config, mountPath: /etc/fitz/config, readOnly: true}
      {{- range $volume, $_ := $secrets }}
      - {name: {{ $volume }}, mountPath: /etc/fitz/{{ $volume }}, readOnly: true}
      {{- end }}
volumes:
  - {{ include "fitz.configVolume" . | indent 4 | trim }}
  {{- range $volume, $secret := $secrets }}
  - name: {{ $volume }}
    secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440
  {{- end }}
{{- end }}

{{/* A digest of all that restarts a node. The hook compares it with those of the running pods. */}}
{{- define "fitz.template" -}}
{{- $annotations := include "fitz.annotations" (list . (include "fitz.config" .)) }}
{{- list (fromYaml $annotations) (include "fitz.node" . | fromYaml) | toJson | sha256sum | trunc 16 }}
{{- end }}

{{/* Not empty if Kubernetes must restart no node automatically. */}}
{{- define "fitz.manualRestarts" -}}
{{ if or .Values.resizing .Values.manualRestarts }}true{{ end }}
{{- end }}

{{/* Not empty if the nodes sign in to a secret store with their service account's token. */}}
{{- define "fitz.needsAccount" -}}
{{- $config := .Values.config }}
{{- if and (eq (toString $config.vault_auth) "kubernetes") (not $config.vault_credential_file) }}true{{ end }}
{{- end }}
