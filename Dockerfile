# Builds the same image as `deno task image`. See docs/development/building.md.
FROM docker.io/denoland/deno:bin-2.9.10 AS deno

# This stage runs on the target architecture, because the image receives its programs and libraries.
FROM docker.io/library/debian:bookworm-slim AS build
RUN apt-get update && apt-get upgrade -y && \
    apt-get install -y --no-install-recommends ca-certificates git gpg libwrap0 openssh-client
COPY --from=deno /deno /usr/local/bin/deno
WORKDIR /src
COPY . .
RUN deno task image --rootfs /rootfs

FROM scratch
ARG VERSION=dev
ARG REVISION=""
COPY --from=build /rootfs /
LABEL org.opencontainers.image.title="Convoy"
LABEL org.opencontainers.image.description="Release controller for many Kubernetes clusters"
LABEL org.opencontainers.image.licenses="Apache-2.0"
LABEL org.opencontainers.image.version="$VERSION"
LABEL org.opencontainers.image.revision="$REVISION"
ENV PATH=/usr/local/bin:/usr/bin
ENV HOME=/tmp
ENV CONVOY_LAUNCHER=/usr/local/bin/convoy
ENV DENO_NO_UPDATE_CHECK=1
ENV DENO_TLS_CA_STORE=system
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
ENV IMAGE_V8_FLAGS=--v8-flags=--heap-growing-percent=25,--max-semi-space-size=4,--no-sparkplug,--no-allocation-site-pretenuring
USER 65532:65532
WORKDIR /var/lib/convoy
ENTRYPOINT ["/usr/bin/tini","--","/usr/local/bin/convoy"]
