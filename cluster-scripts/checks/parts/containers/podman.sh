# shellcheck shell=bash disable=SC2154
# A Podman for checks/containers alone. It has its own processes, mounts and network, and stores everything in $dir.
# It shares its parent cgroup with any other Podman.
# Source this file after machines.sh.

# Podman keeps the cgroups of all containers below this one.
CGROUP_PARENT=libpod_parent
host_init=''
had_parent=false
if [[ -e /sys/fs/cgroup/$CGROUP_PARENT || -e /sys/fs/cgroup/pids/$CGROUP_PARENT ]]; then had_parent=true; fi
# The mount points that this check has made.
made_folders=()

not_run() {
    echo "NOT RUN: $1" >&2
    exit 3
}

# enter FLAG… -- COMMAND…: runs the command among Podman's processes and mounts, without the caller's variables.
enter() {
    env -i "PATH=$dir/bin:$tools/bin:/usr/sbin:/usr/bin:/sbin:/bin" "HOME=$dir/home" "TMPDIR=$dir/tmp" \
        "CONTAINERS_CONF=$dir/containers.conf" "CONTAINERS_STORAGE_CONF=$dir/storage.conf" \
        DOCKER_HOST=unix:///run/podman.sock DISABLE_HC_SYSTEMD=true \
        nsenter --target "$host_init" --pid --mount --wdns="$PWD" "$@"
}

# on_host COMMAND…: runs the command in Podman's network too, which has no route to the outside.
on_host() { enter --net -- "$@"; }

# in_background NAME COMMAND…: the command runs until `stop_podman`.
in_background() { on_host "${@:2}" </dev/null >"$dir/$1.log" 2>&1 & }

# build_image ARGUMENT…: only builds use the machine's network, for apt.
build_image() {
    enter -- env "http_proxy=${http_proxy:-}" "https_proxy=${https_proxy:-}" \
        podman build --format docker --network host --pull-never "$@"
}

configure_podman() {
    local folder
    mkdir -p -- "$dir"/{bin,home,tmp,lib,cache}
    for folder in /var/{lib,cache}/containers; do
        if [[ ! -e $folder ]]; then mkdir -- "$folder" && made_folders+=("$folder"); fi
    done
    cat >"$dir/containers.conf" <<-END
		[engine]
		runtime = "runc"
		cgroup_manager = "cgroupfs"
		events_logger = "file"
		[containers]
		log_driver = "k8s-file"
		# Podman's default is to raise these limits, which a container or a virtual machine may forbid.
		default_ulimits = ["nofile=$(ulimit -Hn):$(ulimit -Hn)", "nproc=4096:4096"]
		# Otherwise \`quorate doctor\` reports a low limit of open files on such a machine.
		env = ["QUORATE_CONNECTIONS_MAX=1000"]
		[network]
		network_backend = "netavark"
		network_config_dir = "/run/networks"
	END
    cat >"$dir/storage.conf" <<-END
		[storage]
		driver = "overlay"
		graphroot = "/var/lib/containers/storage"
		runroot = "/run/containers/storage"
	END
    # The manual's commands begin with `docker`.
    cat >"$dir/bin/docker" <<-'END'
		#!/bin/sh
		if [ "$1" = compose ]; then shift && exec docker-compose "$@"; fi
		exec podman "$@"
	END
    chmod +x -- "$dir/bin/docker"
}

has_init() { host_init=$(pgrep --parent "$1" --exact catatonit); }

start_podman() {
    configure_podman
    # shellcheck disable=SC2016 # the inner shell expands it
    unshare --pid --mount --net --fork --kill-child --mount-proc sh -ec '
        mount --bind "$0/lib" /var/lib/containers
        mount --bind "$0/cache" /var/cache/containers
        cat /etc/resolv.conf >"$0/resolv.conf"
        mount -t tmpfs tmpfs /run
        # It may have been a link into /run.
        [ -e /etc/resolv.conf ] || install -D -m 644 "$0/resolv.conf" "$(readlink -m /etc/resolv.conf)"
        mount -t tmpfs tmpfs /dev/shm
        ip link set lo up
        exec catatonit -P' "$dir" 2>"$dir/unshare.log" &
    helpers+=($!)
    wait_until 10000 has_init $! || not_run "Podman gets no namespaces here: $(<"$dir/unshare.log")"
    in_background podman podman system service --time 0 unix:///run/podman.sock
    eventually 'Podman answers' on_host curl -sSf --unix-socket /run/podman.sock http://podman/_ping
    # Podman leaves it to systemd's timers to run the health checks, and there is no systemd here.
    in_background health sh -c 'while sleep 2; do podman ps --quiet | xargs -r -n 1 podman healthcheck run; done'
}

# The end of the first process ends all others, and with them the mounts and the network.
stop_podman() {
    local container group
    if [[ -n $host_init ]]; then
        kill -KILL "$host_init" 2>/dev/null || true
        wait
    fi
    rmdir -- "${made_folders[@]}" 2>/dev/null || true
    [[ -n $host_init ]] || return 0
    for group in /sys/fs/cgroup/{,*/}"$CGROUP_PARENT"; do
        for container in "$dir"/lib/storage/overlay-containers/*; do rmdir -- "$group/libpod-${container##*/}" || true; done
        $had_parent || rmdir -- "$group/conmon" "$group" || true
    done 2>/dev/null
}
