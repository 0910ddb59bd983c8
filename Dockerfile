# syntax=docker/dockerfile:1

# Go verifies each pinned module against its checksum database, and cross-compiles for the image's architecture.
FROM --platform=$BUILDPLATFORM golang:1.27-bookworm AS tools
ARG HELM_VERSION=v4.3.3
ARG KUSTOMIZE_VERSION=v5.8.3
ARG SOPS_VERSION=v3.13.3
ARG COSIGN_VERSION=v3.1.7
ARG ECR_HELPER_VERSION=v0.13.0
ARG GCR_HELPER_VERSION=v2.2.4
ARG ACR_HELPER_VERSION=v0.0.0-20230304212654-82a0ddb27589
ARG TARGETARCH
ENV CGO_ENABLED=0 GOARCH=$TARGETARCH GOFLAGS=-trimpath
RUN go install -ldflags "-s -w -X helm.sh/helm/v4/internal/version.version=${HELM_VERSION}" \
    "helm.sh/helm/v4/cmd/helm@${HELM_VERSION}"
RUN go install -ldflags "-s -w" "sigs.k8s.io/kustomize/kustomize/v5@${KUSTOMIZE_VERSION}"
RUN go install -ldflags "-s -w" "github.com/getsops/sops/v3/cmd/sops@${SOPS_VERSION}"
RUN go install -ldflags "-s -w" "github.com/sigstore/cosign/v3/cmd/cosign@${COSIGN_VERSION}"
RUN go install -ldflags "-s -w" \
    "github.com/awslabs/amazon-ecr-credential-helper/ecr-login/cli/docker-credential-ecr-login@${ECR_HELPER_VERSION}"
RUN go install -ldflags "-s -w" "github.com/GoogleCloudPlatform/docker-credential-gcr/v2@${GCR_HELPER_VERSION}"
RUN go install -ldflags "-s -w" "github.com/chrismellard/docker-credential-acr-env@${ACR_HELPER_VERSION}"
# Go refuses GOBIN when it cross-compiles, and installs into a subfolder instead.
RUN mkdir /tools && find "$(go env GOPATH)/bin" -type f -exec mv {} /tools/ \;

# The program and its runtime dependencies are JavaScript, so one build serves every architecture.
FROM --platform=$BUILDPLATFORM node:26-bookworm-slim AS build
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY LICENSE README.md rolldown.config.ts tsconfig*.json ./
COPY docs/reference/configuration.schema.json ./docs/reference/
COPY charts ./charts
COPY manifests-example ./manifests-example
COPY simulator/src ./simulator/src
COPY src ./src
# The image holds the same files as the package, which `npm pack` builds. They have the checkout's modes, which may
# let only their owner read them.
RUN npm pack --pack-destination /tmp && tar -xzf /tmp/lockstep-*.tgz -C /tmp \
    && npm prune --omit=dev --ignore-scripts \
    && chmod -R u=rwX,go=rX /tmp/package node_modules

# Runs under any user id. The root file system may be read-only: /work and /dev/shm are enough.
FROM node:26-bookworm-slim
ENV NODE_ENV=production
# By default, Node limits its heap to half of the container's memory, and lets the young generation take over 100 MiB.
ENV NODE_OPTIONS="--max-old-space-size-percentage=80 --max-semi-space-size=8"
# Otherwise the helper for ECR would keep its token on disk, and repeat one that the registry has refused.
ENV AWS_ECR_DISABLE_CACHE=true
# A user id that the platform assigns has no home folder of its own.
ENV HOME=/work
# This comes before libnss-unknown, with which useradd would find every id taken.
RUN groupadd --gid 65532 lockstep \
    && useradd --no-log-init --uid 65532 --gid 65532 --home-dir /work --shell /usr/sbin/nologin lockstep \
    && install -d -o 65532 -g 65532 -m 1777 /work
# ssh and ssh-keygen refuse to run as a user that has no passwd entry. libnss-unknown supplies one for any user id.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends ca-certificates git gnupg gpgv libjemalloc2 libnss-unknown \
        openssh-client tini \
    && rm -rf /var/lib/apt/lists/*
# glibc's allocator keeps freed memory, such as the buffers of closed watches. jemalloc returns it at once.
ENV LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=narenas:2,dirty_decay_ms:0,thp:never
COPY --from=tools /tools/ /usr/local/bin/
WORKDIR /app
COPY --from=build --chown=root:root /app/node_modules ./node_modules
COPY --from=build --chown=root:root /tmp/package ./
# Any command fills the cache of compiled code. It is portable so that every user id finds it, and only root may
# write to it. Node ignores it on a CPU with other features.
ENV NODE_COMPILE_CACHE=/app/compile-cache NODE_COMPILE_CACHE_PORTABLE=1
RUN node dist/main.js explain Stalled >/dev/null && chmod -R u=rwX,go=rX compile-cache
USER 65532:65532
VOLUME ["/work"]
# The probes and the metrics; the page listens on the container's own loopback.
EXPOSE 8081
# tini reaps the children of a killed program, which Node would leave as zombies. With -s, it need not be process 1.
ENTRYPOINT ["tini", "-s", "--", "node", "/app/dist/main.js"]
CMD ["run", "--config", "/etc/lockstep/agent.config.yaml", "--log-format", "json"]
