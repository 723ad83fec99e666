# shellcheck shell=bash disable=SC2034,SC2154
# Runs the selected steps of table.sh. Whatever does not need the compiler runs beside it:
#
#   the program's build   |   the packages, then the lane `source`
#   the lane `compiler`   |   the lane `clients`
#   the lane `last`, whose tests depend on timing

# The selected steps, each with the reason why it runs.
declare -A reason_to_run=()
# The Rust tests to run, as a filter of nextest. If it is empty, all run.
rust_filter=

# select_all REASON
select_all() {
    local name
    for name in "${step_names[@]}"; do reason_to_run[$name]=$1; done
    rust_filter=
}

is_selected() { [[ -n ${reason_to_run[$1]:-} ]]; }

# steps_of LANE…: sets `lane_steps` to the selected steps of these lanes. Fails if there are none.
steps_of() {
    local name
    lane_steps=()
    for name in "${step_names[@]}"; do
        if is_selected "$name" && [[ " $* " == *" ${lane_of[$name]} "* ]]; then lane_steps+=("$name"); fi
    done
    ((${#lane_steps[@]} > 0))
}

run_lane() {
    local name command lane_steps
    steps_of "$1" || return 0
    for name in "${lane_steps[@]}"; do
        read -ra command <<<"${command_of[$name]}"
        check "$name" "${command[@]}"
    done
}

# The checks of the clients would otherwise install their packages only after the program's build.
install_packages() {
    local name lane_steps
    cluster-scripts/install-deps --tests || return
    steps_of clients || return 0
    for name in "${lane_steps[@]}"; do "${command_of[$name]%% *}" --install || return; done
}

# build_everything ARGUMENT…: builds all targets, also the examples and benchmarks, so that clippy sees all code.
build_everything() { nice -n 19 cargo build --locked --quiet --workspace --all-targets --keep-going "$@"; }

# Cargo repeats the warnings of code that it has already built.
find_warnings() {
    local messages
    messages=$(build_everything --message-format json) || return
    grep -q '^{"reason":"compiler-message"' <<<"$messages" || return 0
    build_everything
    return 1
}

# Two more tests run than there are cores. The groups `timing` and `waiting` each take one slot, and use it little.
rust_tests() { run_tests default --tests --test-threads $(($(nproc) + 2)) ${rust_filter:+--filterset "$rust_filter"}; }

# The program's last crates wait for each other. Torture depends on none of them, so it keeps another core busy.
program() {
    steps_of clients compiler last || return 0
    step 'build the program' build_binary --quiet --package quorate-torture --bin torture
}

packages_and_source() {
    check 'install the packages of the tests' install_packages
    run_lane source
}

compiler() { run_lane compiler; }
clients() { run_lane clients; }

run_selected_steps() {
    use_profile dev
    lint_while_building
    # Fix the seed of the property tests, so that a new failure is caused by the change and not by new random cases.
    export PROPTEST_RNG_SEED=${PROPTEST_RNG_SEED:-1}
    trap show_test_report EXIT
    step 'install the compilers' cluster-scripts/install-deps
    # rustup installs a missing toolchain at the first command, and must not do that twice at once.
    step 'install Rust' cargo --version
    side_by_side program packages_and_source
    if has_failed 'build the program'; then finish_checks; fi
    # Without this variable, a check that builds the program would wait for the build of the tests.
    QUORATE_BIN=${QUORATE_BIN:-$build_dir/quorate} side_by_side compiler clients
    run_lane last
    finish_checks
}
