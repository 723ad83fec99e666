# shellcheck shell=bash disable=SC2034,SC2154
# Manages the cluster's directory: the list of nodes, their ports and flags, and the lock files.

dir=${QUORATE_CLUSTER_DIR:-${XDG_STATE_HOME:-${HOME:-/tmp}/.local/state}/quorate/cluster}
# `nodes` is the number of nodes at the first start. `ids` lists the current nodes.
nodes='' client_port='' peer_port='' ids=() members=''
# 1 if all connections use TLS, with certificates from this directory's own certificate authority.
tls=0

load_config() {
    [[ -f $dir/cluster.conf ]] || return 1
    local key value
    while IFS='=' read -r key value; do
        [[ $value =~ ^[0-9]+$ ]] || die "$dir/cluster.conf: '$key=$value' is not a number"
        case $key in
        nodes) nodes=$value ;;
        client_port) client_port=$value ;;
        peer_port) peer_port=$value ;;
        tls) tls=$value ;;
        *) die "$dir/cluster.conf: unknown key '$key'" ;;
        esac
    done <"$dir/cluster.conf"
    [[ -n $nodes && -n $client_port && -n $peer_port ]] || die "$dir/cluster.conf is incomplete"
    load_ids
}

# Sets `ids` to the initial nodes that were not removed, plus the nodes that were added.
load_ids() {
    local i file
    ids=()
    for ((i = 1; i <= nodes; i++)); do
        [[ -f $dir/node-$i.removed ]] || ids+=("$i")
    done
    for file in "$dir"/node-*.flags; do
        i=${file##*/node-} i=${i%.flags}
        [[ $i =~ ^[1-9][0-9]{0,3}$ ]] && ((i > nodes)) && ids+=("$i")
    done
    mapfile -t ids < <(((${#ids[@]} == 0)) || printf '%s\n' "${ids[@]}" | sort -n)
}

# Prints the id for the next node to add. The ids of removed nodes are not reused.
next_id() {
    local i file last=$nodes
    for file in "$dir"/node-*.flags "$dir"/node-*.removed; do
        i=${file##*/node-} i=${i%.*}
        [[ $i =~ ^[1-9][0-9]{0,3}$ ]] && ((i > last)) && last=$i
    done
    printf '%d' $((last + 1))
}

is_node() {
    local i
    for i in "${ids[@]}"; do
        if [[ $i == "$1" ]]; then return 0; fi
    done
    return 1
}

need_cluster() {
    load_config || die "no cluster in $dir (cluster up --dir DIR starts one)"
}

client_url() {
    local scheme=http
    if ((tls)); then scheme=https; fi
    printf '%s://127.0.0.1:%d' "$scheme" $((client_port + $1))
}

# Sets tls_flags to the node's TLS flags. Creates its certificate if it has none.
set_tls_flags() {
    tls_flags=()
    ((tls)) || return 0
    local own=$dir/certs/node-$1
    if [[ ! -f $own.crt ]]; then
        "$(binary_path)" cert --dir "$dir/certs" "$1=127.0.0.1,localhost" >/dev/null || die "failed to create a certificate for node $1"
    fi
    tls_flags=(--tls-cert "$own.crt" --tls-key "$own.key" --peer-tls-cert "$own.crt" --peer-tls-key "$own.key"
        --peer-tls-ca "$dir/certs/ca.crt")
}

initial_cluster() {
    local i list=
    for ((i = 1; i <= nodes; i++)); do
        list+=${list:+,}$i=127.0.0.1:$((peer_port + i))=$(client_url "$i")
    done
    printf '%s' "$list"
}

# set_flags NODE FLAG…: saves the flags with which the node joins its cluster, one word per line. Called once per node.
set_flags() {
    printf '%s\n' "${@:2}" >"$dir/node-$1.flags.new"
    mv -f -- "$dir/node-$1.flags.new" "$dir/node-$1.flags"
}

# Takes the start lock, so that two commands cannot both find a node stopped and start it. Nodes must not inherit the
# locks (see `spawn`).
lock() {
    exec 9>"$dir/.lock"
    flock -w 30 9 || die "another 'cluster' command is starting nodes in $dir"
}
unlock() { exec 9>&-; }

# Takes the lock that `add`, `remove` and `rolling-restart` hold until they exit.
lock_changes() {
    exec 8>"$dir/.changes"
    flock -n 8 || die "another 'cluster add', 'remove' or 'rolling-restart' is under way in $dir"
}
