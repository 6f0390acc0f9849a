# As root on Debian, each target first installs the packages that it needs (tools/packages), with their services
# disabled. Otherwise it names the packages that are missing.
#
# make build          compile Holdfast into BUILD (default: build)
# make install        install it; PREFIX=/usr/local DESTDIR=
# make deb            build the Debian packages into build/deb
# make rpm            build the RPM packages into build/rpm
# make check-builds   build on Debian 11, with gcc 14, with clang and for arm64; ENTRY=... selects some
# make demo           show a failover on shared disks, or with STORAGE=replicated; KEEP=1 leaves the cluster running
# make docs           build the manual as a web site
# make check          run the tests that every change must pass; CHECK=... selects some
# make lint           run the linters and type checkers
# make check-full     run all tests and linters; PART=next runs the next part of under an hour, RESUME=1 all remaining jobs
# make search         look for new faults with fresh seeds and draws; MINUTES=30 CHECK=sim SEED=N
# make check-systemd  test the Debian 13 package on nodes with systemd: the tutorial, power cuts, reboots, patch, purge
# make lab            prepare for lab/up and test/lab/run
# make check-versions test failover, promotion and restore on each database version; ENTRY=postgresql-18
# make guide          set up three lab nodes with the commands of the manual, and leave them running
# make drill          inject every failure of the checklist and write a report; JSON=FILE HTML=FILE
# make soak           combine random faults and workloads; ENGINE=mariadb|mysql ROUNDS=150 SEED=N JSON=FILE
# make soak-array     inject random faults into nodes with an iSCSI array; FAULTS=200 SEED=N JSON=FILE
# make sim            run the simulator; SEEDS=100000 FIRST=1
# make age            run one cluster for two hours and check that nothing grows; ENGINE=mariadb MINUTES=120
# make swarm          a long simulator run, optimised for this processor; SEEDS=2000000 FIRST=1
# make swarm-copies   the same for replicas, plus every order of three faults; SEEDS=1000000 FIRST=0
# make fuzz           run each fuzzer for T=60 seconds
# make bench          measure failover times; all benchmarks take ARGS=... and need an idle machine
# make bench-busy     power loss under heavy database load, in about three hours; ARGS=--quick
# make bench-copies   loss of an array, compared with a normal failover
# make bench-lvm      failover on LVM, compared with a whole LUN
# make bench-marks    create 1,000 restore points under load and restore 100
# make bench-poolers  switchovers and failovers behind PgBouncer; ARGS="--moves 1000"
# make bench-drivers  power cuts with real drivers over each route; ARGS="--cuts 5"
# make bench-zones    commit latency for each layout of sites, and outages in a zone loss and a region switchover
# make bench-compare  compare with Pacemaker; ARGS="--runs 5"
# make bench-mysql    compare MySQL and MariaDB with Group Replication and Galera
# make bench-election time the phases of a replicated failover
# make bench-operations downtime of a restore and an upgrade, at two sizes
# make bench-sizes    pauses and memory in a life cycle at 0.5 and 5 GB; ARGS="--engine mariadb"
# make bench-backup   compare backups to S3 with pgBackRest
# make bench-soak     compare the outage of each fault with its target; STORAGE=replicated ENGINE=mariadb
# make bench-rest     compare idle resource use with Pacemaker
#
# With STORAGE=replicated, demo, guide, soak, swarm-copies, bench-rest and bench-compare (with Patroni) use no shared disk.

BUILD ?= build
PREFIX ?= /usr/local
STORAGE ?= shared
REPLICATED = $(filter replicated,$(STORAGE))
$(if $(filter shared replicated,$(STORAGE)),,$(error STORAGE must be shared or replicated))

DIR = $(abspath $(BUILD))
COMPILE = tools/build $(DIR) $(MESON_OPTIONS)
IN_LAB = HOLDFAST_BUILD=$(DIR) HOLDFAST_INSTALL=$(DIR)/stage/usr/local
CHECK_OPTIONS = $(if $(filter-out 0 no false,$(RESUME)),--resume) $(if $(filter-out 0 no false,$(PART)),--part)
LAB_PACKAGES = build test-programs demo lab
LAB_PROGRAMS = $(addprefix test/,hf_client hf_mariadb_client hf_driver_tool holdfastd_next floor_node)

.PHONY: all build install deb demo docs check check-full stage lab guide drill soak soak-array sim swarm swarm-copies fuzz format clean
.PHONY: bench bench-busy bench-poolers bench-marks bench-lvm bench-multipath bench-copies bench-web bench-compare bench-rest bench-election bench-drivers bench-zones bench-operations bench-backup bench-mysql
.NOTPARALLEL:

all: build

# A new build directory is configured without the tests, which need cmocka.
build:
	@tools/install-packages build
	@$(COMPILE) -Dprefix=$(PREFIX) $(if $(wildcard $(DIR)/build.ninja)$(filter -Dtests=%,$(MESON_OPTIONS)),,-Dtests=false)

install: build
	@DESTDIR=$(abspath $(DESTDIR)) meson install -C $(DIR) --quiet --no-rebuild

deb:
	@tools/deb $(DIR)/deb

.PHONY: rpm check-builds
rpm:
	@tools/rpm $(DIR)/rpm

check-builds:
	@HOLDFAST_BUILD=$(DIR)/check tools/build-matrix $(ENTRY)

# The stock kernel is slower, but it comes from a stable Debian release.
demo: export HOLDFAST_LAB_KERNEL ?= stock,fast
demo:
	@tools/install-packages build
	@demo/prepare $(DIR)/demo $(STORAGE)
	@HOLDFAST_BUILD=$(DIR)/demo HOLDFAST_INSTALL=$(DIR)/demo/stage/usr/local demo/run --storage $(STORAGE)

docs:
	@tools/install-packages docs
	@tools/build-docs

check:
	@tools/install-packages $(LAB_PACKAGES) check
	@tools/install-javascript
	@HOLDFAST_BUILD=$(DIR)/check tools/check $(CHECK_OPTIONS) $(CHECK)

.PHONY: lint search age bench-soak bench-sizes
lint:
	@tools/install-packages $(LAB_PACKAGES) lint
	@tools/install-javascript
	@HOLDFAST_BUILD=$(DIR)/check tools/check --lint $(CHECK_OPTIONS) $(CHECK)

search:
	@tools/install-packages $(LAB_PACKAGES)
	@HOLDFAST_BUILD=$(DIR)/check tools/check --search $(or $(MINUTES),30) $(SEED:%=--seed %) $(CHECK)

.PHONY: check-versions
check-versions:
	@tools/install-packages $(LAB_PACKAGES) check
	@HOLDFAST_BUILD=$(DIR)/check tools/check --full $(CHECK_OPTIONS) \
		$(or $(addprefix engine-versions/,$(ENTRY)),engine-versions)

check-full:
	@tools/install-packages $(LAB_PACKAGES) check lint deb docs check-full patroni
	@tools/install-javascript
	@HOLDFAST_BUILD=$(DIR)/check tools/check --full $(CHECK_OPTIONS) $(CHECK)

stage:
	@tools/install-packages $(LAB_PACKAGES)
	@$(COMPILE) --stage -Dprefix=/usr/local -Dtests=true $(LAB_PROGRAMS)

lab: stage
	@lab/prepare

.PHONY: check-systemd
check-systemd: lab
	@lab/prepare-systemd $(DIR)
	@$(IN_LAB) test/lab/run $(or $(ARGS),--only systemd_)

guide: lab
	@LAB=$(or $(LAB),holdfast) $(IN_LAB) test/guide/run --keep --storage $(STORAGE) $(ARGS)

drill: lab
	@$(IN_LAB) drill/run $(if $(JSON),--json $(JSON)) $(if $(HTML),--html $(HTML)) $(ARGS)

soak: stage
	@$(IN_LAB) drill/soak --storage $(STORAGE) --keep-going $(ENGINE:%=--engine %) $(ROUNDS:%=--rounds %) \
		$(if $(SEED),--seed $(SEED)) $(if $(JSON),--json $(JSON)) $(ARGS)

age: stage
	@$(IN_LAB) drill/age $(ENGINE:%=--engine %) $(MINUTES:%=--minutes %) $(ARGS)

soak-array: lab
	@$(IN_LAB) drill/soak-array --faults $(or $(FAULTS),200) \
		$(if $(SEED),--seed $(SEED)) $(if $(JSON),--json $(JSON)) $(ARGS)

bench: lab
	@$(IN_LAB) bench/failover $(ARGS)

bench-poolers bench-marks bench-election bench-operations bench-sizes: stage
	@$(IN_LAB) bench/$(@:bench-%=%) $(ARGS)

bench-soak: stage
	@$(IN_LAB) drill/soak --benchmark --storage $(STORAGE) $(ENGINE:%=--engine %) $(ARGS)

bench-backup: stage
	@tools/install-packages check-full
	@$(IN_LAB) bench/backup $(ARGS)

bench-lvm bench-multipath bench-copies bench-web: lab
	@$(IN_LAB) bench/$(@:bench-%=%) $(ARGS)

bench-compare: stage
	@$(if $(REPLICATED),tools/install-engine patroni-4,tools/install-packages pacemaker)
	@$(IN_LAB) bench/compare --storage $(STORAGE) $(ARGS)

bench-mysql: stage
	@tools/install-packages mysql-bench
	@tools/install-engine mysql-8.4
	@$(IN_LAB) bench/mysql $(ARGS)

bench-drivers bench-zones: stage
	@tools/install-packages drivers
	@tools/install-javascript
	@$(IN_LAB) bench/$(@:bench-%=%) $(ARGS)

bench-busy: stage
	@tools/install-packages pacemaker
	@$(IN_LAB) bench/busy $(ARGS)

bench-rest: stage
	@$(if $(REPLICATED),true,tools/install-packages pacemaker)
	@$(IN_LAB) bench/rest --storage $(STORAGE) $(ARGS)

sim:
	@tools/install-packages build test-programs
	@$(COMPILE) -Dtests=true --only sim/sim
	@$(DIR)/sim/sim --seeds $(or $(SEEDS),100000) --first $(or $(FIRST),1) --jobs $$(nproc) --progress -

swarm:
	@tools/install-packages build test-programs
	@tools/swarm $(DIR)-swarm $(or $(SEEDS),2000000) $(or $(FIRST),1)

swarm-copies:
	@tools/install-packages build test-programs
	@$(COMPILE) -Dtests=true --only sim/copies
	@tools/swarm-copies $(DIR)/sim/copies $(or $(SEEDS),1000000) $(or $(FIRST),0) $(if $(filter replicated,$(STORAGE)),--replicated)

fuzz:
	@HOLDFAST_BUILD=$(DIR) tools/fuzz --seconds $(or $(T),60) $(ARGS)

format:
	@clang-format -i $$(git ls-files '*.c' '*.h')

clean:
	rm -rf $(BUILD)
