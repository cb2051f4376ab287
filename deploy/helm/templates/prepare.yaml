{{/*
The hook that checks the release and creates its missing Secrets. Argo CD runs it before every sync. Its role cannot
delete anything, or update a Secret.
*/}}
{{- define "fitz.hook" -}}
name: {{ include "fitz.name" . }}-prepare
namespace: {{ quote .Release.Namespace }}
labels: {{ include "fitz.labels" (list . "prepare") }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- $name := include "fitz.name" . }}
{{- $connect := .Values.connect }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "fitz.hook" . | nindent 2 }}
    helm.sh/hook-weight: "-3"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "fitz.hook" . | nindent 2 }}
    helm.sh/hook-weight: "-2"
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create] # Kubernetes cannot limit this verb to names
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
    resourceNames:
      - {{ include "fitz.tokens" . | quote }}
      - {{ include "fitz.certificates" . | quote }}
      - {{ $name }}-ca
      - {{ $name }}-connect
      {{- with .Values.secrets.files }}
      - {{ quote . }}
      {{- end }}
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get]
    resourceNames:
      {{- range until 5 }}
      - data-{{ $name }}-{{ . }}
      {{- end }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [get]
    resourceNames:
      {{- range until 5 }}
      - {{ $name }}-{{ . }}
      {{- end }}
  - apiGroups: [apps]
    resources: [statefulsets]
    {{- if include "fitz.manualRestarts" . }}
    verbs: [get, patch] # to remove a rollingUpdate that is left over
    {{- else }}
    verbs: [get]
    {{- end }}
    resourceNames: [{{ quote $name }}]
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [get] # their names end with a hash that Kubernetes computes
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "fitz.hook" . | nindent 2 }}
    helm.sh/hook-weight: "-1"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-prepare}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-prepare, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "fitz.hook" . | nindent 2 }}
    {{- /* A rollback prints no notes, so the hook's log must say that no node restarts. */}}
    helm.sh/hook-output-log-policy: hook-failed{{ if include "fitz.manualRestarts" . }},hook-succeeded{{ end }}
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 600
  template:
    metadata:
      labels: {{ include "fitz.labels" (list . "prepare") }}
      annotations:
        {{- include "fitz.annotations" (list . (include "fitz.config" .)) | nindent 8 }}
    spec:
      {{- include "fitz.pod" . | nindent 6 }}
      restartPolicy: Never
      serviceAccountName: {{ $name }}-prepare
      containers:
        - name: prepare
          {{- include "fitz.container" . | nindent 10 }}
          args:
            - kubernetes
            - prepare
            - {{ $name }}
            - --grace-seconds={{ int .Values.terminationGracePeriodSeconds }}
            {{- range until 3 }}
            - --node-admin-urls=http://{{ $name }}-{{ . }}.{{ $name }}-nodes:4192
            {{- end }}
            {{- with .Values.secrets.tokens }}
            - --tokens-secret={{ . }}
            {{- end }}
            {{- with .Values.secrets.certificates }}
            - --certificates-secret={{ . }}
            {{- end }}
            {{- with .Values.secrets.files }}
            - --files-secret={{ . }}
            {{- end }}
            {{- with include "fitz.files" .Values.config }}
            - --files-keys={{ . }}
            {{- end }}
            {{- if and $connect.enabled (eq .Values.auth "hmac") (not $connect.tokenSecret) }}
            - {{ print "--connect-family=" ($connect.family | default (include "fitz.family" .)) | quote }}
            {{- end }}
            {{- if .Values.resizing }}
            - --resizing
            {{- end }}
          env:
            {{- if gt (int .Values.nodes) 1 }}
            - {name: FITZ_NODE, value: {{ $name }}-0}
            {{- end }}
            {{- include "fitz.env" . | nindent 12 }}
            # These are no flags, because an older image would reject a flag that it does not know.
            - {name: FITZ_CHART_TEMPLATE, value: {{ include "fitz.template" . | quote }}}
            - {name: FITZ_CHART_MANUAL_RESTARTS, value: {{ include "fitz.manualRestarts" . | quote }}}
          resources: {requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 128Mi}}
          volumeMounts:
            - {name: config, mountPath: /etc/fitz/config, readOnly: true}
      volumes:
        - {{ include "fitz.configVolume" . | indent 10 | trim }}
