# Builds the module for the server that PG_CONFIG belongs to:
#
#     make -C postgresql install PG_CONFIG=/usr/lib/postgresql/17/bin/pg_config

MODULES = holdfast_commit
PG_CONFIG ?= pg_config

# The JIT compiler has nothing to inline here, so the build needs no LLVM.
override with_llvm = no

PGXS := $(shell $(PG_CONFIG) --pgxs)
include $(PGXS)
