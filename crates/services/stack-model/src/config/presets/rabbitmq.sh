# Runs one RabbitMQ node, which shares no files or ports with any other node on this computer.

# Arguments: two ports, the user, the password and the virtual host.
initialize() {
    export RABBITMQ_DEFAULT_USER="$3" RABBITMQ_DEFAULT_PASS="$4" RABBITMQ_DEFAULT_VHOST="$5"
    start_node "$1" "$2" -s rabbit boot -eval '
        rabbit:await_startup(),
        Modules = [{M, F} || {M, F} <- code:all_loaded(), is_list(F), filelib:is_regular(F)],
        file:write_file("modules", term_to_binary(lists:sort(Modules))),
        init:stop()'
}

# Arguments: two ports, followed by the lines of rabbitmq.conf.
serve() {
    port=$1 spare_port=$2
    shift 2
    [ $# = 0 ] || printf '%s\n' "$@" > rabbitmq.conf
    # Erlang would search a hundred directories for each module, so load them by their saved paths.
    # The monitor would start a second Erlang VM every minute to look for epmd.
    start_node "$port" "$spare_port" -eval '
        {ok, Modules} = file:read_file("modules"),
        [erlang:module_loaded(M) orelse code:load_abs(filename:rootname(F))
            || {M, F} <- binary_to_term(Modules)]' -s rabbit boot -eval '
        rabbit:await_startup(),
        supervisor:terminate_child(rabbit_sup, rabbit_epmd_monitor_sup),
        io:format("~nRabbitMQ is ~s~n", [ready])'
}

start_node() {
    export HOME="$PWD" RABBITMQ_MNESIA_BASE="$PWD/data" RABBITMQ_LOG_BASE="$PWD" \
        RABBITMQ_CONF_ENV_FILE="$PWD/env.conf" RABBITMQ_CONFIG_FILE="$PWD/rabbitmq.conf" \
        RABBITMQ_CONFIG_FILES="$PWD/conf.d" RABBITMQ_ADVANCED_CONFIG_FILE="$PWD/advanced.config" \
        RABBITMQ_ENABLED_PLUGINS_FILE="$PWD/plugins" RABBITMQ_LOGS=- RABBITMQ_LOG=warning \
        RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_NODE_IP_ADDRESS=127.0.0.1 \
        RABBITMQ_NODE_PORT="$1" RABBITMQ_DIST_PORT="$2" RABBITMQ_NODE_ONLY=1
    # A single node needs no epmd, which is a daemon that would outlive the test.
    export ERL_EPMD_PORT="$2" ERL_FLAGS="-start_epmd false -dist_listen false -erl_epmd_port $2"
    export RABBITMQ_SERVER_ERL_ARGS="+S 1:1 +SDcpu 1:1 +SDio 1 +P 65536 +Q 8192
        +sbwt none +sbwtdcpu none +sbwtdio none"
    shift 2
    # Linux packages install a wrapper that switches to the rabbitmq user and its directory.
    case $0 in
        /usr/sbin/* | /sbin/* | /usr/bin/*) server=/usr/lib/rabbitmq/bin/rabbitmq-server ;;
        *) server=$0 ;;
    esac
    exec "$server" -sname rabbit@localhost -rabbit loopback_users '[]' "$@"
}
