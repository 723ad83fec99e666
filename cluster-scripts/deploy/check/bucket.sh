# shellcheck shell=bash
# What the checks with backups in SeaweedFS share. Its functions need machines.sh.

# shellcheck disable=SC2034 # the checks install it
SEAWEEDFS=seaweedfs=4.18

# create_bucket URL KEY:SECRET COMMAND…: creates the bucket in a new SeaweedFS, and waits until it stores objects.
# COMMAND runs curl where the store can be reached.
create_bucket() {
    local put=("${@:3}" curl -sSf --max-time 5 --request PUT --aws-sigv4 aws:amz:us-east-1:s3 --user "$2"
        --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD')
    eventually 'the bucket is created' "${put[@]}" "$1"
    # A new SeaweedFS stores one object at once. Further ones wait until it has run for 15 s.
    eventually 'the bucket stores an object' "${put[@]}" "$1/first" --data-binary 1
    eventually 'the bucket stores another object' "${put[@]}" "$1/second" --data-binary 2
}

# await_backups COMMAND…: waits until the backups have all writes so far. COMMAND runs `quorate` as root.
await_backups() { eventually 'the backups have all writes' is_restorable "$(now_ms)" "$@"; }

# is_restorable MS COMMAND…: succeeds if the backups reach that time.
is_restorable() {
    local until
    until=$("${@:2}" backup status --output json | python3 -c 'import json, sys
print(json.load(sys.stdin)["schedule"]["restorable_until"] or "")') &&
        [[ -n $until ]] && (($(date --date "$until" +%s%3N) >= $1))
}
