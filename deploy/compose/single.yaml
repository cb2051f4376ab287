# One broker; see docs/operating/kubernetes.md. Once, in this directory:
#
#   mkdir -p secrets && openssl rand -hex 32 > secrets/hmac_secret && openssl rand -hex 32 > secrets/admin_token
#
# Then:
#
#   docker compose -f single.yaml up -d
#   docker compose -f single.yaml exec fitz fitz token mint --secret-file /run/secrets/hmac_secret --family acme --permission 'queue://**'
#
# Clients use fitz://localhost:4191 with that JWT.
name: fitz-single

services:
  fitz:
    build: ../..
    restart: unless-stopped
    stop_grace_period: 40s # above drain_grace_ms
    read_only: true
    environment:
      FITZ_DATA_DIR: /var/lib/fitz/fitz-data
      FITZ_HMAC_SECRET_FILE: /run/secrets/hmac_secret
      FITZ_HMAC_SECOND_SECRET_FILE: /run/secrets/hmac_second_secret # only during a rotation
      FITZ_FAMILY_MAP: acme=1
      FITZ_AUDIT: "true"
      FITZ_ADMIN_TOKEN_FILE: /run/secrets/admin_token
    ports: ["127.0.0.1:4191:4191"]
    # The secrets are mounted as a directory, because a mounted file does not follow a rename.
    # The user 65532 must be able to read the directory and its files.
    volumes: ["data:/var/lib/fitz", "./secrets:/run/secrets:ro"]

volumes: {data: {}}
