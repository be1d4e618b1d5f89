# Runs MySQL or MariaDB, whichever $0 is. A version that lacks a `loose-` option ignores it.

# Arguments: the user, the password and the database.
initialize() {
    # Small files and few threads make the server cheap to copy and to start.
    cat > my.cnf <<END
[mysqld]
bind-address = 127.0.0.1
socket = mysql.sock
pid-file = mysql.pid
tmpdir = .
skip-name-resolve
skip-log-bin
character-set-server = utf8mb4
max-connect-errors = 4294967295
performance-schema = 0
key-buffer-size = 1M
innodb-buffer-pool-size = 32M
innodb-log-buffer-size = 2M
innodb-read-io-threads = 1
innodb-write-io-threads = 2
innodb-purge-threads = 1
loose-innodb-use-native-aio = 0
loose-innodb-flush-method = fsync
END
    case $("$0" --no-defaults --version) in
        *MariaDB*) initialize_mariadb "$@" ;;
        *) initialize_mysql "$@" ;;
    esac
}

initialize_mariadb() {
    cat >> my.cnf <<END
skip-ssl
log-warnings = 1
aria-pagecache-buffer-size = 2M
innodb-log-file-size = 8M
innodb-undo-tablespaces = 0
END
    base=${0%/*/*}
    PATH=$base/bin:$base/scripts:$PATH
    mariadb-install-db --defaults-file="$PWD/my.cnf" --datadir="$PWD/data" --skip-test-db \
        --skip-name-resolve --auth-root-authentication-method=normal &&
        { echo 'flush privileges;'; create_login "$@"; } | serve --bootstrap
}

initialize_mysql() {
    # Without certificates, the server offers no TLS, so its traffic can be decoded.
    cat >> my.cnf <<END
auto-generate-certs = 0
loose-secure-file-priv = NULL
loose-mysqlx = 0
loose-innodb-redo-log-capacity = 16M
loose-innodb-doublewrite-pages = 4
loose-innodb-log-writer-threads = 0
loose-sha256-password-auto-generate-rsa-keys = 0
END
    create_login "$@" > login.sql
    serve --initialize-insecure --init-file="$PWD/login.sql"
}

create_login() {
    cat <<END
drop user if exists root@'127.0.0.1';
create database if not exists \`$3\`;
create user '$1'@'%' identified by '$2';
grant all on *.* to '$1'@'%' with grant option;
END
}

serve() {
    exec "$0" --defaults-file="$PWD/my.cnf" --datadir="$PWD/data" "$@"
}
