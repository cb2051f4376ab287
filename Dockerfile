# fitzd, fitz and fitz-connect in an image that holds nothing else. The programs are those of a release: the same bytes for the same commit and version of Go.
#
#   docker build --build-arg COMMIT=$(git rev-parse --short=12 HEAD) -t fitz .
#
# Without keys of tokens the broker does not start, because everybody who reaches the container would be served. For tokens whose claim "tid" is acme:
#
#   docker run -p 4191:4191 -p 4190:4190 -v fitz:/var/lib/fitz -v ./hmac_secret:/run/secrets/hmac_secret:ro \
#     -e FITZ_HMAC_SECRET_FILE=/run/secrets/hmac_secret -e FITZ_FAMILY_MAP=acme=1 fitz
#
# --stop-timeout has to be above drain_grace_ms, 25 s, or the sessions have no time to move.
#
# A connector runner replaces the entry point, and turns off the broker's health check:
#
#   docker run --entrypoint fitz-connect --no-healthcheck --stop-timeout 40 -v ./connect:/etc/fitz/connect:ro \
#     -e FITZ_URL=fitz://broker:4191 -e FITZ_TOKEN_FILE=/etc/fitz/connect/token fitz run --config /etc/fitz/connect/runner.yaml

FROM --platform=$BUILDPLATFORM golang:1.27 AS build
ARG TARGETOS
ARG TARGETARCH
ARG COMMIT=unknown
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN go run ./internal/dev/cmd/fitz-release build --target "$TARGETOS/$TARGETARCH" --commit "$COMMIT" --out /out
RUN mkdir /out/state

FROM scratch
ARG COMMIT=unknown
LABEL org.opencontainers.image.title="fitzd" \
      org.opencontainers.image.description="Fitz broker" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.revision="$COMMIT"
# Certificate authorities, for key sets that are fetched by https and for the connectors' servers.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY LICENSE NOTICE THIRD_PARTY_NOTICES.md /licenses/
COPY --from=build /out/fitzd /out/fitz /out/fitz-connect /usr/bin/
# The data is in fitz-data of the working directory. It is not named, so that a container that cannot write there still serves leases, notices and
# calls. With FITZ_DATA_DIR=/var/lib/fitz/fitz-data such a container does not start.
COPY --from=build --chown=65532:65532 /out/state /var/lib/fitz
VOLUME /var/lib/fitz
WORKDIR /var/lib/fitz
# Clients come from outside of the container, so they need tokens. The admin listener is for the container itself; metrics for others need
# FITZ_ADMIN=:4192 and FITZ_ADMIN_TOKEN_FILE.
# Authentication and host are set under the public broker's names, which rank lowest among variables: FITZ_AUTH, FITZ_TCP and FITZ_HTTP
# would override the FITZ_AUTH_REQUIRED, FITZ_TCP_PORT and FITZ_HTTP_PORT of a compose file.
ENV PATH=/usr/bin \
    FITZ_AUTH_REQUIRED=true \
    FITZ_BIND_ADDR=0.0.0.0 \
    FITZ_ADMIN=127.0.0.1:4192 \
    FITZ_LOG_FORMAT=json
EXPOSE 4190 4191
USER 65532:65532
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=6s --start-period=5s --retries=3 CMD ["fitzd", "healthcheck"]
ENTRYPOINT ["fitzd"]
