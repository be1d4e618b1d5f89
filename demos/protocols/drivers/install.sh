#!/bin/sh
# Installs the servers and drivers for `cargo xtask protocols`, in a copy of demos/protocols.
set -eu

if ! [ -x /usr/sbin/mariadbd ] || ! [ -x /usr/sbin/rabbitmq-server ] || ! command -v sqlite3; then
    [ "$(id -u)" = 0 ] && sudo= || sudo="sudo -n"
    $sudo true || { echo "installing the servers needs root: run 'sudo -v' first" >&2; exit 3; }
    $sudo apt-get update -q
    $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends \
        mariadb-server rabbitmq-server sqlite3
fi
# Debian does not package MySQL itself.
[ -x mysql/bin/mysqld ] ||
    micromamba create --yes --quiet --channel conda-forge --prefix "$PWD/mysql" mysql-server=9
[ -x venv/bin/pip ] || python3 -m venv venv
venv/bin/pip install --quiet -r requirements.txt
npm install --prefix . --no-audit --no-fund --ignore-scripts \
    @grpc/grpc-js@1.14.7 amqplib@2.4.4 mariadb@3.5.5 mysql2@3.27.0
