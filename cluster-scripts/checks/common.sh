# shellcheck shell=bash disable=SC2034,SC2154
# The set-up that all checks share. A check sources this file, defines `install_packages` if it needs any, takes its own
# arguments, and calls `set_up` with the rest.

# shellcheck source-path=SCRIPTDIR/.. source=lib.sh
source "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")/../lib.sh"
# shellcheck source-path=SCRIPTDIR/.. source=test-cluster.sh
source "$repo/cluster-scripts/test-cluster.sh"

script_name=checks/$script_name
parts=$repo/cluster-scripts/checks/parts
MATRIX_MS_MAX=60000

# The long run keeps the defaults of Node.js, as it keeps those of the nodes.
if [[ -z ${QUORATE_TEST_LONG:-} ]]; then export NODE_OPTIONS="--require \"$parts/node-flags.cjs\" ${NODE_OPTIONS:-}"; fi

install_only=false
case $#:${1:-} in
*:-h | *:--help)
    print_help
    printf '\nWith --install, a check only installs its packages of Python and npm.\n'
    exit 0
    ;;
1:--install) install_only=true && shift ;;
esac

install_packages() { true; }

# set_up [ARGUMENT…]: refuses the arguments, which the check does not know. Installs the check's packages, creates the
# temporary folder `dir`, and changes to the root of the clone.
set_up() {
    (($# == 0)) || usage_error "unknown argument '$1'"
    command -v python3 >/dev/null 2>&1 || die "no python3: cluster-scripts/install-deps --tests installs it"
    install_packages
    if $install_only; then exit 0; fi
    if [[ ${QUORATE_BIN:-} == */* ]]; then QUORATE_BIN=$(realpath -m -- "$QUORATE_BIN"); fi
    export PYTHONDONTWRITEBYTECODE=1 RUFF_NO_CACHE=true
    make_test_dir
    cd -- "$repo" || exit
}

# Like `set_up`, for a check that runs nodes. The caller's credentials and proxies must not reach them or their clients.
set_up_with_program() {
    set_up "$@"
    find_program
    unset QUORATE_TLS QUORATE_TOKEN QUORATE_ROOT_TOKEN_FILE http_proxy HTTP_PROXY all_proxy ALL_PROXY
}

# Heartbeats are most of the work of idle quick nodes. The tests of clients need none of the default timers, because a
# killed leader is replaced without them. The long run keeps the defaults.
use_slow_heartbeats() {
    [[ -z ${QUORATE_TEST_LONG:-} ]] || return 0
    export QUORATE_HEARTBEAT_INTERVAL_MS=250 QUORATE_ELECTION_TIMEOUT_MIN_MS=750 QUORATE_ELECTION_TIMEOUT_MAX_MS=1500
}

# use_python_tools PACKAGE…: installs the packages, sets `tools` to their virtual environment, and puts that on the PATH.
use_python_tools() {
    tools=$(python_tools "$@")
    PATH=$tools/bin:$PATH
}

# Writes the OpenAPI document of the running nodes to $dir/openapi.json.
fetch_openapi() { curl -sSf --noproxy '*' "${test_urls[0]}/openapi.json" -o "$dir/openapi.json"; }

# Returns when every node serves Matrix clients. The nodes need accounts.
enable_matrix() {
    local url end_ms
    QUORATE_TOKEN=$QUORATE_ROOT_TOKEN "$QUORATE_BIN" matrix enable localhost --endpoints "${test_urls[0]}" || return
    end_ms=$(($(now_ms) + MATRIX_MS_MAX))
    for url in "${test_urls[@]}"; do
        wait_until $((end_ms - $(now_ms))) curl -sf --noproxy '*' --max-time 10 -o /dev/null "$url/_matrix/client/v3/login" ||
            die "$url does not serve Matrix clients"
    done
}

# Writes a self-signed certificate for 127.0.0.1 and its key to $dir/both.pem.
make_certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=localhost \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$dir/key.pem" -out "$dir/crt.pem" 2>/dev/null &&
        cat -- "$dir/crt.pem" "$dir/key.pem" >"$dir/both.pem"
}
