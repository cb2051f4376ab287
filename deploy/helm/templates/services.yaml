{{- $name := include "fitz.name" . }}
{{- $labels := include "fitz.labels" (list . "node") }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
  {{- with .Values.service.annotations }}
  annotations: {{ toJson . }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{ $labels }}
  ports:
    - {name: tcp, port: 4191}
    - {name: websocket, port: 4190}
    - {name: http, port: 4180, targetPort: 4190} # the same listener, because fetch and Firefox block 4190
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-admin
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  selector: {{ $labels }}
  ports:
    - {name: admin, port: 4192}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ quote .Release.Namespace }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the nodes must find each other to become ready
  selector: {{ $labels }}
  ports:
    - {name: admin, port: 4192}
    - {name: cluster, port: 4193}
