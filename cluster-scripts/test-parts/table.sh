# shellcheck shell=bash disable=SC2034,SC2154
# The steps of `make test`, and the files that each depends on. `make test` runs all, and `make test-changed` those with
# a changed input. If a test begins to read a file outside its folder, add that file here.
#
# An input is a pattern for paths from the root, in which * also matches slashes. Two inputs are no paths:
#   @program   the Rust source of the program
#   @rust      whatever selects Rust tests: a file of a crate, or one in `rust_tests_reading`
# A file that matches no input runs all steps. Inputs that begin with * do not count for this. So leave out the files on
# which everything depends, such as lib.sh, the Makefile and each Cargo.toml.

step_names=()
declare -A lane_of=() command_of=() inputs_of=() rust_tests_reading=()

# add_step LANE NAME COMMAND INPUT…: schedule.sh says when each lane runs. The steps of a lane run in this order.
add_step() {
    step_names+=("$2")
    lane_of[$2]=$1 command_of[$2]=$3 inputs_of[$2]=${*:4}
}

# add_check LANE NAME 'CHECK [FLAG]' INPUT…: adds a script of cluster-scripts/checks, which also depends on itself.
add_check() {
    local script=${3%% *}
    local own=("cluster-scripts/checks/$script")
    if [[ -d $repo/cluster-scripts/checks/parts/$script ]]; then own+=("cluster-scripts/checks/parts/$script/*"); fi
    add_step "$1" "$2" "cluster-scripts/checks/$3" "${@:4}" "${own[@]}"
}

WEB=(api/{web,sdk/typescript,sdk/react}/'*' 'docs/examples/support/*')
NODES=(@program cluster-scripts/cluster 'cluster-scripts/cluster-parts/*')
PYTHON_NODES=("${NODES[@]}" 'cluster-scripts/local-nodes/*')

add_step source 'formatting' 'cargo fmt --all --check' '*.rs' rustfmt.toml
add_check source 'links of the manual' docs '*'
add_check source 'names, comments and imports' tidy '*'
add_check source 'Python' python '*.py' '*/pyproject.toml' cluster-scripts/deploy/third-party
add_check source 'types of the released clients' released-types 'api/sdk/*' 'jepsen-like-tests/released/types/*'
add_check source 'arrows between crates' arrows '*Cargo.toml'
add_check source 'features of dependencies' features '*Cargo.toml'
add_step source 'licence texts' cluster-scripts/deploy/check/licences.py \
    cluster-scripts/deploy/{third-party,check/licences.py} api/web/dist/licences.txt
add_check source 'compiler wrapper' rocksdb-cxx cluster-scripts/rocksdb-cxx
add_check source 'steps of these scripts' steps cluster-scripts/test-changed
add_check source 'TypeScript' 'web --source' "${WEB[@]}"

# The checks that mostly wait come first, so that the compiler beside them has the cores early.
# The program contains api/web/dist, but only the steps that name api/web open the page.
add_check clients 'generated reference' reference "${PYTHON_NODES[@]}" '*.md'
add_check clients 'a generated client' generators "${NODES[@]}" cluster-scripts/openapi-check/test_client.py
add_check clients 'Python client' python-client "${PYTHON_NODES[@]}" 'api/sdk/python/*' 'docs/examples/assistant/*'
add_check clients 'Matrix clients' matrix-clients "${PYTHON_NODES[@]}" 'api/matrix/clients/*' 'api/sdk/python/*' \
    api/sdk/typescript/{'test/*',.prettierrc.json} 'jepsen-like-tests/released/golden/*'
add_check clients 'examples' examples "${NODES[@]}" cluster-scripts/demo README.md docs/{OPERATIONS.md,'examples/*'} \
    docs/guides/{assistants,bot,buttons,develop,one-node,team}.md api/{web,sdk/typescript}/'*'
add_check clients 'files for operators' deploy "${PYTHON_NODES[@]}" 'cluster-scripts/deploy/*' \
    docs/{OPERATIONS.md,operations/alarms.md}
add_check clients 'TypeScript client and page' 'web --tests' "${NODES[@]}" "${WEB[@]}" \
    docs/{guides/calls.md,operations/logins.md,pictures/phone.png} \
    cluster-scripts/{deploy/turnserver.conf,checks/parts/examples/reader.mjs}

add_step compiler 'build the tests' build_everything @rust
add_step compiler 'lints' find_warnings @rust
add_step compiler 'examples in the documentation' 'cargo test --locked --doc --package quorate-client' 'api/client/src/*'
add_step last 'Rust tests' rust_tests @rust

# add_rust_tests FILTER INPUT…: these tests, as a filter of nextest, read files outside the source of their crate.
add_rust_tests() { rust_tests_reading[$1]=${*:2}; }

PROCESS_TESTS='binary_id(=quorate-torture::process)'
add_rust_tests "$PROCESS_TESTS" @program 'jepsen-like-tests/released/golden/*'
add_rust_tests 'package(=quorate-released)' 'jepsen-like-tests/released/*' 'api/sdk/*/released/*'
add_rust_tests 'test(/format_1::/)' 'storage/*tests/format-1/*'
add_rust_tests 'test(/^conventions::openapi::/)' docs/{API.md,'api/*',reference/api.md}
add_rust_tests 'test(/^cli::serve::settings::generated::/)' docs/reference/settings.md cluster-scripts/deploy/quorate.toml

# No step depends on these files, unless it names them above. `make test-long` runs most of the scripts among them.
OTHER_FILES=(
    'docs/*' CHANGELOG.md CONTRIBUTING.md SECURITY.md deny.toml '.github/*'
    {api,cluster-scripts,jepsen-like-tests,raft-node,storage}/README.md
    'api/tests/mcp-clients/*' cluster-scripts/checks/mcp
    api/matrix/{'element/*','element-call/*','sytest/*',load.py}
    jepsen-like-tests/{formats,other-checkers}/'*'
    cluster-scripts/{build-pgo,compare,flamegraph,matrix-load,package,schemathesis,torture,'measure/*','openapi-check/*'}
    cluster-scripts/checks/{element,element-call,matrix-bridge,matrix-rust-sdk,matrix-synapse,package,python-servers,restore,setup}
    cluster-scripts/checks/{containers,'parts/containers/*','parts/generators/*'}
)
