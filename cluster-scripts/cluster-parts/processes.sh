# shellcheck shell=bash disable=SC2034,SC2154
# Starts, finds and stops the node processes.

# Sets stat_state and stat_start (ticks since boot) for a pid. Fails if there is no such process.
read_stat() {
    local line
    { IFS= read -r line <"/proc/$1/stat"; } 2>/dev/null || return 1
    local fields
    # The command name, in parentheses, may contain any character. The other fields follow its last ')'.
    read -ra fields <<<"${line##*) }"
    stat_state=${fields[0]} stat_start=${fields[19]}
}

# Prints the pid of a running or paused node. Fails if the node has exited. Pids are reused, so the process must also
# have the recorded start time and the node's data directory.
node_pid() {
    local pid start stat_state stat_start
    { read -r pid start <"$dir/node-$1.pid"; } 2>/dev/null || return 1
    [[ $pid =~ ^[1-9][0-9]*$ ]] || return 1
    read_stat "$pid" || return 1
    [[ $stat_start == "$start" && $stat_state != [ZX] ]] || return 1
    local words=() i
    { mapfile -d '' -t words <"/proc/$pid/cmdline"; } 2>/dev/null || return 1
    for ((i = 0; i + 1 < ${#words[@]}; i++)); do
        if [[ ${words[i]} == --data-dir && ${words[i + 1]} == "$dir/node-$1" ]]; then
            printf '%s' "$pid"
            return 0
        fi
    done
    return 1
}

node_state() {
    local pid stat_state stat_start
    if pid=$(node_pid "$1") && read_stat "$pid"; then
        if [[ $stat_state == T ]]; then echo paused; else echo running; fi
    else
        echo down
    fi
}

listens() { (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null; }

need_free_ports() {
    local port
    for port in $((client_port + $1)) $((peer_port + $1)); do
        if listens "$port"; then die "port $port, which node $1 needs, is in use by another process"; fi
    done
}

spawn() {
    local i=$1 log=$dir/node-$1.log pid stat_state stat_start
    need_free_ports "$i"
    mkdir -p -- "$dir/node-$i"
    local binary flags
    binary=$(binary_path)
    [[ -f $dir/node-$i.flags ]] || set_flags "$i" --initial-cluster "$(initial_cluster)"
    mapfile -t flags <"$dir/node-$i.flags"
    local tls_flags
    set_tls_flags "$i"
    # The node must survive ctrl-c and a closed terminal, so it gets its own process group and ignores SIGHUP. It does
    # not get its own session: Linux divides CPU time equally among sessions (sched_autogroup), so the leader would get
    # no more than each follower, although it has twice the work.
    set -m
    (
        trap '' HUP
        cd /
        # These belong to the scripts. The node would warn that they are not settings.
        unset QUORATE_BIN QUORATE_CLUSTER_DIR QUORATE_NODES QUORATE_PROFILE QUORATE_TLS "${!QUORATE_TEST_@}"
        exec "$binary" serve --id "$i" --data-dir "$dir/node-$i" \
            --client-addr "127.0.0.1:$((client_port + i))" --peer-addr "127.0.0.1:$((peer_port + i))" \
            "${tls_flags[@]}" "${flags[@]}" </dev/null >>"$log" 2>&1 8>&- 9>&-
    ) &
    pid=$!
    set +m
    read_stat "$pid" || node_died "$i"
    printf '%s %s\n' "$pid" "$stat_start" >"$dir/node-$i.pid.new"
    mv -f -- "$dir/node-$i.pid.new" "$dir/node-$i.pid"
    # Between fork and exec the process still has this script's command line.
    wait_until 10000 has_started "$i" "$pid" || die "node $i did not start within 10 s"
}

# has_started NODE PID: succeeds if the process has become the node. Ends the script if it has exited.
has_started() {
    local stat_state stat_start
    if node_pid "$1" >/dev/null; then return 0; fi
    if ! read_stat "$2" || [[ $stat_state == [ZX] ]]; then node_died "$1"; fi
    return 1
}

node_died() {
    printf 'cluster: node %d has exited; the end of %s:\n' "$1" "$dir/node-$1.log" >&2
    tail -n 20 -- "$dir/node-$1.log" >&2 || true
    exit 1
}

# alive_and COMMAND NODE: runs the command with the node as its argument. Ends the script if the node has exited.
alive_and() {
    local status=0
    "$@" || status=$?
    node_pid "$2" >/dev/null || node_died "$2"
    return "$status"
}

is_gone() { ! node_pid "$1" >/dev/null; }
is_not_running() { [[ $(node_state "$1") != running ]]; }

# wait_gone NODE MILLISECONDS
wait_gone() { wait_until "$2" is_gone "$1"; }

signal() {
    local pid
    pid=$(node_pid "$2") || return 1
    kill "-$1" "$pid" 2>/dev/null || return 1
    # A paused process handles SIGTERM only after it is resumed.
    if [[ $1 == TERM ]]; then kill -CONT "$pid" 2>/dev/null || true; fi
}

# Stops the nodes gracefully, and kills those that do not exit in time.
stop_nodes() {
    local i
    for i in "$@"; do signal TERM "$i" || true; done
    for i in "$@"; do
        if ! wait_gone "$i" "$GRACE_MS_MAX"; then
            echo "node $i did not exit within $((GRACE_MS_MAX / 1000)) s: killing it" >&2
            signal KILL "$i" || true
            wait_gone "$i" "$GRACE_MS_MAX" || die "node $i did not exit even after SIGKILL"
        fi
        rm -f -- "$dir/node-$i.pid"
    done
}
