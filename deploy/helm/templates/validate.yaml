{{/* The errors that values.schema.json cannot explain. This file renders nothing. */}}
{{- $v := .Values }}
{{- if not $v.image }}
  {{- fail "image is required: build the Dockerfile, push the image, and pass --set image=NAME:TAG" }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,49}$" (include "fitz.name" .)) }}
  {{- fail "the release's name must begin with a letter, and have no dot and at most 45 characters" }}
{{- end }}
{{- if and $v.resizing (eq (int $v.nodes) 1) }}
  {{- fail "resizing is only for a change between 3 and 5 nodes" }}
{{- end }}
{{- if and (eq $v.auth "external") (not $v.config.jwks) }}
  {{- fail "auth: external needs your identity provider's key sets in config.jwks" }}
{{- end }}
{{- range $key, $_ := $v.config }}
  {{- if regexMatch "^(cluster(_.*)?|data_dir|storage|tcp|http|admin|auth|insecure_anonymous|http_api)$" $key }}
    {{- fail (printf "config.%s is set by the chart: see the values nodes, storage, auth and httpApi" $key) }}
  {{- else if regexMatch "^(admin_token|hmac_)" $key }}
    {{- fail (printf "config.%s belongs in a Secret: see the value secrets.tokens" $key) }}
  {{- end }}
{{- end }}
{{- if and (hasKey $v.config "family_map") (not (and (kindIs "map" $v.config.family_map) $v.config.family_map)) }}
  {{- fail "config.family_map must map values of the tenant claim to numbers, such as {acme: 1}" }}
{{- end }}
{{- if and (include "fitz.files" $v.config) (not $v.secrets.files) }}
  {{- fail "config names a file in /etc/fitz/files, so secrets.files must name the Secret that has it" }}
{{- end }}
{{- if and $v.connect.enabled (include "fitz.files" $v.connect.endpoints) (not $v.connect.filesSecret) }}
  {{- fail "connect.endpoints names a file in /etc/fitz/files, so connect.filesSecret must name the Secret that has it" }}
{{- end }}
{{- if and $v.connect.enabled (not $v.connect.endpoints) }}
  {{- fail "connect.enabled needs at least one entry in connect.endpoints" }}
{{- end }}
{{- if and $v.connect.enabled (eq $v.auth "external") (not $v.connect.tokenSecret) }}
  {{- fail "with auth: external, connect.tokenSecret must name a Secret with the runners' JWT" }}
{{- end }}
{{- if and $v.connect.ports (gt (int $v.connect.replicas) 1) }}
  {{- fail "connect.ports needs connect.replicas=1, because only the runner that has a webhook source listens for it" }}
{{- end }}
