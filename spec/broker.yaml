# yaml-language-server: $schema=schema/broker.schema.json
# What an operator can say to fitzd: flag beats environment beats file beats default. Bounds that an operator may change are settings
# too, under `limits` in the file and --limit NAME=VALUE, and stand in bounds.yaml. A secret has no flag: command lines can be seen by others.
environment_prefix: FITZ_

listeners:
  tcp:   {address: "localhost:4191", transport: tcp, flag: tcp, env: FITZ_TCP, doc: Binary protocol over TCP.}
  http:  {address: "localhost:4190", transport: websocket, flag: http, env: FITZ_HTTP, path: /ws, doc: Binary protocol over WebSocket at any path that serves nothing else.}
  admin: {address: "localhost:4192", transport: admin, flag: admin, env: FITZ_ADMIN, doc: "Health, metrics and inventory; off loopback only with an admin token."}

settings:
  config:             {type: path, flag: config, env: FITZ_CONFIG, doc: Configuration file.}
  addresses_file:     {type: path, flag: addresses-file, env: FITZ_ADDRESSES_FILE, doc: "File that receives the bound addresses as JSON once all listeners accept."}
  unix:               {type: path, flag: unix, env: FITZ_UNIX, doc: "Unix socket to listen on, with the framing of TCP and without TLS."}
  unix_mode:          {type: text, default: "0600", flag: unix-mode, env: FITZ_UNIX_MODE, doc: "File mode of Unix sockets, in octal. A client needs write permission to connect."}
  pipe:               {type: text, flag: pipe, env: FITZ_PIPE, doc: "Named pipe to listen on (Windows), with the framing of TCP and without TLS."}
  pipe_allow:         {type: list, flag: pipe-allow, env: FITZ_PIPE_ALLOW, doc: "SIDs of the users and groups that may open named pipes, besides the broker's user."}
  quic:               {type: text, flag: quic, env: FITZ_QUIC, doc: "HOST:PORT at which to accept QUIC over UDP, such as :4191. It needs tls_cert and tls_key."}
  exit_with_stdin:    {type: bool, default: false, flag: exit-with-stdin, env: FITZ_EXIT_WITH_STDIN, doc: "Shut down when standard input closes, so that a child broker exits with its parent."}
  auth:               {type: enum, values: [anonymous, token, peer], default: anonymous, flag: auth, env: FITZ_AUTH, doc: "Default authentication of the listeners: anonymous, token to require a JWT, or peer to require a row in the principals file. If it is not set, a principals file implies peer, and otherwise any JWT secret or key set implies token."}
  principals_file:    {type: path, flag: principals-file, env: FITZ_PRINCIPALS_FILE, doc: "Table that grants a tenant and permissions by uid, gid, SID, client key, or JWT issuer and subject. Reloaded when it changes."}
  hmac_secret:        {type: secret, env: FITZ_JWT_HMAC_SECRET, doc: Secret of HS256 tokens.}
  hmac_secret_file:   {type: path, flag: hmac-secret-file, env: FITZ_HMAC_SECRET_FILE, doc: "File that holds the secret of HS256 tokens; it is read again when it changes."}
  hmac_second_secret_file: {type: path, flag: hmac-second-secret-file, env: FITZ_HMAC_SECOND_SECRET_FILE, doc: "File that holds a second secret of HS256 tokens during a rotation. While it is missing or empty, only the first is accepted. It is read again when it changes."}
  jwks:               {type: text_map, flag: jwks, env: FITZ_JWKS, aliases: [FITZ_JWT_JWKS_MAP], doc: "Key sets of RS256, ES256 and EdDSA tokens by issuer: a file, or a URL with https."}
  issuers:            {type: list, flag: issuer, env: FITZ_ISSUERS, doc: "Accepted issuers of HS256 JWTs. Without any, the issuer must be the empty string."}
  audiences:          {type: list, default: "fitz,fitz-broker", flag: audience, env: FITZ_AUDIENCES, aliases: [FITZ_JWT_AUDIENCES, FITZ_JWT_AUDIENCE], doc: "Accepted JWT audiences; a JWT must name one."}
  families:           {type: number, default: 1, flag: families, env: FITZ_FAMILIES, aliases: [FITZ_ROUTE_FAMILIES], doc: "Number of tenants. FITZ_ROUTE_FAMILIES may also list them, such as 1,2,3; the highest is the number."}
  family_names:       {type: text_map, flag: family-name, env: FITZ_FAMILY_NAMES, doc: "Names by tenant number, such as 2=Acme. The console and fitz status show them; they grant no access."}
  family_map:         {type: number_map, flag: family, env: FITZ_FAMILY_MAP, aliases: [FITZ_ROUTE_FAMILY_MAP], doc: Maps each value of the tenant claim to a tenant number.}
  family_claim:       {type: text, default: tid, flag: family-claim, env: FITZ_FAMILY_CLAIM, aliases: [FITZ_ROUTE_FAMILY_CLAIM], doc: Claim that names the tenant.}
  organisation_claim: {type: text, flag: organisation-claim, env: FITZ_ORGANISATION_CLAIM, aliases: [FITZ_AUTH_ORG_CLAIM], doc: Claim that overrides the tenant claim when a JWT has it.}
  custom_claim:       {type: text, flag: custom-claim, env: FITZ_CUSTOM_CLAIM, aliases: [FITZ_AUTH_CUSTOM_CLAIM], doc: Claim object that holds permissions.}
  permissions_claim:  {type: text, flag: permissions-claim, env: FITZ_PERMISSIONS_CLAIM, aliases: [FITZ_AUTH_PERMISSIONS_CLAIM], doc: Claim that holds permissions.}
  role_claim:         {type: text, default: roles, flag: role-claim, env: FITZ_ROLE_CLAIM, aliases: [FITZ_AUTH_ROLE_CLAIM], doc: "Claim that holds roles. Like every claim name it may be nested, such as realm_access.roles."}
  token_id_claim:     {type: text, default: jti, flag: token-id-claim, env: FITZ_TOKEN_ID_CLAIM, doc: "Claim that identifies a JWT for revocations and the audit, such as uti for Microsoft Entra. A JWT without it is identified by jti."}
  token_types:        {type: list, flag: token-type, env: FITZ_TOKEN_TYPES, doc: "Accepted values of a JWT's header typ, such as at+jwt. Without any, typ is ignored."}
  scope_prefixes:     {type: list, flag: scope-prefix, env: FITZ_SCOPE_PREFIXES, doc: "URLs that may precede a scope, such as https://fitz.example.com in https://fitz.example.com/lease.read. A scope with any other URL is ignored."}
  protect_connectors: {type: bool, default: true, flag: protect-connectors, env: FITZ_PROTECT_CONNECTORS, doc: "Let only a permission that names the realm fitz-connect write to kv://fitz-connect/**, so that kv://** cannot define connectors. Anonymous sessions are not restricted."}
  recheck_access: {type: bool, default: true, flag: recheck-access, env: FITZ_RECHECK_ACCESS, doc: "End a session within 15 s once its JWT has expired, its key is gone or its principal has lost a permission. The SDKs refresh their JWT before that. Turn it off only for clients that cannot, such as the public Fitz clients."}
  tls_cert:           {type: path, flag: tls-cert, env: FITZ_TLS_CERT, doc: "Certificate chain in PEM; enables TLS on listeners without their own setting. Reloaded when it changes."}
  tls_key:            {type: path, flag: tls-key, env: FITZ_TLS_KEY, doc: Private key of the certificate as PEM.}
  tls_client_ca:      {type: path, flag: tls-client-ca, env: FITZ_TLS_CLIENT_CA, doc: CA certificates in PEM for verifying client certificates.}
  tls_client_auth:    {type: enum, values: [none, optional, required], default: none, flag: tls-client-auth, env: FITZ_TLS_CLIENT_AUTH, doc: "Whether clients must present a certificate. One that is presented must be valid."}
  tls_min_version:    {type: enum, values: ["1.2", "1.3"], default: "1.2", flag: tls-min-version, env: FITZ_TLS_MIN_VERSION, doc: Oldest version of TLS.}
  admin_token:        {type: secret, env: FITZ_ADMIN_TOKEN, doc: Bearer token of the admin interface.}
  admin_token_file:   {type: path, flag: admin-token-file, env: FITZ_ADMIN_TOKEN_FILE, doc: "File that holds the bearer token of the admin interface; it is read again when it changes."}
  admin_tokens_file:  {type: path, flag: admin-tokens-file, env: FITZ_ADMIN_TOKENS_FILE, doc: "File of named admin tokens, with a line NAME ROLE FAMILY TOKEN for each. ROLE is metrics, viewer, operator or admin, and FAMILY a number or all. It is read again when it changes."}
  audit:              {type: bool, default: false, flag: audit, env: FITZ_AUDIT, doc: "Log sign-ins, rejections, denials, deletions, definitions, policy changes, and admin reads of content and changes, with identity and address, at any log level."}
  admin_open_reads:   {type: bool, default: false, flag: admin-open-reads, env: FITZ_ADMIN_OPEN_READS, doc: "On loopback admin listeners, require an admin token only for stored content, backups and changes. Without it, status and listings need one if the broker has one, or if any listener authenticates its clients."}
  queue_metrics:      {type: list, flag: queue-metrics, env: FITZ_QUEUE_METRICS, doc: "Selectors of the queues that get metrics of their own, such as queue://acme/**, up to queue_metrics_series_max series."}
  hello:              {type: hello, default: immediate, flag: hello, env: FITZ_HELLO, doc: "When SERVER_HELLO is sent: immediate, delayed(ms) or off."}
  insecure_anonymous: {type: bool, default: false, flag: insecure-anonymous, env: FITZ_INSECURE_ANONYMOUS, doc: Allow anonymous listeners on addresses other than loopback.}
  websocket_origins:  {type: list, flag: websocket-origin, env: FITZ_WEBSOCKET_ORIGINS, aliases: [FITZ_WS_ALLOWED_ORIGINS], doc: Origins from which a browser may connect.}
  http_api:           {type: bool, default: false, flag: http-api, env: FITZ_HTTP_API, doc: "Serve the HTTP API under /v1/ on WebSocket listeners without their own setting."}
  http_api_hosts:     {type: list, flag: http-api-host, env: FITZ_HTTP_API_HOSTS, doc: "Host names, besides localhost, under which an anonymous listener serves the HTTP API."}
  storage:            {type: enum, values: [local, memory], default: local, flag: storage, env: FITZ_STORAGE, aliases: [FITZ_STORAGE_MODE], doc: "Where KV data, queues, streams and schedules are stored: in data_dir (local) or only in memory."}
  data_dir:           {type: path, flag: data-dir, env: FITZ_DATA_DIR, aliases: [FITZ_STORAGE_PATH], doc: "Directory of the data. Without it, STATE_DIRECTORY of systemd, else ./fitz-data."}
  storage_quota:      {type: text_map, flag: storage-quota, env: FITZ_STORAGE_QUOTA, doc: "Storage quota by tenant number, such as 2=10GiB. The name default applies to all other tenants, and the value off means no quota."}
  stream_retention:   {type: text_map, flag: stream-retention, env: FITZ_STREAM_RETENTION, doc: "Retention rules by selector, such as stream://acme/**=age=72h bytes=1000000. A stream without a rule keeps everything."}
  stream_error_form:  {type: enum, values: [auto, plain, coded], default: auto, flag: stream-error-form, env: FITZ_STREAM_ERROR_FORM, doc: "Format of stream errors for public Fitz clients. auto sends codes only for correlated requests."}
  cluster_nodes:      {type: text_map, flag: cluster-nodes, env: FITZ_CLUSTER_NODES, doc: "The three or five nodes of a cluster, each as NAME=HOST:PORT at which the other nodes reach it."}
  cluster_node:       {type: text, flag: node, env: FITZ_NODE, doc: "This node's name in cluster_nodes."}
  cluster_listen:     {type: text, flag: cluster-listen, env: FITZ_CLUSTER_LISTEN, doc: "HOST:PORT to listen at for other nodes. Without it, this node's address in cluster_nodes."}
  cluster_bootstrap:  {type: bool, default: false, flag: cluster-bootstrap, env: FITZ_CLUSTER_BOOTSTRAP, doc: "Create the cluster without fitzd cluster init, once every node in cluster_nodes reports an empty directory."}
  cluster_tls_ca:     {type: path, flag: cluster-tls-ca, env: FITZ_CLUSTER_TLS_CA, doc: "CA certificate in PEM that signs the certificates of all nodes. Reloaded when it changes."}
  cluster_tls_cert:   {type: path, flag: cluster-tls-cert, env: FITZ_CLUSTER_TLS_CERT, doc: "This node's certificate in PEM, issued for its name. Reloaded when it changes."}
  cluster_tls_key:    {type: path, flag: cluster-tls-key, env: FITZ_CLUSTER_TLS_KEY, doc: "Private key of this node's certificate as PEM."}
  vault_address:      {type: text, flag: vault-address, env: FITZ_VAULT_ADDRESS, doc: "URL of OpenBao or Vault. Settings that name a file of certificates, keys or secrets then also take a vault:// reference."}
  vault_ca:           {type: path, flag: vault-ca, env: FITZ_VAULT_CA, doc: "CA certificates in PEM for verifying the secret store. Without it, those of the OS."}
  vault_namespace:    {type: text, flag: vault-namespace, env: FITZ_VAULT_NAMESPACE, doc: "Namespace in the secret store."}
  vault_auth:         {type: enum, values: [token, approle, kubernetes], default: token, flag: vault-auth, env: FITZ_VAULT_AUTH, doc: "How the broker signs in to the secret store."}
  vault_auth_mount:   {type: text, flag: vault-auth-mount, env: FITZ_VAULT_AUTH_MOUNT, doc: "Path of the auth method below auth/. Without it, approle or kubernetes."}
  vault_role:         {type: text, flag: vault-role, env: FITZ_VAULT_ROLE, doc: "AppRole's role ID, or the name of the Kubernetes role."}
  vault_credential_file: {type: path, flag: vault-credential-file, env: FITZ_VAULT_CREDENTIAL_FILE, doc: "File that holds the store's token, AppRole's secret ID or the service account's JWT, which is by default the pod's. It is read at each use."}
  log_level:          {type: enum, values: [debug, info, warn, error], default: info, flag: log-level, env: FITZ_LOG_LEVEL, doc: Minimum log level.}
  log_format:         {type: enum, values: [text, json], default: text, flag: log-format, env: FITZ_LOG_FORMAT, doc: Form of log records.}
  limits:             {type: limits, flag: limit, env: FITZ_LIMITS, doc: "Overrides a configurable limit, as NAME=VALUE."}

hello_delay_ms: {min: 1, max: 10000, clause: compat.md section 2}
key_sets:                            # of issuers with a URL
  unknown_key_pause_ms: 10000        # shortest time between two fetches that unknown key ids start (A-04)
  refresh_ms: 900000                 # time between two fetches when nobody asks, so that a key that was withdrawn goes out of use
  fetch_timeout_ms: 10000            # one fetch, in real time
file_check_ms: 10000                # certificates, keys, key sets and secrets in files are looked at when they are used, at most this often
file_recheck_ms: 1000               # the same when a token does not verify with what was read: at once, and at most this often

development:                        # what suites and examples use, compat.md section 6; never a default
  hmac_secret: dev-test-secret
  issuer: ""
  audience: fitz
  subject: dev
  families: {dev: 1, ops: 2}        # value of the tenant claim

aliases:                            # environment names of the public broker, compat.md section 6
  FITZ_BIND_ADDR: {sets: bind, doc: "Host of the listeners whose address is not given otherwise."}
  FITZ_HTTP_PORT: {sets: http_port, doc: Port of the HTTP listener.}
  FITZ_TCP_PORT: {sets: tcp_port, doc: Port of the TCP listener.}
  FITZ_AUTH_REQUIRED: {sets: auth_required, doc: "true is the setting auth with token, false with anonymous."}
  FITZ_KV_IDLE_TRANSACTION_TTL_SECS: {sets: kv_tx_idle_ms, doc: "The limit of that name, in seconds."}
  FITZ_QUEUE_LOSS_WINDOW_MS: {sets: queue_loss_window_ms, doc: The limit of that name.}
  FITZ_RPC_CANCELLATION_GRACE_MS: {sets: rpc_cancel_grace_ms, doc: The limit of that name.}
  FITZ_ASSUME_LOCAL_LOOPBACK_EDGE: {without_effect: true, doc: Accepted without effect.}
  FITZ_ADMIN_AUTH_MODE: {without_effect: true, doc: Accepted without effect.}

admin:
  anonymous_family: 1               # A-03: the tenant of every anonymous session
