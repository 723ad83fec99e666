# The two main targets are `make demo` and `make test`. Each installs missing packages and needs no other setup.
# The scripts in cluster-scripts/ do the work, and can also be run without make.

.DEFAULT_GOAL := help
.PHONY: help install package demo stop-demo test test-changed test-long torture compare build fmt lint arrows docs audit schemathesis

# These variables would override the flags in .cargo/config.toml, and different flags rebuild every dependency.
unexport RUSTFLAGS CARGO_ENCODED_RUSTFLAGS CARGO_BUILD_RUSTFLAGS CARGO_BUILD_TARGET

help: ## show this help
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

demo: ## start three nodes, kill the leader, show that nothing is lost, then chat in your browser
	@bash cluster-scripts/demo

stop-demo: ## stop what `make demo` left running and delete its data
	@bash cluster-scripts/demo --stop

test: ## run the checks for every change: formatting, lints, crate dependencies, tests, the manual
	@bash cluster-scripts/test-all

test-changed: ## run only the checks that your change can affect (BASE=COMMIT; FLAGS=--list, or --help)
	@bash cluster-scripts/test-changed $(if $(BASE),--base '$(BASE)') $(FLAGS)

test-long: ## run the long tests on the optimised build: every fault, simulation, planted bugs (hours, as root)
	@bash cluster-scripts/torture

torture: test-long ## the same as test-long

compare: ## benchmark Quorate against etcd, JetStream, PostgreSQL and a bare handler (an hour after three builds; FLAGS='--rounds 1')
	@bash cluster-scripts/compare $(FLAGS)

install: ## install the optimised program into ~/.cargo/bin, or $CARGO_HOME/bin
	@bash cluster-scripts/install-deps
	@bash -c 'source cluster-scripts/lib.sh && use_profile release && build_binary && cargo install --locked --path raft-node'

package: ## build a Debian package and a tarball of the optimised, profile-guided program, in dist/
	@bash cluster-scripts/package

build: ## build the program and the tests with the quick profile
	cargo test --locked --tests --no-run

fmt: ## format the code
	cargo fmt --all

lint: ## check formatting and run clippy, which `make test` also does
	cargo fmt --all --check
	cargo clippy --locked --workspace --all-targets -- -D warnings

arrows: ## check that each crate depends only on the crates that it is allowed to
	@bash cluster-scripts/checks/arrows

docs: ## build the documentation of the code
	cargo doc --locked --workspace --no-deps

audit: ## check the licences, advisories and sources of the dependencies (needs cargo-deny)
	cargo deny --locked check

schemathesis: ## test three nodes against their own /openapi.json (needs Python and its package index)
	@bash cluster-scripts/schemathesis
