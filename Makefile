# Keelson: `make help` lists what there is to do.
DATA ?= .keelson
PORT ?= 7443
SEED ?=
SEEDS ?= 100
# Only what is typed on make's command line: in the environment somebody's production may stand.
KUBE = $(if $(filter command,$(firstword $(origin KUBECONFIG))),$(abspath $(KUBECONFIG)))
export PATH := $(CURDIR)/node_modules/.bin:$(PATH)

.PHONY: help run demo demo-data ha-demo agent test integration ci prerequisites lab operators release-check test-status check fmt gen reference freeze pictures golden sim sim-mutants model operation-matrix bench bench-cli bench-placement bench-scale bench-machines bench-kubernetes bench-storage bench-ha torture chaos install

help: ## List the targets
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 18

NPM_INSTALL := npm install --no-save $(addprefix --workspace ,shared agent coordinator cli kubernetes console test)
node_modules/.installed: package.json package-lock.json
	@command -v npm >/dev/null || { echo "error: npm is missing (Debian: apt-get install npm)" >&2; exit 1; }
	$(NPM_INSTALL)
# On an old Node, such as Debian 12's, npm skips the bundler's native code. The second run is on ours.
	@node -e 'require("rolldown")' 2>/dev/null || $(NPM_INSTALL)
	@touch $@

install: node_modules/.installed ## Install the npm dependencies

CONSOLE := dist/console/index.html
$(CONSOLE): node_modules/.installed $(shell find console shared/src/web shared/src/session-key shared/src/gen/web.ts -type f)
	node console/build.ts

run: $(CONSOLE) ## Start a coordinator and this node's agent [DATA=dir] [PORT=n] [KUBECONFIG=file]
	@exec deploy/local/run "$(DATA)" "$(PORT)" "" "$(KUBE)"

demo: $(CONSOLE) ## Start a coordinator with 24 simulated nodes in 3 racks
	@exec deploy/local/run "$(DATA)" "$(PORT)" --sim "$(KUBE)"

demo-data: node_modules/.installed ## Add example tenants, networks, volumes and VMs to the running demo [DATA=dir]
	@test -d "$(DATA)/sim" || { echo "error: $(DATA) has no demo; start 'make demo' in another shell first" >&2; exit 1; }
	@env -u KEELSON_SERVER -u KEELSON_CA -u KEELSON_TOKEN KEELSON_CONFIG="$(DATA)/config.yaml" ./keelson apply -f deploy/local/demo-data.yaml

ha-demo: $(CONSOLE) ## Start the demo with three coordinators and three etcd members
	@exec deploy/local/run "$(DATA)-ha" "$(PORT)" --ha "$(KUBE)"

agent: node_modules/.installed ## Build the agent as a single executable: dist/keelson-agent
	deploy/pack-agent dist/keelson-agent

SUITES = exec node test/suites/main.ts $(if $(ONLY),--only "$(ONLY)")

test: node_modules/.installed ## Checks, unit and end-to-end tests; or one topic from all tiers [ONLY=storage]
	@$(SUITES) $(if $(ONLY),,--tier test)

integration: prerequisites node_modules/.installed ## Real kernels, Kubernetes, guests, chaos; needs micromamba [ONLY=topic]
	@$(SUITES) --tier integration

ci: prerequisites node_modules/.installed ## make test, and if it passes make integration without its long parts
	@$(SUITES) --tier test --tier integration --short

prerequisites:
	@test/suites/prerequisites $(if $(ONLY),--without-kubernetes)

lab: node_modules/.installed ## Test replication, power cuts and disk failures on real kernels [ONLY=name]
	$(if $(filter-out cluster-init cluster-reinstall cluster-restore dkms %upgrade,$(or $(ONLY),all)),test/lab/image/build --zfs >/dev/null)
	LAB_FULL=1 vitest run --config test/lab/vitest.config.ts $(ONLY)

operators: prerequisites node_modules/.installed ## Test managed apps and bundles with their real operators [ONLY=name]
	vitest run --config test/kubernetes/operators/vitest.config.ts $(ONLY)

release-check: node_modules/.installed ## Run and record the suites that have yet to pass [ONLY=ci,lab/lvm] [MINUTES=n] [SINCE=commit]
	@exec node test/suites/release/main.ts $(if $(ONLY),--only "$(ONLY)") $(if $(MINUTES),--minutes "$(MINUTES)") $(if $(SINCE),--since "$(SINCE)")

test-status: node_modules/.installed ## Generate docs/reference/test-status.md from the recorded results
	node test/suites/release/test-status.ts

check: node_modules/.installed ## Check types, formatting, lint, API compatibility, generated files and links
	tsc -p .
	tsc -p console
	biome ci --error-on-warnings .
	oxlint
	cd proto && buf lint && buf format --diff --exit-code && buf breaking --against released.binpb
	test/check-generated
	node test/docs/reference/main.ts --check
	node test/suites/release/test-status.ts --check
	node test/docs/check-links.ts

fmt: node_modules/.installed ## Fix formatting and lint errors
# Oxlint's rules depend on the line breaks, and the braces that it adds need formatting.
	biome format --write .
	-oxlint --fix --silent
	biome check --write .
	oxlint --fix
	cd proto && buf format -w

gen: node_modules/.installed ## Generate shared/src/gen from proto/, then the reference pages
	rm -rf shared/src/gen && cd proto && buf generate && buf build --exclude-source-info -o ../shared/src/gen/descriptors.binpb
	node test/docs/reference/main.ts

reference: node_modules/.installed ## Generate the pages of docs/reference that come from the source
	node test/docs/reference/main.ts

freeze: node_modules/.installed ## Record this version's API, stored data and responses as a release baseline
	node test/released/record.ts . test/released/$$(deploy/bin/keelson-coordinator --version)
	cd proto && buf build --exclude-source-info -o released.binpb

.PHONY: package deb image provider
package: node_modules/.installed ## Build the npm packages of the programs and the proto files: dist/*.tgz
	deploy/npm/pack dist
	@ls dist/*.tgz

deb: node_modules/.installed ## Build the Debian packages of the coordinator, agent and fencer: dist/*.deb
	@deploy/deb/build dist

image: node_modules/.installed ## Build the images for Kubernetes, without a container engine: dist/*.oci.tar
	@deploy/image/build dist

provider: node_modules/.installed ## Build the OpenTofu and Terraform provider, with Go: dist/provider
	@deploy/opentofu/build dist/provider

pictures: node_modules/.installed ## Retake the screenshots of the web console
	node test/console/pictures.ts

golden: node_modules/.installed ## Rewrite golden outputs; read the diff before you commit it
	UPDATE_GOLDEN=1 vitest run

# The young generation fits in the CPU's cache, and compiled code is kept from seed to seed.
SIM_NODE := node --min-semi-space-size=16 --max-semi-space-size=16 --no-parallel-scavenge \
	--retain-maps-for-n-gc=1000 --no-flush-bytecode

sim: node_modules/.installed ## Simulate whole clusters [SEED=n] [SEEDS=count] [FROM=1] [JOBS=cpus] [MIX=overlapping|forecast|moves|recovery|no-log|no-restores|safety|status|storage|sequential] [FAULT_SECONDS=120]
	$(SIM_NODE) test/sim/main.ts $(if $(SEED),--seed $(SEED),--seeds $(SEEDS) --from $(or $(FROM),1)) \
		--mix $(or $(MIX),overlapping) --fault-seconds $(or $(FAULT_SECONDS),120) --jobs $(or $(JOBS),0)

model: node_modules/.installed ## Check the replica safety rule with the Spin model checker [PARTITIONS=2]
	vitest run --reporter=verbose test/model

sim-mutants: node_modules/.installed ## Plant safety bugs that the simulation must find [SEEDS=count] [ONLY=pattern]
	$(SIM_NODE) test/sim/mutants/main.ts --seeds $(SEEDS) --only "$(ONLY)"

operation-matrix: node_modules/.installed ## Lose each node at every step of every operation
	OPERATION_MATRIX=full vitest run coordinator/src/kinds/cluster/operation/node-loss.test.ts

torture: node_modules/.installed ## kill -9 coordinator and agent at random while creating volumes [ROUNDS=200]
	node test/torture/main.ts --rounds $(or $(ROUNDS),200)

chaos: node_modules/.installed ## Inject crashes, partitions, clock jumps and full disks; PODS=200 adds CSI faults [CHAOS_MINUTES=2] [SEED=n]
	node test/chaos/main.ts --minutes $(or $(CHAOS_MINUTES),2) $(if $(SEED),--seed $(SEED))
	$(if $(PODS),node test/kubernetes/torture.ts --rounds $(PODS) $(if $(SEED),--seed $(SEED)))

bench: node_modules/.installed ## Benchmark speed and memory against baselines or another commit [BASE=commit] [OUT=file.json]
	node test/bench/main.ts

bench-placement: node_modules/.installed ## Benchmark placement against Ganeti's htools [INPUTS=dir] [OUT=file.json]
	node test/bench/placement/main.ts

bench-cli: node_modules/.installed ## Benchmark CLI commands against the startup of Node.js
	BENCH_ONLY=cli node test/bench/main.ts

bench-ha: node_modules/.installed ## Benchmark three coordinators against plain etcd
	BENCH_ONLY=coordinators node test/bench/main.ts

bench-scale: node_modules/.installed ## Benchmark 10,000 connected nodes [BENCH_HOSTS=n,…]
	BENCH_ONLY=hosts node test/bench/main.ts

bench-machines: node_modules/.installed ## Benchmark VM starts, disk moves and live migrations against virsh, and I/O limits [BENCH_ONLY=migration]
	BENCH_ONLY=$${BENCH_ONLY:-machines,migration,disk-move,thin-move,many-machines,limits} node test/bench/main.ts

bench-kubernetes: node_modules/.installed ## Benchmark the Kubernetes layer with thousands of objects on a real API server
	BENCH_ONLY=kubernetes,restart,orders node test/bench/main.ts

bench-storage: node_modules/.installed ## Benchmark replicated volumes against plain DRBD, in the lab [BENCH_ROWS=fio,boot,failover BENCH_FULL=1]
	BENCH_ONLY=storage node test/bench/main.ts
