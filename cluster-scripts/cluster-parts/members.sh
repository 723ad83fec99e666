# shellcheck shell=bash disable=SC2034,SC2154
# The subcommands `rolling-restart`, `add` and `remove`.

cmd_rolling_restart() {
    need_cluster
    lock_changes
    local i leader left=("${ids[@]}")
    for i in "${ids[@]}"; do
        node_pid "$i" >/dev/null || die "node $i is not running: a rolling restart needs every node to be up"
    done
    [[ -x $(binary_path) ]] || die "$(binary_path) is not built"
    wait_ready "${ids[@]}"
    while ((${#left[@]} > 0)); do
        # Restart the current leader last. It may have changed since the rolling restart began.
        leader=$(wait_for_leader "$LEADER_MS_MAX") || die "there is no leader"
        i=${left[0]}
        if [[ $i == "$leader" ]]; then
            if ((${#left[@]} > 1)); then
                left=("${left[@]:1}" "$i")
                continue
            fi
            hand_over "$leader"
        fi
        words=("$i")
        cmd_restart >/dev/null
        wait_ready "${ids[@]}"
        wait_caught_up "$i"
        echo "node $i is back, ready and caught up"
        left=("${left[@]:1}")
    done
}

# Transfers leadership to another node. If that fails, the node transfers it when it shuts down.
hand_over() {
    ((${#ids[@]} > 1)) || return 0
    call POST "$1" /v1/cluster/transfer '{}'
    if [[ $http_status != 200 ]]; then
        echo "node $1 has not handed leadership over yet ($(problem)); it will do so when it shuts down" >&2
        return 0
    fi
    local new
    if wait_until "$LEADER_MS_MAX" another_leads "$1"; then echo "node $1 has handed leadership over to node $new"; fi
}

# Sets `new` to the leader.
another_leads() { new=$(find_leader) && [[ $new != "$1" ]]; }

cmd_add() {
    need_cluster
    lock_changes
    [[ -x $(binary_path) ]] || die "$(binary_path) is not built"
    local new leader i urls=
    leader=$(wait_for_leader "$LEADER_MS_MAX") || die "there is no leader, so no node can be added"
    new=$(next_id)
    ((client_port + new <= 65535 && peer_port + new <= 65535)) || die "no port is left for node $new"
    if ((client_port < peer_port ? client_port + new > peer_port : peer_port + new > client_port)); then
        die "the ports of clients and of peers would overlap with node $new"
    fi
    [[ ! -e $dir/node-$new ]] || die "$dir/node-$new already exists, but a new node must start with an empty directory"
    lock
    need_free_ports "$new"
    # List the leader first, because it is known to be up.
    urls=$(client_url "$leader")
    for i in "${ids[@]}"; do
        if [[ $i != "$leader" ]]; then urls+=,$(client_url "$i"); fi
    done
    set_flags "$new" --join "$urls"
    trap 'undo_add "$new"' EXIT
    spawn "$new"
    unlock
    load_ids
    echo "node $new is started and joins the cluster"
    wait_voter "$new"
    wait_ready "$new"
    wait_caught_up "$new"
    trap - EXIT
    echo "node $new is a voter and ready: $(client_url "$new")"
}

# Waits until the node is a voter. Prints each step, and its progress once a second. If a step fails because the leader
# changed, the node retries it. If the node gives up, its process exits.
wait_voter() {
    local shown='' shown_at=0
    wait_until "$ADD_MS_MAX" alive_and has_joined "$1" ||
        die "node $1 is not a voter after $((ADD_MS_MAX / 1000)) s; see 'cluster status' and $dir/node-$1.log"
}

has_joined() {
    local change step='' detail
    if is_voter "$1"; then step='done'; fi
    change=$(change_of "$1")
    if [[ -n $change ]]; then step=$(field step "$change"); fi
    [[ $step != 'done' ]] || return 0
    [[ -n $change ]] || return 1
    detail=$(field detail "$change")
    if [[ $step != "${shown%% *}" ]] || { [[ "$step $detail" != "$shown" ]] && (($(now_ms) > shown_at + 1000)); }; then
        shown="$step $detail" shown_at=$(now_ms)
        echo "  ${step//_/ }${detail:+: $detail}"
    fi
    return 1
}

# Cleans up after a failed `add`, so that no half-added node is left running.
undo_add() {
    local i=$1
    stop_nodes "$i"
    # Free the id only if the leader confirms that the node is not a member.
    if members_of_leader && ! is_member "$i"; then
        rm -rf -- "$dir/node-$i" "$dir/node-$i.flags"
        echo "cluster: node $i is stopped and its data is deleted; its log is in $dir/node-$i.log" >&2
    else
        echo "cluster: node $i is stopped; it may already be a member: 'cluster restart $i' resumes adding it, 'cluster remove $i' removes it" >&2
    fi
}

# request_removal LEADER NODE: fails while an earlier change or a leadership transfer is in progress. Both end quickly.
request_removal() {
    call DELETE "$1" "/v1/cluster/nodes/$2"
    ! [[ $http_status == 503 || ($http_status == 409 && $(problem) == *'under way'*) ]]
}

cmd_remove() {
    need_cluster
    ((${#words[@]} == 1)) || usage_error "remove takes one node"
    [[ ${words[0]} != all ]] || usage_error "remove takes one node, not all"
    lock_changes
    choose "${words[@]}"
    local gone=${chosen[0]} leader
    leader=$(wait_for_leader "$LEADER_MS_MAX") || die "there is no leader, so no node can be removed"
    wait_until "$LEADER_MS_MAX" request_removal "$leader" "$gone" || true
    case $http_status in
    204) echo "node $gone is no longer part of the cluster" ;;
    404)
        # The node was already removed, by an interrupted command or by someone else.
        members_of_leader || die "node $gone was not removed, and there is no leader"
        ! is_member "$gone" || die "node $gone was not removed: $(problem)"
        echo "node $gone was not part of the cluster any more"
        ;;
    000) die "node $leader does not answer: look at 'cluster status', and repeat the command" ;;
    *) die "node $gone was not removed: $(problem)" ;;
    esac
    if ! wait_gone "$gone" "$REMOVED_MS_MAX"; then
        echo "node $gone has not exited by itself: stopping it" >&2
    fi
    stop_nodes "$gone"
    # Create the flags file if it is missing, as it is for the initial nodes of an older directory.
    touch -- "$dir/node-$gone.flags"
    mv -f -- "$dir/node-$gone.flags" "$dir/node-$gone.removed"
    echo "node $gone is stopped; its data is still in $dir/node-$gone and can be deleted"
}
