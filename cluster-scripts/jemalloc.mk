# Make reads this file before jemalloc's own makefile, when `build` in lib.sh makes the quick build. It does not change
# the code that is linked.

# jemalloc first compiles each source only to list its global symbols. That needs no optimisation and no inlining.
src/%.sym.o: CPPFLAGS += -g0 -O0 -Dalways_inline=unused
# jemalloc asks for full debug information, which Cargo then strips.
src/%.pic.o: CPPFLAGS += -g0
