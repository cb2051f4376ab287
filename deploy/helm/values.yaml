# See docs/operating/kubernetes.md.

# The image that the Dockerfile builds, with its tag or digest. It is the only required value.
image: ""
imagePullPolicy: IfNotPresent
# The names of Secrets for pulling it.
imagePullSecrets: []

# 1, 3 or 5.
nodes: 3
# Set it only while you change between three and five nodes. Five pods then run, and none restarts automatically.
resizing: false
# No node restarts automatically, and a pod that you delete gets the new values. Set it only while you choose the order,
# as when you repair a node or turn TLS on.
manualRestarts: false

# hmac: clients need a JWT that the generated secret signs.
# external: clients need a JWT of your identity provider, whose key sets you name in config.jwks.
# none: whoever reaches the Service may read and write all data.
auth: hmac

# Serves the HTTP API on the WebSocket listener, which the Service offers at 4180 and 4190. fetch blocks 4190.
httpApi: false

# Keys of fitzd's configuration file, such as family_map, limits or tls_cert. They are visible in the pods'
# annotations, so put no secret here. Unless you set them, family_map is {default: 1} and audit is true.
config: {}

# The names of existing Secrets.
secrets:
  # With admin_token, admin_tokens and, for auth: hmac, hmac_secret. The PodMonitor also needs metrics_token.
  # Without it, NAME-tokens is generated.
  tokens: ""
  # With ca.pem, and POD.pem and POD.key for each pod. Without it, NAME-certificates and NAME-ca are generated.
  certificates: ""
  # Mounted at /etc/fitz/files, for the files that config names.
  files: ""

# Each node's CPU request, and its memory request and limit, in Mi or Gi. See docs/operating/sizing.md.
cpu: "1"
memory: 2Gi

# Each node's volume. Kubernetes does not let an upgrade change these: see "Grow the volumes" in the manual.
storage:
  size: 20Gi
  # Without it, the default class.
  className: ""

# It must be above drain_grace_ms, and in a cluster above that plus cluster_drain_calls_ms.
terminationGracePeriodSeconds: 40

# required: each node needs a machine of its own. preferred: they may share one, as in a test cluster.
antiAffinity: required

# These apply to all pods.
nodeSelector: {}
tolerations: []
podAnnotations: {}
# The group that owns the volumes. Without it, 65532, or on OpenShift the group that the namespace assigns.
fsGroup: null

# The Service for clients. The admin port has a Service of its own, which is always ClusterIP.
service:
  type: ClusterIP
  annotations: {}

# Runners of fitz-connect.
connect:
  enabled: false
  # Further runners take over when one fails.
  replicas: 1
  # The endpoints of the runner's file. Name each secret as a file below /etc/fitz/files.
  endpoints: {}
  # An existing Secret, mounted at /etc/fitz/files.
  filesSecret: ""
  # An existing Secret whose key token has the runners' JWT. Without it, NAME-connect is generated.
  tokenSecret: ""
  # The tenant claim of the generated JWT. Without it, the first key of family_map.
  family: ""
  # Further variables, such as FITZ_CA_FILE.
  env: {}
  # The ports on which webhook sources listen. The Service NAME-connect gets them, and needs replicas: 1.
  ports: []
  cpu: 100m
  memory: 512Mi
  # A runner exits once its functions have returned. This outlasts the longest drain, which is 15 minutes and 20 s.
  terminationGracePeriodSeconds: 960

# For the Prometheus operator, and for a Grafana that loads labelled ConfigMaps.
monitoring:
  podMonitor: false
  # The rules cover every broker that Prometheus scrapes, so turn them on in one release only.
  alerts: false
  dashboard: false
  # The labels by which your Prometheus selects PodMonitors and PrometheusRules.
  labels: {}
