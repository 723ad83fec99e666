# shellcheck shell=bash disable=SC2034,SC2154
# HTTP requests to the nodes, and functions that wait for a node to reach some state.

# Runs curl without a proxy, trusting this cluster's certificate authority.
ask() {
    local trust=()
    if ((tls)); then trust=(--cacert "$dir/certs/ca.crt"); fi
    curl --silent --noproxy '*' "${trust[@]}" "$@"
}

# get NODE PATH: sets http_status (000: no answer), http_leader and http_term.
get() {
    local line
    http_status=000 http_leader='' http_term=''
    while IFS= read -r line; do
        line=${line%$'\r'}
        case ${line,,} in
        http/*) line=${line#* } http_status=${line%% *} ;;
        x-quorate-leader:*) line=${line#*:} http_leader=${line// /} ;;
        x-quorate-term:*) line=${line#*:} http_term=${line// /} ;;
        esac
    done < <(ask --max-time 2 --output /dev/null --dump-header - "$(client_url "$1")$2" || true)
}

# Prints the Authorization header for requests to the nodes, or nothing if there is no token.
auth_header() {
    local token=${QUORATE_TOKEN:-}
    if [[ -z $token && -n ${QUORATE_ROOT_TOKEN_FILE:-} ]]; then
        IFS= read -r token <"$QUORATE_ROOT_TOKEN_FILE" || [[ -n $token ]] || die "$QUORATE_ROOT_TOKEN_FILE cannot be read"
    fi
    token=${token:-${QUORATE_ROOT_TOKEN:-}}
    [[ -z $token ]] || printf 'Authorization: Bearer %s\n' "${token%$'\r'}"
}

# call METHOD NODE PATH [BODY]: sets http_status (000: no answer) and http_body. Waits as long as a write may take.
# The token is passed through a pipe, because any user can read curl's command line.
call() {
    local answer body=()
    if (($# > 3)); then body=(--header 'Content-Type: application/json' --data-binary "$4"); fi
    answer=$(ask --max-time 70 --request "$1" "${body[@]}" --header 'Request-Timeout-Ms: 30000' \
        --header @<(auth_header) --write-out '\n%{http_code}' "$(client_url "$2")$3" || true)
    http_status=${answer##*$'\n'} http_body=${answer%$'\n'*}
    [[ $http_status =~ ^[0-9]{3}$ ]] || http_status=000
}

# Prints the node's explanation of why the last call was refused.
problem() {
    local detail
    detail=$(field detail "$http_body")
    printf '%s' "${detail:-status $http_status}"
}

# field NAME OBJECT: prints a string field of a flat JSON object, or nothing if the field is missing.
field() {
    sed -n 's/.*"'"$1"'": *"\(\([^"\\]\|\\.\)*\)".*/\1/p' <<<"$2" | sed 's/\\\(["\\]\)/\1/g'
}

# number NAME OBJECT: like `field`, but for a numeric field.
number() {
    sed -n 's/.*"'"$1"'": *\([0-9]\+\).*/\1/p' <<<"$2"
}

# Sets `members` to the leader's list of nodes and membership changes, one flat JSON object per line. Fails if there is
# no leader.
members_of_leader() {
    local leader
    leader=$(find_leader) || return 1
    call GET "$leader" /v1/cluster
    [[ $http_status == 200 ]] || return 1
    members=$(grep -o '{[^{}]*}' <<<"$http_body" || true)
}

# Checks whether the node is in the list that `members_of_leader` fetched.
is_member() { grep -q "^{\"id\":$1[,}]" <<<"$members"; }

is_voter() {
    members_of_leader && grep -q "^{\"id\":$1,.*\"role\":\"voter\"" <<<"$members"
}

# Prints the latest membership change for the node, from the list that `members_of_leader` fetched.
change_of() {
    grep "\"node\":$1[,}]" <<<"$members" | tail -n 1 || true
}

is_ready() {
    get "$1" /readyz
    [[ $http_status == 200 ]]
}

# Prints the leader's id. A partitioned leader may not know that it was replaced, so the highest term wins.
find_leader() {
    local i leader='' term=-1
    for i in "${ids[@]}"; do
        [[ $(node_state "$i") == running ]] || continue
        get "$i" /leader
        if [[ $http_status == 200 ]] && ((${http_term:-0} > term)); then
            leader=$i term=${http_term:-0}
        fi
    done
    [[ -n $leader ]] && printf '%s\n' "$leader"
}

wait_for_leader() {
    local i up=0
    for i in "${ids[@]}"; do
        if node_pid "$i" >/dev/null; then up=$((up + 1)); fi
    done
    ((up > 0)) || return 1
    wait_until "$1" find_leader
}

wait_ready() {
    local i end_ms=$(($(now_ms) + READY_MS_MAX))
    for i in "$@"; do
        wait_until $((end_ms - $(now_ms))) alive_and is_ready "$i" && continue
        echo "cluster: node $i is not ready after $((READY_MS_MAX / 1000)) s; the end of $dir/node-$i.log:" >&2
        tail -n 20 -- "$dir/node-$i.log" >&2
        exit 1
    done
}

# Waits until the node has applied every entry that is in any node's log now. A node that has just started may be ready
# before it knows how many entries it missed.
wait_caught_up() {
    local target='' applied=''
    wait_until "$READY_MS_MAX" alive_and is_caught_up "$1" ||
        die "node $1 has not caught up after $((READY_MS_MAX / 1000)) s: it has applied ${applied:-nothing} of ${target:-?}"
}

# Sets `applied`, and at the first answer `target`.
is_caught_up() {
    local line last
    members_of_leader || return 1
    if [[ -z $target ]]; then
        while IFS= read -r line; do
            last=$(number last_log "$line")
            if ((${last:-0} > ${target:-0})); then target=$last; fi
        done <<<"$members"
    fi
    applied=$(number applied "$(grep "^{\"id\":${1}[,}]" <<<"$members" || true)")
    [[ -n $target ]] && ((${applied:-0} >= target))
}

listens_for_clients() { listens $((client_port + $1)); }

wait_listens() {
    local i end_ms=$(($(now_ms) + LISTEN_MS_MAX))
    for i in "$@"; do
        wait_until $((end_ms - $(now_ms))) alive_and listens_for_clients "$i" ||
            die "node $i does not listen after $((LISTEN_MS_MAX / 1000)) s; see $dir/node-$i.log"
    done
}
