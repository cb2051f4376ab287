{{- $name := include "fitz.name" . }}
{{- $monitoring := .Values.monitoring }}
{{- $labels := merge (include "fitz.labels" (list . "monitoring") | fromJson) $monitoring.labels }}
{{- if $monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "fitz.labels" (list . "node") }}
  podMetricsEndpoints:
    - port: admin
      path: /metrics
      authorization:
        credentials: {name: {{ include "fitz.tokens" . | quote }}, key: metrics_token}
      # The alerts find brokers by their job's name, and need an instance that outlasts a pod's IP address.
      relabelings:
        - {action: replace, targetLabel: job, replacement: "fitz/{{ .Release.Namespace }}/{{ $name }}"}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
{{- if .Values.connect.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}-connect
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ include "fitz.labels" (list . "connect") }}
  podMetricsEndpoints:
    - port: metrics
      path: /metrics
      relabelings:
        - {action: replace, targetLabel: job, replacement: "fitz-connect/{{ .Release.Namespace }}/{{ $name }}"}
{{- end }}
{{- end }}
{{- if $monitoring.alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ toJson $labels }}
spec:
  {{- $groups := (.Files.Get "files/alerts.yml" | fromYaml).groups }}
  groups: {{ required "the chart lacks files/alerts.yml" $groups | toYaml | nindent 4 }}
{{- end }}
{{- if $monitoring.dashboard }}
{{- $dashboard := .Files.Get "files/fitz-dashboard.json" | fromJson }}
{{- $_ := required "the chart lacks files/fitz-dashboard.json" $dashboard.panels }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  namespace: {{ quote .Release.Namespace }}
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  fitz-dashboard.json: {{ toRawJson $dashboard | quote }}
{{- end }}
