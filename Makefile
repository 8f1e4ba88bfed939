# Keelson: `make help` lists what there is to do.
DATA ?= .keelson
PORT ?= 7443
SEED ?=
SEEDS ?= 100
# Only what is typed on make's command line: in the environment somebody's production may stand.
KUBE = $(if $(filter command,$(firstword $(origin KUBECONFIG))),$(abspath $(KUBECONFIG)))
export PATH := $(CURDIR)/node_modules/.bin:$(PATH)

.PHONY: help run demo demo-data ha-demo agent test integration ci prerequisites lab operators check fmt gen reference freeze pictures golden sim bench bench-cli bench-placement bench-scale bench-machines bench-kubernetes bench-storage bench-ha torture chaos install

help: ## List the targets
	@sed -n 's/^\([a-z-]*\):.*## /\1\t/p' $(MAKEFILE_LIST) | expand -t 18

NPM_INSTALL := npm install --no-save $(addprefix --workspace ,shared agent coordinator cli kubernetes console test)
node_modules/.installed: package.json package-lock.json
	@command -v npm >/dev/null || { echo "error: npm is missing (Debian: apt-get install npm)" >&2; exit 1; }
	$(NPM_INSTALL)
# On an old Node, such as Debian 12's, npm skips the bundler's native code. The second run is on ours.
	@node -e 'require("rolldown")' 2>/dev/null || $(NPM_INSTALL)
	@touch $@

install: node_modules/.installed ## Install what the project needs from npm

CONSOLE := dist/console/index.html
$(CONSOLE): node_modules/.installed $(shell find console shared/src/web shared/src/gen/web.ts -type f)
	node console/build.ts

run: $(CONSOLE) ## Start a coordinator and this host's agent [DATA=dir] [PORT=n] [KUBECONFIG=file]
	@exec deploy/local/run "$(DATA)" "$(PORT)" "" "$(KUBE)"

demo: $(CONSOLE) ## The same with 24 simulated hosts in 3 racks
	@exec deploy/local/run "$(DATA)" "$(PORT)" --sim "$(KUBE)"

demo-data: node_modules/.installed ## Add example tenants, networks, volumes and VMs to the running demo [DATA=dir]
	@test -d "$(DATA)/sim" || { echo "error: $(DATA) has no demo; start 'make demo' in another shell first" >&2; exit 1; }
	@env -u KEELSON_SERVER -u KEELSON_CA -u KEELSON_TOKEN KEELSON_CONFIG="$(DATA)/config.yaml" ./keelson apply -f deploy/local/demo-data.yaml

ha-demo: $(CONSOLE) ## The demo with three coordinators that share an etcd of three members
	@exec deploy/local/run "$(DATA)-ha" "$(PORT)" --ha "$(KUBE)"

agent: node_modules/.installed ## Pack the agent for other hosts as one executable: dist/keelson-agent
	deploy/pack-agent dist/keelson-agent

SUITES = exec node test/suites/main.ts $(if $(ONLY),--only "$(ONLY)")

test: node_modules/.installed ## Checks, unit and end-to-end tests; or one topic from all tiers [ONLY=storage]
	@$(SUITES) $(if $(ONLY),,--tier test)

integration: prerequisites node_modules/.installed ## Real kernels, Kubernetes, guests, chaos; needs micromamba [ONLY=topic]
	@$(SUITES) --tier integration

ci: prerequisites node_modules/.installed ## make test, and if it passes make integration
	@$(SUITES) --tier test --tier integration

prerequisites:
	@test/suites/prerequisites $(if $(ONLY),--without-kubernetes)

lab: node_modules/.installed ## Three hosts with real kernels: replication, power cuts, lost disks [ONLY=name]
	test/lab/image/build --zfs >/dev/null
	LAB_FULL=1 vitest run --config test/lab/vitest.config.ts $(ONLY)

operators: prerequisites node_modules/.installed ## Managed apps with the operators that run them, which Go builds first
	vitest run --config test/kubernetes/operators/vitest.config.ts

check: node_modules/.installed ## Types, format, lint, contract, generated code and reference pages, links
	tsc -p .
	tsc -p console
	biome ci --error-on-warnings .
	cd proto && buf lint && buf format --diff --exit-code && buf breaking --against released.binpb
	test/check-generated
	node test/docs/reference/main.ts --check
	node test/docs/check-links.ts

fmt: node_modules/.installed ## Format and fix what can be fixed
	biome check --write .
	cd proto && buf format -w

gen: node_modules/.installed ## Generate shared/src/gen from proto/, then the reference pages
	rm -rf shared/src/gen && cd proto && buf generate && buf build --exclude-source-info -o ../shared/src/gen/descriptors.binpb
	node test/docs/reference/main.ts

reference: node_modules/.installed ## Generate the CLI, API, app, metric, alert and flag pages in docs/reference
	node test/docs/reference/main.ts

freeze: node_modules/.installed ## Take this version as released: its contract, and samples of what it stores and answers
	node test/released/record.ts . test/released/$$(./keelson-coordinator --version)
	cd proto && buf build --exclude-source-info -o released.binpb

.PHONY: package deb image
package: node_modules/.installed ## Make the packages for npm: programs with a client, proto files: dist/*.tgz
	deploy/npm/pack dist
	@ls dist/*.tgz

deb: node_modules/.installed ## Make the Debian packages of coordinator and agent: dist/*.deb
	@deploy/deb/build dist

image: node_modules/.installed ## Build the images for Kubernetes, without a container engine: dist/*.oci.tar
	@deploy/image/build dist

pictures: node_modules/.installed ## Take the pictures of the console anew, from a demo in trouble
	node test/console/pictures.ts

golden: node_modules/.installed ## Rewrite golden outputs; read the diff before you commit it
	UPDATE_GOLDEN=1 vitest run

sim: node_modules/.installed ## Simulate whole clusters [SEED=n] [SEEDS=count]
	node test/sim/main.ts $(if $(SEED),--seed $(SEED),--seeds $(SEEDS))

torture: node_modules/.installed ## kill -9 coordinator and agent at random while creating volumes [ROUNDS=200]
	node test/torture/main.ts --rounds $(or $(ROUNDS),200)

chaos: node_modules/.installed ## Kill, pause, cut off coordinators and etcd, set clocks, fill disks; with PODS=200 also torture volumes of pods [CHAOS_MINUTES=2] [SEED=n]
	node test/chaos/main.ts --minutes $(or $(CHAOS_MINUTES),2) $(if $(SEED),--seed $(SEED))
	$(if $(PODS),node test/kubernetes/torture.ts --rounds $(PODS) $(if $(SEED),--seed $(SEED)))

bench: node_modules/.installed ## Measure speed and memory beside peers, or beside another version [BASE=commit] [OUT=file.json]
	node test/bench/main.ts

bench-placement: node_modules/.installed ## Measure placement beside Ganeti's htools [INPUTS=dir] [OUT=file.json]
	node test/bench/placement/main.ts

bench-cli: node_modules/.installed ## Measure CLI commands, compared with the start of Node
	BENCH_ONLY=cli node test/bench/main.ts

bench-ha: node_modules/.installed ## Measure three coordinators beside etcd itself
	BENCH_ONLY=coordinators node test/bench/main.ts

bench-scale: node_modules/.installed ## Measure 10,000 hosts with their sessions [BENCH_HOSTS=n,…]
	BENCH_ONLY=hosts node test/bench/main.ts

bench-machines: node_modules/.installed ## Measure guests that start and move, beside virsh by hand
	BENCH_ONLY=machines,many-machines node test/bench/main.ts

bench-kubernetes: node_modules/.installed ## Measure the layer before a real API server, with thousands of objects
	BENCH_ONLY=kubernetes,restart,orders node test/bench/main.ts

bench-storage: node_modules/.installed ## Measure replicated volumes beside bare commands, in the lab [BENCH_ROWS=fio,boot,failover BENCH_FULL=1]
	BENCH_ONLY=storage node test/bench/main.ts
