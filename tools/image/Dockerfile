# splitbrain's own image, for computers that cannot run the simulator natively.
ARG BASE=debian:13-slim
# On Linux, `cargo xtask dist` passes "prebuilt", with the program as the only file in the context.
ARG PROGRAM=compiled

FROM rust:1.95-trixie AS compiled
WORKDIR /src
COPY . .
RUN cargo install --locked --path crates/cli --root /out

FROM scratch AS prebuilt
COPY splitbrain /out/bin/

FROM ${PROGRAM} AS program

FROM ${BASE}
# Clients and checks often use these programs.
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl python3 sqlite3 tzdata \
    && rm -rf /var/lib/apt/lists/* \
    && install -d -m 1777 /cache
COPY --from=program /out/bin/splitbrain /usr/local/bin/
# This fails if the program needs a newer glibc than the base has.
RUN splitbrain --version
ENV XDG_CACHE_HOME=/cache HOME=/tmp
WORKDIR /project
ENTRYPOINT ["splitbrain"]
