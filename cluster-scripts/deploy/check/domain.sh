# shellcheck shell=bash disable=SC2034,SC2154
# A domain for the machines of machines.sh, with DNS, Pebble as the ACME server, and a browser. For checks/setup and
# checks/restore. Source this file after machines.sh, and set `package` to the file of the Debian package.

DOMAIN=chat.example.test
ACME_DIRECTORY=https://10.0.0.9:14000/dir

# A prefix that runs a command at 10.0.0.9, the place of DNS, Pebble and the browser. Only that command sees the mount.
# shellcheck disable=SC2016 # the inner shell expands it
outside=(ip netns exec "$net-9" env -i "PATH=$PATH" "HOME=$dir" "CHROMIUM=${CHROMIUM:-}"
    sh -c 'mount --bind "$HOME/resolv.conf" /etc/resolv.conf && exec "$@"' sh)

# says TEXT COMMAND…: the command must succeed and print the text. Its output stays in `said`.
says() {
    said=$("${@:2}" 2>&1) || die "unexpected result of ${*:2}: $said"
    echo "$said"
    [[ $said == *"$1"* ]] || die "${*:2} did not say: $1"
}
fetch() { "${outside[@]}" curl -sSf --max-time 5 "$@"; }
# get N PATH [OPTION…]: asks machine N under the public name, and trusts only Pebble's root.
get() { fetch --cacert "$dir/root.crt" --resolve "$DOMAIN:443:10.0.0.$1" "https://$DOMAIN$2" "${@:3}"; }
all_serve() {
    local i
    for i in 1 2 3; do eventually "machine $i is ready, with the public certificate" get "$i" /readyz; done
}

use_dns() { tee "$dir"/{1,2,3}/root/etc/resolv.conf <"$dir/resolv.conf" >/dev/null; }

# Pebble's own address has a certificate from $dir/pebble/ca.crt. Those that it issues are from $dir/root.crt.
dns_and_acme() {
    local i
    plug_in 9
    echo 'nameserver 10.0.0.9' >"$dir/resolv.conf"
    use_dns
    # Otherwise ARP would report a silent machine as unreachable, which a browser on the Internet may never learn.
    for i in 1 2 3; do ip -n "$net-9" neighbour replace "10.0.0.$i" lladdr "02:00:00:00:00:0$i" dev host0; done
    "${outside[@]}" pebble-challtestsrv -dns01 10.0.0.9:53 -management 10.0.0.9:8055 -http01= -https01= -tlsalpn01= \
        -defaultIPv4= -defaultIPv6= >"$dir/dns.log" 2>&1 &
    helpers+=($!)
    # Pebble asks only the first address. So the first orders fail, and then a node that has not ordered must answer.
    eventually 'DNS has the name' fetch http://10.0.0.9:8055/add-a \
        --data '{"host": "'$DOMAIN'", "addresses": ["10.0.0.3", "10.0.0.2", "10.0.0.1"]}'

    inside 1 quorate cert --dir /root/pebble 1=10.0.0.9 >/dev/null
    mv -- "$dir/1/root/root/pebble" "$dir"
    cat >"$dir/pebble.json" <<-END
		{"pebble": {"listenAddress": "10.0.0.9:14000", "managementListenAddress": "10.0.0.9:15000", "tlsPort": 443,
		"certificate": "$dir/pebble/node-1.crt", "privateKey": "$dir/pebble/node-1.key", "certificateValidityPeriod": 7776000}}
	END
    "${outside[@]}" env PEBBLE_VA_NOSLEEP=1 pebble -dnsserver 10.0.0.9:53 -config "$dir/pebble.json" >"$dir/pebble.log" 2>&1 &
    helpers+=($!)
    eventually 'Pebble answers' fetch --cacert "$dir/pebble/ca.crt" -o "$dir/root.crt" https://10.0.0.9:15000/roots/0
    mkdir -p -- "$dir/.pki/nssdb"
    certutil -d "sql:$dir/.pki/nssdb" -N --empty-password
    certutil -d "sql:$dir/.pki/nssdb" -A -n pebble -t C,, -i "$dir/root.crt"
}

install_everywhere() {
    local i
    for i in 1 2 3; do says 'quorate init' install_package "$i" "$package"; done
}

# start_browser NAME…: the browser can reach only these names. The first is that of the chat.
start_browser() {
    coproc browser { exec "${outside[@]}" node "$repo/api/web/test/remote-control.js" "$@"; }
    helpers+=($!)
}

# page ACTION [ARGUMENT]: see api/web/test/remote-control.js.
page() {
    echo "$*" >&"${browser[1]}"
    read -r _ <&"${browser[0]}" || die "the browser failed to: $*"
}

# figure TEXT: prints the time since `start_ms`.
figure() { echo "$1 after $(($(now_ms) - start_ms)) ms"; }
