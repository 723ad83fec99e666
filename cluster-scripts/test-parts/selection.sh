# shellcheck shell=bash disable=SC2004,SC2034,SC2154
# Finds the changed files, and selects the steps of table.sh and the Rust tests that they can affect.

# Prints the branch that the work is compared with by default.
default_base() {
    local name
    for name in '@{upstream}' origin/HEAD main; do
        if git rev-parse --verify --quiet "$name" >/dev/null 2>&1; then
            git rev-parse --abbrev-ref "$name"
            return
        fi
    done
    echo HEAD
}

# changed_files COMMIT: prints the paths in which the work tree differs from the commit, each followed by a zero byte.
# A renamed file counts with both names.
changed_files() { git diff --name-only --no-renames -z "$1" -- && git ls-files --others --exclude-standard -z; }

# matches PATH INPUTS: succeeds if one of the inputs, which are separated by spaces, matches the path.
matches() {
    local - input
    set -f
    for input in $2; do
        # shellcheck disable=SC2053 # the right side is a pattern
        if [[ $1 == $input ]]; then return 0; fi
    done
    return 1
}

# Prints the inputs that make a file known.
known_inputs() {
    local - input
    set -f
    # shellcheck disable=SC2068 # each value is a list
    for input in ${inputs_of[@]} ${rust_tests_reading[@]} "${OTHER_FILES[@]}"; do
        if [[ $input != [*@]* ]]; then printf '%s ' "$input"; fi
    done
}

# find_crate PATH: sets `crate` to the name of the crate that the file belongs to, and `in_crate` to its path in the
# crate's folder. Fails for other files, such as those of api/web.
find_crate() {
    local folder=$1
    while [[ $folder == */* ]]; do
        folder=${folder%/*}
        [[ -f $repo/$folder/Cargo.toml ]] || continue
        in_crate=${1#"$folder"/}
        matches "$in_crate" 'src/* tests/* examples/* *.rs' || return 1
        crate_in[$folder]=${crate_in[$folder]:-$(sed -n '/^name = /{ s/.*"\(.*\)".*/\1/p; q; }' "$repo/$folder/Cargo.toml")}
        crate=${crate_in[$folder]}
        return
    done
    return 1
}
declare -A crate_in=()

# crates FLAG…: prints the names of the crates that `cargo tree` shows with these flags.
crates() {
    (cd -- "$repo" && cargo tree --quiet --color never --locked --prefix none --format '{p}' "$@") | awk 'NF { print $1 }' | sort -u
}

# select_steps PATH…: fills `reason_to_run` for the steps that the files can affect. Sets `rust_filter`, unless all run.
select_steps() {
    local known file name filter crate in_crate
    # For each changed input, the file that is named as the reason. For each changed crate, one of its files.
    local -A changed=() changed_libraries=() changed_tests=()
    known=$(known_inputs)
    for file in "$@"; do
        changed[$file]=$file
        if find_crate "$file"; then
            changed[@rust]=${changed[@rust]:-$file}
            case $in_crate in
            tests/* | examples/*) changed_tests[$crate]=$file ;;
            *) changed_libraries[$crate]=$file ;;
            esac
        elif [[ $file == *Cargo.toml ]] || ! matches "$file" "$known"; then
            select_all "no rule knows $file"
            return
        fi
    done
    if ! select_crates; then
        select_all 'cargo cannot list the dependencies'
        return
    fi
    for filter in "${!rust_tests_reading[@]}"; do
        file=$(first_changed "${rust_tests_reading[$filter]}") || continue
        rust_filter+="${rust_filter:+ | }$filter"
        changed[@rust]=${changed[@rust]:-$file}
    done
    for name in "${step_names[@]}"; do
        if file=$(first_changed "${inputs_of[$name]}"); then reason_to_run[$name]="$file has changed"; fi
    done
    # The crates that only measure are linted, but `make test` does not run their tests.
    [[ -n $rust_filter ]] || unset 'reason_to_run[Rust tests]'
}

# Adds the changed crates and those that depend on them to `rust_filter`, and notes whether the program has changed.
select_crates() {
    local affected=("${!changed_tests[@]}") name program dependents tested
    if ((${#changed_libraries[@]} > 0)); then
        program=$(crates --package quorate --edges normal,build) || return
        for name in "${!changed_libraries[@]}"; do
            if matches "$name" "$program"; then changed[@program]=${changed_libraries[$name]}; fi
            dependents=$(crates --workspace --invert "$name" --edges normal,build,dev) || return
            affected+=("$dependents")
        done
    fi
    ((${#affected[@]} > 0)) || return 0
    tested=$(crates --depth 0) || return
    for name in $tested; do
        if matches "$name" "${affected[*]}"; then rust_filter+="${rust_filter:+ | }package(=$name)"; fi
    done
}

# first_changed INPUTS: prints a changed file that one of the inputs stands for. Fails if there is none.
first_changed() {
    local input
    for input in "${!changed[@]}"; do
        if matches "$input" "$1"; then
            printf '%s' "${changed[$input]}"
            return
        fi
    done
    return 1
}

print_selection() {
    local name
    for name in "${step_names[@]}"; do
        if is_selected "$name"; then
            printf 'run   %-30s  %s\n' "$name" "${reason_to_run[$name]}"
        else
            printf 'skip  %-30s  none of its inputs has changed\n' "$name"
        fi
    done
    if is_selected 'Rust tests'; then printf '\nRust tests: %s\n' "${rust_filter:-all}"; fi
}
