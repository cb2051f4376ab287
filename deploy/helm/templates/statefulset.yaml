{{- $name := include "fitz.name" . }}
{{- $labels := include "fitz.labels" (list . "node") }}
{{- $cluster := gt (int .Values.nodes) 1 }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  replicas: {{ ternary 5 .Values.nodes .Values.resizing }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # no pod is ready alone
  {{- if include "fitz.manualRestarts" . }}
  # While resizing, a rolling update would begin with the two pods that join or leave, and wait for them forever.
  updateStrategy: {type: OnDelete}
  {{- else }}
  updateStrategy: {type: RollingUpdate}
  {{- end }}
  selector:
    matchLabels: {{ $labels }}
  template:
    metadata:
      labels: {{ $labels }}
      annotations:
        {{- include "fitz.annotations" (list . (include "fitz.config" .)) | nindent 8 }}
        fitz/template: {{ include "fitz.template" . | quote }}
    spec:
      {{- include "fitz.node" . | trim | nindent 6 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels: {fitz/mode: {{ ternary "cluster" "single" $cluster }}} # for the hook of a later install
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.storage.size }}}}
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ $labels }}
{{- if include "fitz.needsAccount" . }}
---
apiVersion: v1
kind: ServiceAccount # it has no role
metadata:
  name: {{ $name }}-node
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
{{- end }}
