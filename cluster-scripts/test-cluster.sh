# shellcheck shell=bash disable=SC2034,SC2154
# A temporary folder, free ports and three nodes, for the scripts that test or profile the program. Source this file
# after lib.sh.

# The ranges of ports lie below those that Linux gives to outgoing connections.
PORT_FIRST=12000
PORT_LAST=19999
PORTS_PER_SCRIPT=200
# The number of lines that are shown of each node's log after a failure.
LOG_LINES=10

# make_test_dir [PARENT]: creates the temporary folder `dir`. When the script ends, the nodes are killed and the folder
# is deleted. If the script has failed, the function `after_failure` runs before the deletion.
make_test_dir() {
    dir=$(mktemp -d -p "${1:-${TMPDIR:-/tmp}}" quorate-XXXXXX)
    trap remove_test_dir EXIT
}

remove_test_dir() {
    local status=$?
    kill_test_cluster
    if ((status != 0)); then after_failure || true; fi
    rm -rf -- "$dir"
}

# A script may define this function again, to save more.
after_failure() { show_node_logs; }

show_node_logs() {
    local log lines
    for log in "$dir"/cluster/node-*.log; do
        lines=$(grep -sE 'WARN|ERROR|panicked' -- "$log" | tail -n "$LOG_LINES") || continue
        printf '\nthe last warnings and errors in %s:\n%s\n' "${log##*/}" "$lines" >&2
    done
}

# Exports QUORATE_BIN as an absolute path. Its default is the program that this clone has built.
find_program() {
    local wanted=${QUORATE_BIN:-$build_dir/quorate} found
    found=$(command -v -- "$wanted") || die "no program at $wanted: run 'cargo build -p quorate', or set QUORATE_BIN"
    QUORATE_BIN=$(readlink -f -- "$found")
    export QUORATE_BIN
}

# Sets `test_port`, and exports it as TEST_CLIENT_PORT. It is the first of PORTS_PER_SCRIPT ports on which nothing
# listens. A lock keeps other scripts from choosing the same range, until this script and its nodes have ended.
find_ports() {
    local locks=/tmp/quorate-ports-$EUID lock port listening
    [[ -z ${test_port:-} ]] || return 0
    mkdir -p -- "$locks"
    # The state 0A is LISTEN. Ports are hexadecimal.
    listening=$(grep -hs '' /proc/net/tcp /proc/net/tcp6 | awk '$4 == "0A" { sub(/.*:/, "", $2); print $2 }') || true
    for ((test_port = PORT_FIRST; test_port < PORT_LAST; test_port += PORTS_PER_SCRIPT)); do
        for port in $listening; do
            if ((16#$port >= test_port && 16#$port < test_port + PORTS_PER_SCRIPT)); then continue 2; fi
        done
        exec {lock}>>"$locks/$test_port"
        if flock --nonblock "$lock"; then
            export TEST_CLIENT_PORT=$test_port
            return
        fi
        exec {lock}>&-
    done
    die "no $PORTS_PER_SCRIPT ports in a row are free between $PORT_FIRST and $PORT_LAST"
}

# Turns on accounts with open sign-up and a new root token, for the nodes that start later.
use_accounts() {
    QUORATE_ROOT_TOKEN=$(new_secret)
    export QUORATE_AUTH=on QUORATE_SIGN_UP=open QUORATE_ROOT_TOKEN
}

cluster() { "$repo/cluster-scripts/cluster" "$@" --dir "$dir/cluster"; }

# Starts three new nodes in $dir/cluster, and returns when they are ready. Node N serves clients at test_port + N.
# Sets the arrays `test_ports` and `test_urls`, and exports QUORATE_CLUSTER_DIR for tests that run `cluster` themselves.
start_test_cluster() {
    local scheme=http
    if [[ ${QUORATE_TLS:-} == on ]]; then scheme=https; fi
    find_ports
    test_ports=($((test_port + 1)) $((test_port + 2)) $((test_port + 3)))
    test_urls=("${test_ports[@]/#/$scheme://127.0.0.1:}")
    export QUORATE_CLUSTER_DIR=$dir/cluster
    cluster up --client-port "$test_port" --peer-port $((test_port + 100)) >/dev/null
}

# Prints the URLs of all nodes, as a value for QUORATE_ENDPOINTS.
test_endpoints() { (IFS=, && printf '%s' "${test_urls[*]}"); }

# `kill` is quicker than `down`, but refuses if a node is not running.
kill_test_cluster() {
    if [[ -d $dir/cluster ]]; then { cluster kill all || cluster down || true; } >/dev/null 2>&1; fi
}

# Kills the nodes and deletes their data, so that new ones can start.
delete_test_cluster() {
    kill_test_cluster
    rm -rf -- "$dir/cluster"
    unset QUORATE_CLUSTER_DIR
}
