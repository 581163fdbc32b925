# Tallystick as two static binaries, tally and tally-node, the manual and the licences, in an otherwise empty image.
# See docs/operate/docker.md for how to run it.

# scripts/release uses the same Go version. `scripts/check-kit toolchain` reports a newer patch release.
FROM golang:1.27.5-bookworm AS build
ENV GOTOOLCHAIN=local
WORKDIR /src

# Download the modules in a separate layer, because they change less often than the sources.
COPY go.mod go.sum ./
RUN go mod download

COPY . .
# If VERSION is empty, the binaries report the version in the sources.
ARG VERSION=
# libsecp256k1 needs cgo. The binaries are linked statically.
RUN CGO_ENABLED=1 go build -trimpath -buildvcs=false -tags netgo,osusergo \
    -ldflags "-s -w -X main.version=${VERSION} -linkmode external -extldflags -static" \
    -o /out/ ./cmd/tally ./cmd/tally-node
RUN scripts/licences /out/licences ca-certificates
RUN mkdir /out/data /out/root && mkdir -m 1777 /out/root/tmp

FROM scratch
COPY LICENSE NOTICE /
COPY LICENSE NOTICE README.md CHANGELOG.md /usr/share/doc/tallystick/
COPY docs /usr/share/doc/tallystick/docs
COPY --from=build /out/licences /usr/share/doc/tallystick/licences
COPY --from=build /out/tally /out/tally-node /
# Any user can write to /tmp. COPY preserves that mode only for a subdirectory of its source.
COPY --from=build /out/root/ /
# CA certificates for TLS connections to webhook receivers and databases.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# The node runs as an unprivileged user that owns only its home directory.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
ENV TALLY_HOME=/data HOME=/data
VOLUME /data
EXPOSE 26656 8545 9464
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=3 CMD ["/tally", "health"]
# A node stops cleanly within 5 seconds of SIGTERM, inside Docker's 10-second grace period.
STOPSIGNAL SIGTERM
ENTRYPOINT ["/tally"]
CMD ["start", "--home", "/data"]
