# make demo   installs what is needed, builds, and shows a failover on real kernels
# make check  installs what is needed, builds, and runs every test
# make deb    the Debian packages, into build/deb
# make build  installs what is needed and builds
# make bench-busy  the power cut of a database that is at work; ARGS=--quick
# make bench-copies the loss of an array beside a normal takeover
# make bench-marks  1,000 marks under load, 100 of them restored
# make bench-poolers  moves and power cuts for the clients of a PgBouncer; ARGS="--moves 1000"
# make bench-compare  Holdfast beside Pacemaker, ARGS="--runs 5"; installs Pacemaker; the machine must be quiet
# make bench-rest     what both cost while nothing happens
# make drill  every failure of the checklist on real kernels, and a report: JSON=FILE HTML=FILE
# make soak   random faults on real kernels, unattended: FAULTS=200 SEED=N JSON=FILE
# make guide  three bare machines become a cluster, by the commands of docs/GUIDE.md; it is left running
# make sim    the simulator, SEEDS=100000 FIRST=1
# make swarm  a long run of it, SEEDS=2000000 FIRST=1, built for speed
# make swarm-copies  the same for instances with copies, SEEDS=1000000 FIRST=0, and every order of three faults
# make fuzz   every fuzzer of test/fuzz for T=60 seconds; installs clang
# The rest of the build is Meson's: see meson.build.

BUILD ?= build
STAGE = $(CURDIR)/$(BUILD)/stage
LAB_INSTALL = $(STAGE)/usr/local

.PHONY: all build deps browser stage lab demo drill soak guide deb check bench bench-busy bench-poolers bench-compare bench-rest bench-multipath bench-web bench-marks bench-copies sim swarm swarm-copies fuzz clean format

all: build

deps:
	@tools/install-packages

$(BUILD)/build.ninja:
	@meson setup $(BUILD) $(MESON_OPTIONS) >/dev/null

build: deps
	@$(MAKE) --no-print-directory $(BUILD)/build.ninja
	@steps=$$(ninja -C $(BUILD) -n | grep -c '^\['); \
		[ "$$steps" -lt 50 ] || echo "building Holdfast: $$steps steps, some minutes the first time"
	@if [ -t 1 ]; then ninja -C $(BUILD); else ninja -C $(BUILD) --quiet; fi

stage: build
	@DESTDIR=$(STAGE) meson install -C $(BUILD) --quiet --no-rebuild

lab: stage
	@lab/prepare

demo: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) demo/run

drill: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) drill/run $(if $(JSON),--json $(JSON)) \
		$(if $(HTML),--html $(HTML)) $(ARGS)

soak: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) drill/soak --faults $(or $(FAULTS),200) \
		$(if $(SEED),--seed $(SEED)) $(if $(JSON),--json $(JSON)) $(ARGS)

guide: lab
	@LAB=$(or $(LAB),holdfast) HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) test/guide/run --keep $(ARGS)

# Cockpit is for the lab's nodes only.
browser: deps
	@had=$$(dpkg-query -W -f '$${db:Status-Status}' cockpit-ws 2>/dev/null); \
		tools/install-packages test/console/packages && \
		{ [ "$$had" = installed ] || systemctl --quiet disable cockpit.socket; }
	@tools/install-javascript

check: lab browser
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) tools/check $(CHECK)

bench: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/failover $(ARGS)

bench-busy: stage
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/busy $(ARGS)

bench-poolers: stage
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/poolers $(ARGS)

bench-multipath: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/multipath $(ARGS)

bench-copies: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/copies $(ARGS)

bench-web: lab
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/web $(ARGS)

bench-marks: stage
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/marks $(ARGS)

bench-compare bench-rest: stage
	@had=$$(dpkg-query -W -f '$${db:Status-Status}' pacemaker 2>/dev/null); tools/install-packages bench/packages; \
		[ "$$had" = installed ] || systemctl --quiet disable pacemaker	# it is for the bench's nodes only
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) HOLDFAST_INSTALL=$(LAB_INSTALL) bench/$(@:bench-%=%) $(ARGS)

sim: build
	@$(BUILD)/sim/sim --seeds $(or $(SEEDS),100000) --first $(or $(FIRST),1) --jobs $$(nproc) --progress -

swarm: deps
	@tools/swarm $(BUILD)-swarm $(or $(SEEDS),2000000) $(or $(FIRST),1)

swarm-copies: build
	@tools/swarm-copies $(BUILD)/sim/copies $(or $(SEEDS),1000000) $(or $(FIRST),0)

deb:
	@tools/deb $(BUILD)/deb

fuzz:
	@HOLDFAST_BUILD=$(CURDIR)/$(BUILD) tools/fuzz --seconds $(or $(T),60) $(ARGS)

format:
	@clang-format -i $$(git ls-files '*.c' '*.h')

clean:
	rm -rf $(BUILD)
