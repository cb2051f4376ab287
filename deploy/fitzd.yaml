# Configuration of fitzd; fitzd.yaml(5) describes every key, and "fitzd --check-config --config FILE" looks at a file.
# As it stands, the broker serves everybody on this machine, and nobody else.

tcp: "localhost:4191"
http: "localhost:4190" # WebSocket
admin: "localhost:4192" # health, metrics, inventory
log_format: json

# For other machines: tokens, and TLS around them. Files of /etc/fitz/credentials are handed to the service under these names, each with
# "fitz_" in front; they are copies, so that "systemctl restart fitzd" is what a change needs. Restarting ends every lease. Certificates that are
# renewed while the broker runs belong where the service may read them; it takes them up within ten seconds.
#
# tcp: "0.0.0.0:4191"
# http: "0.0.0.0:4190"
# family_map: {acme: 1} # tokens whose claim "tid" is acme; other tokens are refused
# audit: true # who signs in, is denied, deletes, or reads and changes data as an admin
# hmac_secret_file: /run/credentials/fitzd.service/fitz_hmac_secret
# hmac_second_secret_file: /run/credentials/fitzd.service/fitz_hmac_second_secret # only during a rotation
# tls_cert: /run/credentials/fitzd.service/fitz_tls_cert.pem
# tls_key: /run/credentials/fitzd.service/fitz_tls_key.pem

# KV, queues, streams and schedules are kept in /var/lib/fitz, which the service gets from systemd. A stream keeps everything unless a rule matches it.
#
# storage: local
# storage_quota: {default: 10GiB}
# stream_retention: {"stream://acme/**": age=72h bytes=1000000000}

# Metrics for other machines need a token. So do backups, dead letters and whatever changes data, also on this machine, and the
# status and listings once clients need JWTs.
#
# admin: "0.0.0.0:4192"
# admin_token_file: /run/credentials/fitzd.service/fitz_admin_token
# admin_tokens_file: /run/credentials/fitzd.service/fitz_admin_tokens # lines such as: prometheus metrics all TOKEN

# Bounds that may be changed stand in fitzd.yaml(5). LimitNOFILE of the service has to be above connections_max, TimeoutStopSec above
# drain_grace_ms.
#
# limits:
#   connections_max: 10000
#   queue_attempts_max: 10
