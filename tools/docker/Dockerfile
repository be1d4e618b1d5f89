# The stand-ins that the virtual machine gets. It has no network, and reads large images slowly.
FROM postgres:15 AS postgres
RUN rm -rf /usr/lib/*/lib[Lz][L3]* /usr/lib/*/perl /usr/lib/postgresql/*/lib/bitcode \
    /usr/share/doc /usr/share/i18n /usr/share/locale /usr/share/man /usr/share/perl /var/*/apt

# It has every package that the wallet's image and splitbrain's own install, so that their
# unchanged Dockerfiles work without any source of packages.
FROM debian:12-slim AS debian
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl python3 python3-psycopg2 sqlite3 tzdata \
    && rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/cache/apt/* /var/lib/apt/lists/* \
    /usr/lib/*/perl /usr/share/doc /usr/share/locale /usr/share/man /usr/share/perl
