# splitbrain's own image, for computers that cannot run the simulator natively.
ARG BASE=debian:13-slim
# On Linux, `cargo xtask dist` passes "prebuilt", with the program as the only file in the context.
ARG PROGRAM=compiled

# On Linux, splitbrain only builds this stage, and mounts itself into it.
FROM ${BASE} AS tools
# Clients and checks often use these programs.
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl python3 sqlite3 tzdata \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -m 1777 /cache
ENV XDG_CACHE_HOME=/cache HOME=/tmp

FROM docker.io/library/rust:1.95-trixie AS compiled
WORKDIR /src
COPY . .
RUN cargo build --release --package splitbrain-cli \
    && install -D target/release/splitbrain /out/bin/splitbrain \
    && rm -rf target

FROM scratch AS prebuilt
COPY splitbrain /out/bin/

FROM ${PROGRAM} AS program

FROM tools
COPY --from=program /out/bin/splitbrain /usr/local/bin/
# This fails if the program needs a newer glibc than the base has.
RUN splitbrain --version
# The fingerprint of the program's sources. Only a splitbrain with the same one uses this program.
ARG SOURCES
LABEL splitbrain.sources=${SOURCES}
WORKDIR /project
ENTRYPOINT ["splitbrain"]
