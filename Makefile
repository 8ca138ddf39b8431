# Everything that people and CI run; CONTRIBUTING.md explains the tiers of tests.
# "make build", "make quick" and "make test" need only Go. The rest calls scripts/.
.DEFAULT_GOAL := help
GO ?= go
FUZZTIME ?= 10s
SEEDS ?= 200
ROUNDS ?= 200
# The same flags everywhere, so that each package is compiled once. Debug information would
# add a third to that time; stack traces and profiles do not need it.
CGO_ENABLED := 0
BUILD_FLAGS = -trimpath -gcflags=all=-dwarf=false
GOFLAGS := $(BUILD_FLAGS) $(filter-out $(BUILD_FLAGS),$(shell $(GO) env GOFLAGS))
export GO GOFLAGS CGO_ENABLED FUZZTIME SEEDS
# Otherwise each build touches .git, and the tests that list the checkout are never cached.
export GIT_OPTIONAL_LOCKS := 0

# "go test" with a count of what was skipped and why. The tests share one build of the program.
# Vet is part of "make lint".
TEST = TEST_BINARY="$(CURDIR)/bin/zkcontroller" $(GO) run ./internal/tests/tally
FLAGS = -vet=off -count=1
# The compiler, the linters and tests with small heaps spend up to a third of their time collecting garbage.
# The other tiers leave GOGC alone, since it turns the program's own tuning off.
RARE_GC = GOGC=400
# Compiles packages and their tests without linking.
COMPILE = $(RARE_GC) $(GO) list -export -deps -test
SYSTEM = -C internal/tests/system $(FLAGS)
RACED = CGO_ENABLED=1 GORACE=atexit_sleep_ms=0
JARS = scripts/jars.sh "$${ZKC_JARS:-.cache/jars}"

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

# Go would touch a binary that is up to date, and so void the cached results of the tests that run it.
PROGRAM = -o bin/zkcontroller ./cmd/zkcontroller
.PHONY: build
build: ## the static binary, bin/zkcontroller
	@case "$$($(GO) build -n $(PROGRAM) 2>&1)" in *"touch bin/zkcontroller") ;; *) set -x; $(GO) build $(PROGRAM) ;; esac

.PHONY: image-binary
image-binary: ## the same for the container image: Linux, whatever this system is
	GOOS=linux $(GO) build -o bin/linux/zkcontroller ./cmd/zkcontroller

.PHONY: package
package: ## archives, Debian packages, wheels, jars and checksums in dist/; TARGETS=linux/amd64 builds one platform
	scripts/package.sh

.PHONY: wheel
wheel: ## this machine's Python wheel, in bin/; needs Python
	wrappers/python/build.sh wheel bin

.PHONY: maven-install
maven-install: ## the JUnit and Spring artifacts, into the local Maven repository; needs a JDK and Maven
	wrappers/java/build.sh install

.PHONY: test-install
test-install: ## package a tagged clone of the last commit, install it in every way, and run each result
	scripts/package-test-install.sh

# Packages start in the order in which they are named, so these do not run alone at the end.
SLOWEST = ./internal/tests/remedies ./internal/cli ./internal/node/cluster ./internal/tests/compat ./zkserver/zkfiles
# The tests of the benchmark programs gate no commit. "make race" runs them.
PRODUCT = $(filter-out $(shell $(GO) list ./bench/...),$(shell $(GO) list ./...))
# Go's test cache sees neither other programs nor variables that are read before the first test starts.
UNCACHED = $(FRESH)$(REQUIRE_REAL)$(TEST_FULL)$(TEST_SEED)$(RAPID_SEED)$(RAPID_CHECKS)
.PHONY: test
test: compile build ## all tests that need only Go, except in packages that have passed and not changed; FRESH=1 runs those too
	@$(RARE_GC) $(TEST) $(if $(UNCACHED),$(FLAGS),-vet=off) -parallel 4 $(SLOWEST) $(PRODUCT)

# One run for the program and all tests keeps every core busy; the program alone does not.
.PHONY: compile
compile:
	$(COMPILE) ./... >/dev/null

.PHONY: quick
quick: build ## the same without the slower tests, and only in packages that have changed
	$(TEST) -vet=off -short ./...

.PHONY: deps
deps: ## list the system packages that the targets below lack, and install them (root on Debian)
	scripts/deps.sh

.PHONY: test-real
test-real: build ## Apache ZooKeeper, Kafka, client libraries, the conformance tests in short form
	scripts/test-real.sh

.PHONY: test-sample
test-sample: build ## a short, fixed sample of test-real and browser
	scripts/test-sample.sh

.PHONY: test-all
test-all: ## every tier in full, as root on Debian; .ci/run is the shorter gate
	.ci/run all

.PHONY: test-containers test-containers-sample
test-containers: build ## the five watchers and dev in containers, docker-compose.yml and "make up"; needs a Docker daemon, a JDK and Maven
	$(JARS) zk-3.9.5
	REQUIRE_REAL=bash,docker,java scripts/test-containers.sh env $(TEST) $(SYSTEM) -parallel 4 -timeout 20m $(CONTAINER_TESTS) ./docker
test-containers-sample: CONTAINER_TESTS = -run '^Test(Watchers|EnsembleFailover|ZooKeeperRestarts|SessionsExpireOffNetwork|Compose|ImageDefaults)$$'
test-containers-sample: test-containers ## of these, the watchers, ZooKeeper's faults, docker-compose.yml and the image

.PHONY: browser
browser: build ## the dashboard in Chromium; screenshots go to .cache/test/screenshots
	REQUIRE_REAL=browser,$(REQUIRE_REAL) $(TEST) $(SYSTEM) -parallel 4 -timeout 15m ./browser

.PHONY: race
race: build ## the tests of "make test" with the race detector, and durability rounds over TCP; needs a C compiler
	$(RACED) $(TEST) $(FLAGS) -race -timeout 20m $$($(GO) list ./... | grep -vE '/internal/tests/(durability|failover)$$')
	$(RACED) TEST_FULL=1 $(TEST) $(FLAGS) -race ./internal/tests/durability -lossless.realtime
	$(RACED) $(TEST) -C conformance $(FLAGS) -race ./...

# The packages in which the goroutines of controllers and brokers meet. Their tests also run zkserver.
CONCURRENT = ./internal/node/cluster ./internal/node/dedicated ./brokers ./zkstore ./brokerport ./controller ./dispatch ./endpoint ./wire \
	./internal/base/heldport ./internal/base/memconn ./internal/base/logging
.PHONY: race-core
race-core: build ## the race detector on the controller, the brokers and their connections
	$(RACED) $(TEST) $(FLAGS) -race -timeout 20m $(CONCURRENT)

# These compile what the two targets above need, so that .ci/run can do that while other tests wait.
.PHONY: race-compile race-core-compile
race-compile:
	$(RACED) $(COMPILE) -race ./... >/dev/null
race-core-compile:
	$(RACED) $(COMPILE) -race $(CONCURRENT) >/dev/null

# These only compute, so .ci/run can give them the lowest priority.
ENUMERATIONS = EveryWrite|Shuffled|TwoDeaths|UsersAtEveryStep|KnowingLess|OrdinaryOperations|InFlight|FaultsOutlast|NothingAcknowledged|PowerFailure|EveryAnswer|LargeOperations|BehindPostponed|EveryRemedy|CombinedTroubles|Nights|FoundCombinations|FoundMishaps|AdviceKeepsRecords|RecoveredHistories|CutAtEveryByte|CutFirst|AtAllLevels|GeneratedIncidents|NoWorseThanItself|EveryPair|Damage$$
# Those of ./internal/tests/failover that take minutes.
LONG_FAILOVERS = Shuffled|TwoDeaths|LargeOperations
FULL = TEST_FULL=1 $(RARE_GC) $(TEST) $(FLAGS) -timeout 60m
.PHONY: test-full
test-full: test-full-core ## in full, the enumerations that "make test" samples, such as the crash points
	$(FULL) ./sim
	$(FULL) -run '^Test.*($(LONG_FAILOVERS))' ./internal/tests/failover
	$(FULL) -run '^Test.*($(ENUMERATIONS))' ./internal/tests/incidents ./internal/tests/remedies ./internal/node/cluster ./internal/tests/recovery ./zktest \
		./internal/tools/doctor ./internal/tools/kraft/readiness ./zkserver/zkfiles ./brokers/groups

.PHONY: test-full-core
test-full-core: build ## of these, each single crash point and lost answer of the controller, its round trips, and durability
	$(FULL) ./internal/tests/roundtrips
	$(FULL) -run '^Test.*($(ENUMERATIONS))' -skip '^Test.*($(LONG_FAILOVERS))' ./internal/tests/failover ./internal/tests/durability

.PHONY: lint lint-core
lint: ## vet, staticcheck, formatting, shell scripts, types of the dashboard's scripts, the Python and Java wrappers
	$(RARE_GC) scripts/lint.sh
lint-core: ## the same, but vet for macOS only where it has files of its own
	$(RARE_GC) scripts/lint.sh core

.PHONY: vulncheck
vulncheck: ## known vulnerabilities in the code that the module calls; needs vuln.go.dev
	$(GO) run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...

.PHONY: soak
soak: ## every generator with fresh seeds, and fuzzing, for hours; SEED, ROUNDS and FUZZTIME change it
	scripts/soak.sh

.PHONY: judges
judges: build ## the conformance tests in full
	scripts/judges.sh full

.PHONY: incidents
incidents: build ## incidents on real Kafka, under its controller and under ours; ONLY, SEED, COUNT, PAIRS and AT_ONCE change it
	$(JARS) zk-3.9.5 3.9.1 2.4.1
	REQUIRE_REAL=java,kafka TEST_BINARY="$(CURDIR)/bin/zkcontroller" $(GO) test $(FLAGS) -v -parallel $(or $(AT_ONCE),1) -timeout 4h -run '^Test(BesideKafka|GuardOnKafka)$$/$(ONLY)' \
		./internal/tests/incidents -incidents.all -incidents.seed $(or $(SEED),1) -incidents.count $(or $(COUNT),3) -incidents.pairs $(or $(PAIRS),0)

.PHONY: clients
clients: build ## producers and consumers of five languages, and two clients' own suites, over emulated brokers
	REQUIRE_REAL=bash,kafka,kcat,node,python $(TEST) $(SYSTEM) -run 'TestClientPrograms|TestKcat|TestFranzGo' ./kafka
	scripts/judges.sh full kgo kafkapython

.PHONY: client-bugs
client-bugs: build ## public bugs of six clients: the old release must fail and the fixed one pass; ONLY picks some
	examples/client-bugs/run.sh '$(ONLY)'

.PHONY: transactions
transactions: build ## Kafka's copier, Kafka Streams, mixed clusters and clients' suites; needs a JDK, Maven, npm, g++, RapidJSON
	$(JARS) 3.9.1 streams-3.9.1
	REQUIRE_REAL=java,kafka TEST_TRANSACTIONS=full $(GO) test $(SYSTEM) -v -timeout 30m ./kafka \
		-run 'TestBesideKafka|TestMessageCopier|TestStreamsWordCount|TestMovesBetweenLogDirsChangeHands'
	scripts/judges.sh full kgo sarama librdkafka

.PHONY: kraft
kraft: ## all scenarios of the migration, against a real KRaft controller; needs a JDK and Maven
	$(JARS) 3.9.1 zk-3.9.5
	REQUIRE_REAL=java,kafka TEST_KRAFT=full $(GO) test $(SYSTEM) -v -timeout 45m ./kraft

.PHONY: exactly-once
exactly-once: ## ROUNDS of transactional copying under faults: one process and several, disk and memory
	$(GO) test $(FLAGS) -v -timeout 2h -run '^TestExactlyOnce$$' ./internal/tests/durability -copy.rounds $$(($(ROUNDS) / 2))
	$(GO) test $(SYSTEM) -v -timeout 2h -run '^TestExactlyOnce$$' ./kafka -copy.rounds $$(($(ROUNDS) / 2))

.PHONY: sim
sim: ## SEEDS runs of the simulation
	$(GO) test -count=1 -timeout 60m ./sim -seeds $(SEEDS)

.PHONY: up down
up: build ## Apache ZooKeeper, controllers, three brokers and the dashboard: in Docker if it runs, else with Java
	scripts/up.sh
down: ## end what "make up" started, and delete its data
	scripts/down.sh
