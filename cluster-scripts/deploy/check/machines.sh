# shellcheck shell=bash disable=SC2154
# Three containers with a minimal Debian and systemd on a private network, for checks/package, checks/setup and
# checks/restore. Source this file after `set_up`. Everything is removed when the script ends.

if ((EUID != 0)); then
    echo 'NOT RUN: containers need root' >&2
    exit 3
fi

WAIT_MS_MAX=120000

# Network namespace names are global to the machine, so include the pid.
net=quorate-$$
declare -A supervisor=() init=()
# The other background processes, which end with the script.
helpers=()
namespaces=("$net")

finish() {
    local status=$? i
    if ((status != 0)); then
        for i in "${!init[@]}"; do inside "$i" journalctl --unit quorate --lines 20 --no-pager --output cat || true; done
    fi
    for i in "${helpers[@]}"; do kill "$i" 2>/dev/null || true; done
    stop_machines
    wait
    for i in 1 2 3; do
        if mountpoint -q "$dir/$i/root"; then umount "$dir/$i/root"; fi
    done
    for i in "${namespaces[@]}"; do ip netns delete "$i" 2>/dev/null || true; done
    rm -rf -- "$dir"
}
trap finish EXIT

# Kills all processes of the containers. Their files stay.
stop_machines() {
    local i
    for i in "${!supervisor[@]}"; do
        kill -KILL "${init[$i]:-${supervisor[$i]}}" 2>/dev/null || true
        wait "${supervisor[$i]}" || true
        cgroups "$i" | while read -r group; do
            if [[ -d $group ]]; then find "$group" -depth -type d -exec rmdir {} +; fi
        done
    done
    supervisor=() init=()
}

bare_debian() {
    local mirror suite cache=${XDG_CACHE_HOME:-$HOME/.cache}/quorate
    suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # apt-get expands it
    mirror=$(apt-get indextargets --format '$(REPO_URI)' "Codename: $suite" | sort | uniq -c | sort -rn | awk 'NR == 1 { print $2 }')
    base=$cache/debian-$suite
    if [[ ! -d $base ]]; then
        mkdir -p -- "$cache"
        debootstrap --variant=minbase --include=systemd-sysv "$suite" "$base.new" "$mirror" >"$dir/debootstrap.log" ||
            { tail -n 20 "$dir/debootstrap.log" && return 1; }
        mv -- "$base.new" "$base"
    fi
}

# inside N COMMAND…: runs the command as root in container N.
inside() {
    local i=$1
    shift
    nsenter --target "${init[$i]}" --all --wdns=/ -- env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root \
        DEBIAN_FRONTEND=noninteractive "$@"
}

# cgroups N: prints the cgroups of container N. Two systemds in one cgroup would stop each other's services.
cgroups() {
    local tree
    for tree in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
        if [[ -e $tree/cgroup.procs ]]; then echo "$tree/$net-$1"; fi
    done
}

# machine N: replaces the current shell with container N.
machine() {
    local group
    for group in $(cgroups "$1"); do
        mkdir -p -- "$group"
        echo "$BASHPID" >"$group/cgroup.procs"
    done
    exec systemd-nspawn --quiet --boot --directory="$dir/$1/root" --machine="quorate-$1" --register=no --keep-unit \
        --network-namespace-path="/run/netns/$net-$1" --resolv-conf=off --console=pipe
}

# plug_in N: creates the network namespace $net-N with the address 10.0.0.N. It has no route beyond the switch.
plug_in() {
    namespaces+=("$net-$1")
    ip netns add "$net-$1"
    ip -n "$net" link add "port$1" type veth peer name host0 address "02:00:00:00:00:0$1" netns "$net-$1"
    ip -n "$net" link set "port$1" master switch up
    ip -n "$net-$1" address add "10.0.0.$1/24" dev host0
    ip -n "$net-$1" link set host0 up
    ip -n "$net-$1" link set lo up
}

start_machines() {
    local i
    ip netns add "$net"
    ip -n "$net" link add switch type bridge
    ip -n "$net" link set switch up
    for i in 1 2 3; do
        plug_in "$i"
        new_disk "$i"
    done
    boot_machines
}

# new_disk N: gives container N the files of a bare Debian.
new_disk() {
    mkdir -- "$dir/$1" "$dir/$1"/{root,upper,work}
    mount -t overlay overlay -o "lowerdir=$base,upperdir=$dir/$1/upper,workdir=$dir/$1/work" "$dir/$1/root"
}

# Kills all containers and deletes their files. Then boots new ones at the same addresses.
replace_machines() {
    local i
    stop_machines
    for i in 1 2 3; do
        umount "$dir/$i/root"
        rm -r -- "${dir:?}/$i"
        new_disk "$i"
    done
    boot_machines
}

boot_machines() {
    local i
    for i in 1 2 3; do
        machine "$i" </dev/null >"$dir/$i/console" 2>&1 &
        supervisor[$i]=$!
    done
    for i in 1 2 3; do
        until init[$i]=$(pgrep --parent "${supervisor[$i]}") && inside "$i" systemctl is-system-running --wait >/dev/null 2>&1; do
            if ! kill -0 "${supervisor[$i]}" 2>/dev/null; then
                echo 'NOT RUN: Debian does not start in a container here:' >&2
                tail -n 5 "$dir/$i/console" >&2
                return 3
            fi
            # `degraded` also counts as booted: some services fail because a container is not a full machine.
            if [[ $(inside "$i" systemctl is-system-running 2>/dev/null) == degraded ]]; then break; fi
            sleep 0.1
        done
    done
}

# part NAME COMMAND…: like `step`, but any failing command inside it stops the script.
part() {
    printf '\n==> %s\n' "$1"
    local began=$SECONDS
    "${@:2}"
    printf '%s: %d s\n' "$1" $((SECONDS - began))
}
# eventually WHAT COMMAND…: repeats the command until it succeeds.
eventually() {
    wait_until "$WAIT_MS_MAX" attempt "${@:2}" || die "not within $((WAIT_MS_MAX / 1000)) s: $1: $(<"$dir/attempt")"
}
attempt() { "$@" >"$dir/attempt" 2>&1; }
# expect WHAT COMMAND…: the command must succeed. refuse WHAT COMMAND…: the command must fail.
expect() { "${@:2}" || die "expected, but not true: $1"; }
refuse() { if "${@:2}"; then die "true, but should not be: $1"; fi; }
fails() { ! "$@"; }
# prints PATTERN COMMAND…: succeeds if the command succeeds and a line of its output matches. Otherwise shows the output.
prints() {
    local said
    if said=$("${@:2}" 2>&1) && grep -E -- "$1" <<<"$said"; then return; fi
    echo "$said" >&2
    return 1
}
is_active() { inside "$1" systemctl --quiet is-active quorate; }
status_of() { inside "$1" systemctl show --value --property StatusText quorate; }
main_pid() { inside "$1" systemctl show --value --property MainPID quorate; }
# install_package N FILE
install_package() {
    cp -- "$2" "$dir/$1/root/root/quorate.deb"
    inside "$1" dpkg --install /root/quorate.deb 2>&1
}
