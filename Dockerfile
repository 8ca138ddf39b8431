# One static binary, and folders that it may write to.
#
#   docker build -t zkcontroller .                                          # needs only Docker
#   make image-binary && docker build --target prebuilt -t zkcontroller .   # needs no other image
ARG GO_IMAGE=golang:1.27

# There is no mkdir in scratch, and WORKDIR makes folders that belong to root.
FROM scratch AS folders
WORKDIR /folders/data
WORKDIR /folders/events
WORKDIR /folders/files
WORKDIR /folders/tmp

FROM scratch AS base
LABEL org.opencontainers.image.title="zkcontroller" \
      org.opencontainers.image.description="Kafka's ZooKeeper-mode controller, with emulated brokers and an embedded ZooKeeper" \
      org.opencontainers.image.source="https://github.com/zkcontroller/zkcontroller" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=folders --chown=65534:65534 /folders /
USER 65534:65534
EXPOSE 9092 9093 9094
STOPSIGNAL SIGTERM
ENTRYPOINT ["/zkcontroller"]
CMD ["dev", "--bind", "0.0.0.0", "--advertise", "127.0.0.1", "--port-base", "9091"]

# Without BuildKit, Docker runs every stage above its target. So this one comes before the Go image,
# and names the binary by a pattern, which need not match in a fresh clone. A release adds the
# licenses of the linked libraries.
FROM base AS prebuilt
COPY LICENSE NOTICE bin/linux/THIRD_PARTY_LICENSE[S] bin/linux/zkcontrolle[r] /

# The commit is kept apart from the source, so that a new commit alone only links again.
FROM ${GO_IMAGE} AS source
COPY . /src
RUN sh /src/scripts/head-commit.sh /src/.git >/commit && rm -rf /src/.git

FROM ${GO_IMAGE} AS build
ENV CGO_ENABLED=0
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY --from=source /src .
RUN go build -trimpath -gcflags=all=-dwarf=false ./internal/cli
COPY --from=source /commit /commit
RUN go build -trimpath -gcflags=all=-dwarf=false -ldflags "-X $(go list ./internal/cli).linkedCommit=$(cat /commit)" \
  -o /out/zkcontroller ./cmd/zkcontroller

FROM base AS compiled
COPY --from=build /src/LICENSE /src/NOTICE /out/zkcontroller /
