{{/* fitzd's configuration file. */}}
{{- define "fitz.config" -}}
{{- $name := include "fitz.name" . }}
{{- $config := dict "audit" true }}
{{- if ne .Values.auth "none" }}
  {{- $config = dict "audit" true "family_map" (dict "default" 1) }}
{{- else if .Values.httpApi }}
  {{- $host := print $name "." .Release.Namespace }}
  {{- $_ := set $config "http_api_hosts" (list $name $host (print $host ".svc") (print $host ".svc.cluster.local")) }}
{{- end }}
{{- range $key, $value := .Values.config }}
  {{- $_ := set $config $key $value }}
{{- end }}
{{- toYaml $config }}
{{- end }}

{{/* The files below /etc/fitz/files that a configuration names, separated by commas. */}}
{{- define "fitz.files" -}}
{{ regexFindAll `/etc/fitz/files/[-.\w]+` (toJson .) -1 | uniq | join "," | replace "/etc/fitz/files/" "" }}
{{- end }}

{{/* The first value of the tenant claim. */}}
{{- define "fitz.family" -}}
{{ .Values.config.family_map | default (dict "default" 1) | keys | sortAlpha | first }}
{{- end }}

{{/* The variables of a node, which follow FITZ_NODE in a cluster. The hook gets the same ones. */}}
{{- define "fitz.env" -}}
{{- $name := include "fitz.name" . -}}
- {name: FITZ_CONFIG, value: /etc/fitz/config/config.yaml}
- {name: FITZ_DATA_DIR, value: /var/lib/fitz/fitz-data}
- {name: FITZ_HTTP, value: ":4190"}
- {name: FITZ_TCP, value: ":4191"}
- {name: FITZ_ADMIN, value: ":4192"}
- {name: FITZ_ADMIN_TOKEN_FILE, value: /etc/fitz/tokens/admin_token}
- {name: FITZ_ADMIN_TOKENS_FILE, value: /etc/fitz/tokens/admin_tokens}
- {name: FITZ_HTTP_API, value: {{ quote .Values.httpApi }}}
{{- with .Values.config.log_format }}
- {name: FITZ_LOG_FORMAT, value: {{ quote . }}} # the image's variable would override the file
{{- end }}
{{- if eq .Values.auth "none" }}
- {name: FITZ_AUTH, value: anonymous}
- {name: FITZ_INSECURE_ANONYMOUS, value: "true"}
{{- else }}
- {name: FITZ_AUTH, value: token}
{{- end }}
{{- if eq .Values.auth "hmac" }}
- {name: FITZ_HMAC_SECRET_FILE, value: /etc/fitz/tokens/hmac_secret}
- {name: FITZ_HMAC_SECOND_SECRET_FILE, value: /etc/fitz/tokens/hmac_second_secret} # only during a rotation
{{- end }}
{{- if gt (int .Values.nodes) 1 }}
{{- $nodes := list }}
{{- range until (int .Values.nodes) }}
  {{- $nodes = append $nodes (printf "%s-%d=%s-%d.%s-nodes:4193" $name . $name . $name) }}
{{- end }}
- {name: FITZ_CLUSTER_NODES, value: {{ join "," $nodes | quote }}}
- {name: FITZ_CLUSTER_LISTEN, value: ":4193"}
- {name: FITZ_CLUSTER_BOOTSTRAP, value: "true"}
- {name: FITZ_CLUSTER_TLS_CA, value: /etc/fitz/certificates/ca.pem}
- {name: FITZ_CLUSTER_TLS_CERT, value: /etc/fitz/certificates/$(FITZ_NODE).pem}
- {name: FITZ_CLUSTER_TLS_KEY, value: /etc/fitz/certificates/$(FITZ_NODE).key}
{{- end }}
{{- end }}
