# shellcheck shell=bash
# Shared code for the scripts in this folder: paths, error handling, waiting, timed steps, packages and builds. Source
# this file; do not run it.

repo=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")/.." && pwd -P)

# Cargo's own default, so that the scripts and plain `cargo` share one build.
CARGO_TARGET_DIR=${CARGO_TARGET_DIR:-$repo/target}
[[ $CARGO_TARGET_DIR == /* ]] || CARGO_TARGET_DIR=$PWD/$CARGO_TARGET_DIR
export CARGO_TARGET_DIR

# These variables would override the flags in .cargo/config.toml, and different flags rebuild every dependency.
unset RUSTFLAGS CARGO_ENCODED_RUSTFLAGS CARGO_BUILD_RUSTFLAGS CARGO_BUILD_TARGET

# Find a Rust toolchain that rustup has installed but that is not on this shell's PATH yet.
if ! command -v cargo >/dev/null 2>&1 && [[ -x ${CARGO_HOME:-${HOME:-}/.cargo}/bin/cargo ]]; then
    PATH=${CARGO_HOME:-$HOME/.cargo}/bin:$PATH
fi

script_name=${0##*/}

die() {
    printf '%s: %s\n' "$script_name" "$*" >&2
    exit 1
}

usage_error() {
    printf '%s: %s (see %s --help)\n' "$script_name" "$*" "$script_name" >&2
    exit 2
}

# Prints the comment block at the top of the running script, which is its help.
print_help() {
    sed -n '2,/^[^#]/{ /^#/s/^# \{0,1\}//p; }' "$0"
}

# Prints the milliseconds since the Unix epoch, without starting a process.
now_ms() {
    local us=${EPOCHREALTIME/[.,]/}
    printf '%s' "${us%???}"
}

# wait_until MILLISECONDS COMMAND…: repeats the command until it succeeds. Fails if it has not succeeded in that time.
# Each pause is a tenth of the time waited so far, from 10 to 200 ms, so that a long wait costs little CPU time.
wait_until() {
    local wait_began_us=${EPOCHREALTIME/[.,]/} waited_ms
    until "${@:2}"; do
        waited_ms=$(((${EPOCHREALTIME/[.,]/} - wait_began_us) / 1000))
        ((waited_ms < $1)) || return 1
        sleep "$((waited_ms < 100 ? 10 : waited_ms > 2000 ? 200 : waited_ms / 10))e-3"
    done
}

# Prints a new secret of 256 bits, such as a root token.
new_secret() { od -An -N32 -tx1 /dev/urandom | tr -d ' \n'; }

# timed NAME COMMAND…: runs the command, prints its wall and CPU seconds, and adds them to `step_report`.
# The CPU seconds are those of the processes that were waited for. They lack nodes that `cluster up` has detached.
timed() {
    local name=$1 started=$SECONDS status=0
    shift
    printf '\n==> %s\n' "$name"
    read_cpu_seconds
    local cpu_before=$cpu_seconds
    "$@" || status=$?
    read_cpu_seconds
    report_step "$name" "$status" $((SECONDS - started)) $((cpu_seconds - cpu_before))
    return "$status"
}
step_report=

# report_step NAME EXIT_CODE SECONDS CPU_SECONDS
report_step() {
    local line
    printf -v line '%6d s %6d s CPU  %s' "$3" "$4" "$1"
    if (($2 != 0)); then line+=": FAILED (exit code $2)"; fi
    echo "$line"
    step_report+=$line$'\n'
}

# Sets `cpu_seconds` to the CPU time of this shell's finished children, or to 0 without /proc.
read_cpu_seconds() {
    local stat='' fields
    read -r stat 2>/dev/null <"/proc/$BASHPID/stat" || true
    read -ra fields <<<"${stat##*) }"
    cpu_seconds=$(((${fields[13]:-0} + ${fields[14]:-0}) / 100))
}

# step NAME COMMAND…: runs a command that the rest of the script needs. Exits the script if it fails.
step() { timed "$@" || exit; }

# check NAME COMMAND…: runs a command whose failure must not hide later ones. End the script with `finish_checks`.
check() { timed "$@" || true; }

# has_failed [NAME]: succeeds if that step has failed, or any step.
has_failed() { [[ $step_report == *"${1:-}: FAILED"* ]]; }

# Exits with 1 and names the failed steps, if there are any.
finish_checks() {
    has_failed || return 0
    printf '\n%s\n' "$(grep ': FAILED' <<<"$step_report")" >&2
    exit 1
}

# side_by_side FUNCTION FUNCTION: runs both at once, and adds their steps to `step_report`. A failing `step` ends only
# its own function. They run as a pipeline and not in the background, so that Ctrl-C stops both.
side_by_side() {
    local reports function
    reports=$(mktemp -d)
    { run_and_save_steps "$1" "$reports" >&3 | run_and_save_steps "$2" "$reports" || true; } 3>&1
    for function in "$@"; do
        if [[ -s $reports/$function ]]; then step_report+=$(<"$reports/$function")$'\n'; fi
        if [[ ! -e $reports/$function ]]; then report_step "$function" 1 0 0; fi
    done
    rm -rf -- "$reports"
}

# run_and_save_steps FUNCTION FOLDER: call it in a subshell. Saves nothing if the function ends early without a failed step.
run_and_save_steps() {
    step_report='' saved_steps=$2/$1
    trap 'if (($? == 0)) || has_failed; then printf %s "$step_report" >"$saved_steps"; fi' EXIT
    "$1" </dev/null 3>&-
    exit
}

# run_tests default|long ARGUMENT…: runs tests with that nextest profile, and adds the skipped ones to `skipped`.
run_tests() {
    local report=$repo/target/nextest/$1/junit.xml status=0
    rm -f -- "$report"
    cargo nextest run --locked --profile "$@" || status=$?
    skipped+=$(grep -soE 'SKIPPED [^ ]+: [^<]*' "$report" | sort -u)$'\n'
    return "$status"
}
skipped=

# Prints the summary of a test run: the time of each step, and the tests that were skipped.
show_test_report() {
    printf '\nseconds of each step:\n%s' "$step_report"
    if [[ -z ${QUORATE_TEST_LOGS:-} ]]; then
        printf '\nQUORATE_TEST_LOGS is not set: the import tests used an invented sample\n'
    fi
    if [[ $skipped == *SKIPPED* ]]; then printf '\nthese tests could not run here:\n%s\n' "$(grep . <<<"$skipped")"; fi
}

# python_tools PACKAGE…: prints the folder of a cached virtual environment with these packages, and creates it if needed.
python_tools() {
    local checksum folder
    checksum=$(cksum <<<"$*")
    folder=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/quorate/python-${checksum%% *}
    if [[ ! -e $folder/installed ]]; then
        { new_python_environment "$folder" && "$folder/bin/pip" install --quiet --disable-pip-version-check "$@"; } >&2 || return
        touch "$folder/installed"
    fi
    printf '%s' "$folder"
}

# new_python_environment FOLDER: does what `python3 -m venv` does. It copies pip from an empty environment beside the
# folder, because installing pip takes several seconds.
new_python_environment() (
    checksum=$(python3 -VV | cksum) || exit
    empty=${1%/*}/empty-python-${checksum%% *}
    # Two scripts may need it at the same time.
    mkdir -p -- "$empty" && exec 9<"$empty" && flock 9 || exit
    [[ -e $empty/installed ]] || { python3 -m venv "$empty" && touch "$empty/installed"; } || exit
    python3 -m venv --without-pip "$1" && cp -a -- "$empty/lib" "$1" || exit
    script=$(<"$empty/bin/pip")
    printf '%s\n' "${script//"$empty"/"$1"}" >"$1/bin/pip" && chmod +x "$1/bin/pip"
)

# conda_tools PACKAGE…: prints a cached folder with these packages of conda-forge, and creates it if needed. Their
# dependencies are left out.
conda_tools() {
    local checksum folder
    checksum=$(cksum <<<"$*")
    folder=${XDG_CACHE_HOME:-${HOME:-/tmp}/.cache}/quorate/conda-${checksum%% *}
    if [[ ! -e $folder/installed ]]; then
        command -v micromamba >/dev/null || die "install micromamba, which fetches $* from conda-forge"
        micromamba create --quiet --yes --no-deps --prefix "$folder" --channel conda-forge "$@" >&2 || return
        touch "$folder/installed"
    fi
    printf '%s' "$folder"
}

# npm_packages FOLDER: installs the packages of the lock file in that folder of the repository, unless they are there.
npm_packages() (
    cd -- "$repo/$1" || exit
    # Two scripts may need the same packages at the same time.
    exec 9<. && flock 9 || exit
    checksum=$({ node --version && cat package.json package-lock.json; } | cksum)
    [[ $checksum != "$(cat node_modules/.installed 2>/dev/null)" ]] || exit 0
    npm ci --ignore-scripts --prefer-offline --no-audit --no-fund --loglevel error && echo "$checksum" >node_modules/.installed
)

# use_profile dev|release|dist|pgo: chooses the build, also for the scripts that this one runs.
use_profile() {
    case $1 in
    dev) build_dir=$CARGO_TARGET_DIR/debug ;;
    release | dist | pgo) build_dir=$CARGO_TARGET_DIR/$1 ;;
    *) die "QUORATE_PROFILE is '$1': it must be dev (the quick build), release (optimised), dist (with LTO) or pgo (as in the package)" ;;
    esac
    export QUORATE_PROFILE=$1
}
use_profile "${QUORATE_PROFILE:-dev}"

# Chooses the build that is shipped, unless the caller has chosen an optimised build without PGO.
use_shipped_profile() {
    if [[ $QUORATE_PROFILE == dev ]]; then use_profile pgo; fi
    if [[ $QUORATE_PROFILE != pgo ]]; then echo "QUORATE_PROFILE is $QUORATE_PROFILE: building without PGO" >&2; fi
}

# Makes clippy compile our crates, so that one pass builds and lints them. For the quick build only: clippy turns some
# optimisations off. Cargo keeps these builds apart from those of rustc, and shares the dependencies.
lint_while_building() { export RUSTC_WORKSPACE_WRAPPER=clippy-driver; }

# Roughly the CPU seconds of a first build with RocksDB, on a Xeon at 2.0 GHz.
declare -A PROGRAM_CPU_SECONDS=([dev]=1600 [release]=3700 [dist]=4500)
# The percentage of a build that cannot run in parallel.
SERIAL_PERCENT=10
PROGRESS_SECONDS=60

# Prints the estimated minutes for the program's first build with this machine's number of cores.
first_build_minutes() {
    local seconds=${PROGRAM_CPU_SECONDS[$QUORATE_PROFILE]} cores
    cores=$(nproc)
    [[ ${CARGO_BUILD_JOBS:-} =~ ^[1-9][0-9]*$ ]] && ((CARGO_BUILD_JOBS < cores)) && cores=$CARGO_BUILD_JOBS
    seconds=$((seconds * (SERIAL_PERCENT + (100 - SERIAL_PERCENT) / cores) / 100))
    printf '%s' $(((seconds + 30) / 60))
}

# show_progress MINUTES: prints a line every minute until it is killed. Cargo is silent while it compiles a large crate.
show_progress() {
    local began=$SECONDS
    # Redirect the output of `sleep`: it may outlive this function, and must not keep the build's output pipe open.
    while sleep "$PROGRESS_SECONDS" >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
        printf 'still building: %d of about %d min\n' $(((SECONDS - began) / 60)) "$1" >&2
    done
}

# build ARGUMENT…: runs `cargo build` with the chosen profile.
build() {
    command -v cargo >/dev/null 2>&1 || die "no Rust toolchain: install it from https://rustup.rs"
    local makefiles=${MAKEFILES:-}
    if [[ $QUORATE_PROFILE == dev ]]; then makefiles+=" $repo/cluster-scripts/jemalloc.mk"; fi
    (cd -- "$repo" && MAKEFILES=$makefiles cargo build --locked --profile "$QUORATE_PROFILE" "$@") ||
        die "the build failed; if a C++ compiler or libclang is missing, cluster-scripts/install-deps installs them"
}

# build_binary [ARGUMENT…]: builds $build_dir/quorate. Before a first build, prints how long it will take.
build_binary() {
    local minutes progress='' status=0
    if [[ $QUORATE_PROFILE == pgo ]]; then
        "$repo/cluster-scripts/build-pgo"
        return
    fi
    if ! compgen -G "$build_dir/deps/librocksdb-*.rlib" >/dev/null; then
        minutes=$(first_build_minutes)
        echo "The first build takes about $minutes min, less with a fast processor or a cached RocksDB. Its result stays in $CARGO_TARGET_DIR." >&2
        show_progress "$minutes" &
        progress=$!
    fi
    (build --package quorate --bin quorate "$@") || status=$?
    if [[ -n $progress ]]; then
        kill "$progress" 2>/dev/null || true
        wait "$progress" 2>/dev/null || true
    fi
    return "$status"
}
