# A cluster of three nodes on one machine, to try it. For production, run each node on a machine of its own.
# See docs/operating/cluster.md. Once, in this directory:
#
#   fitzd cluster certs certs a b c
#   mkdir secrets && openssl rand -hex 32 > secrets/hmac_secret && openssl rand -hex 32 > secrets/admin_token
#   touch secrets/admin_tokens
#   sudo chown 65532 certs/*/node.key
#   docker compose run --rm a cluster init /var/lib/fitz/fitz-data
#
# Then:
#
#   docker compose up -d
#   docker compose exec a fitz cluster status
#
# Clients use fitz://localhost:4191,fitz://localhost:4291,fitz://localhost:4391 with a JWT whose claim tid is acme.
name: fitz

x-node: &node
  build: ../..
  restart: unless-stopped
  stop_grace_period: 40s # above cluster_drain_calls_ms plus drain_grace_ms
  read_only: true
  environment:
    FITZ_CLUSTER_NODES: a=a:4193,b=b:4193,c=c:4193
    FITZ_CLUSTER_LISTEN: ":4193"
    FITZ_CLUSTER_TLS_CA: /etc/fitz/cluster/ca.pem
    FITZ_CLUSTER_TLS_CERT: /etc/fitz/cluster/node.pem
    FITZ_CLUSTER_TLS_KEY: /etc/fitz/cluster/node.key
    FITZ_DATA_DIR: /var/lib/fitz/fitz-data
    FITZ_HMAC_SECRET_FILE: /run/secrets/hmac_secret
    FITZ_HMAC_SECOND_SECRET_FILE: /run/secrets/hmac_second_secret # only during a rotation
    FITZ_FAMILY_MAP: acme=1
    FITZ_AUDIT: "true"
    FITZ_ADMIN_TOKEN_FILE: /run/secrets/admin_token
    FITZ_ADMIN_TOKENS_FILE: /run/secrets/admin_tokens

# The secrets are mounted as a directory, because a mounted file does not follow a rename.
# The user 65532 must be able to read the directory and its files.
services:
  a:
    <<: *node
    command: [--node, a]
    ports: ["127.0.0.1:4191:4191"]
    volumes: ["a:/var/lib/fitz", "./certs/a:/etc/fitz/cluster:ro", "./secrets:/run/secrets:ro"]
  b:
    <<: *node
    command: [--node, b]
    ports: ["127.0.0.1:4291:4191"]
    volumes: ["b:/var/lib/fitz", "./certs/b:/etc/fitz/cluster:ro", "./secrets:/run/secrets:ro"]
  c:
    <<: *node
    command: [--node, c]
    ports: ["127.0.0.1:4391:4191"]
    volumes: ["c:/var/lib/fitz", "./certs/c:/etc/fitz/cluster:ro", "./secrets:/run/secrets:ro"]

volumes: {a: {}, b: {}, c: {}}
