# Tallystick as one static binary in an otherwise empty image.
# docs/DEPLOYMENT.md#docker says how to run it.

# scripts/release uses the same Go version. `scripts/check-kit toolchain` reports a newer patch release.
FROM golang:1.26.12-bookworm AS build
ENV GOTOOLCHAIN=local
WORKDIR /src

# The modules alone first: they change less often than the sources.
COPY go.mod go.sum ./
RUN go mod download

COPY . .
ARG VERSION=unknown
# cgo is on, for libsecp256k1, and everything is linked statically.
RUN CGO_ENABLED=1 go build -trimpath -buildvcs=false -tags netgo,osusergo \
    -ldflags "-s -w -X main.version=${VERSION} -linkmode external -extldflags -static" \
    -o /out/tally ./cmd/tally
RUN mkdir /out/data /out/root && mkdir -m 1777 /out/root/tmp

FROM scratch
COPY LICENSE NOTICE /
COPY --from=build /out/tally /tally
# Any user can write to /tmp. COPY preserves that mode only for a subdirectory of its source.
COPY --from=build /out/root/ /
# For webhooks' receivers and databases that are reached over TLS.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# The node's directory belongs to a user that can do nothing else.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
ENV TALLY_HOME=/data HOME=/data
VOLUME /data
EXPOSE 26656 8545 9464
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/tally", "health"]
# A node stops cleanly within 5 seconds of SIGTERM, before Docker's 10.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/tally"]
CMD ["start", "--home", "/data"]
