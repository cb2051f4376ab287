{{- $connect := .Values.connect }}
{{- if $connect.enabled }}
{{- $name := print (include "fitz.name" .) "-connect" }}
{{- $labels := include "fitz.labels" (list . "connect") }}
{{- $env := dict "FITZ_URL" (include "fitz.url" .) "GOMEMLIMIT" (include "fitz.goMemoryLimit" $connect.memory) }}
{{- $secrets := dict }}
{{- if ne .Values.auth "none" }}
  {{- $_ := set $secrets "token" ($connect.tokenSecret | default $name) }}
  {{- $_ := set $env "FITZ_TOKEN_FILE" "/etc/fitz/token/token" }}
{{- end }}
{{- with $connect.filesSecret }}{{ $_ := set $secrets "files" . }}{{ end }}
{{- $file := dict "metrics" ":9464" "endpoints" $connect.endpoints | toYaml }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  replicas: {{ int $connect.replicas }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations:
        {{- include "fitz.annotations" (list . $file) | nindent 8 }}
    spec:
      {{- include "fitz.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      {{- /* The default is repeated here, because --reuse-values ignores values.yaml. */}}
      terminationGracePeriodSeconds: {{ $connect.terminationGracePeriodSeconds | default 960 | int }}
      containers:
        - name: fitz-connect
          {{- include "fitz.container" . | nindent 10 }}
          command: [fitz-connect, run, --json, --config, /etc/fitz/config/config.yaml]
          env:
            {{- range $variable, $value := mergeOverwrite $env $connect.env }}
            - {name: {{ quote $variable }}, value: {{ quote $value }}}
            {{- end }}
          ports:
            - {name: metrics, containerPort: 9464}
          livenessProbe: {httpGet: {path: /metrics, port: metrics}, periodSeconds: 10, timeoutSeconds: 5}
          readinessProbe: {httpGet: {path: /metrics, port: metrics}, periodSeconds: 2}
          resources:
            requests: {cpu: {{ quote $connect.cpu }}, memory: {{ $connect.memory }}}
            limits: {memory: {{ $connect.memory }}}
          volumeMounts:
            - {name: config, mountPath: /etc/fitz/config, readOnly: true}
            {{- range $volume, $_ := $secrets }}
            - {name: {{ $volume }}, mountPath: /etc/fitz/{{ $volume }}, readOnly: true}
            {{- end }}
      volumes:
        - {{ include "fitz.configVolume" . | indent 10 | trim }}
        {{- range $volume, $secret := $secrets }}
        - name: {{ $volume }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440
        {{- end }}
{{- with $connect.ports }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ $labels }}
spec:
  selector: {{ $labels }}
  ports:
    {{- range . }}
    - {name: webhook-{{ int . }}, port: {{ int . }}}
    {{- end }}
{{- end }}
{{- end }}
