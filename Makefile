# Everything that people and CI run. The work is done by scripts/.
.DEFAULT_GOAL := help
SHELL := bash
GO ?= go
FUZZTIME ?= 10s
SEEDS ?= 200
ROUNDS ?= 200
export GO FUZZTIME SEEDS

.PHONY: help
help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-13s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

.PHONY: build
build: ## the static binary, bin/zkcontroller
	CGO_ENABLED=0 $(GO) build -trimpath -o bin/zkcontroller ./cmd/zkcontroller

.PHONY: image-binary
image-binary: ## the same for the container image: Linux, whatever this system is
	CGO_ENABLED=0 GOOS=linux $(GO) build -trimpath -o bin/linux/zkcontroller ./cmd/zkcontroller

.PHONY: package
package: ## archives, Debian packages and checksums in dist/; TARGETS=linux/amd64 builds one platform
	scripts/package.sh

.PHONY: quick
quick: ## decisions, scenarios, cases and simulation: under a minute once compiled
	$(GO) test -short . ./kafka ./zkpaths ./control ./statemachine ./reassign ./deletion ./isrnotify ./listeners \
		./controller ./config ./brokers ./sim ./internal/spec ./internal/tests/badinput \
		./internal/decide ./internal/topicplan ./internal/keys ./internal/doctor ./internal/rehearsal

.PHONY: test
test: ## everything CI runs: real servers, race, fuzz, lint, the judges in short form
	scripts/test.sh

.PHONY: judges
judges: build ## the judges in full
	scripts/judges.sh full

.PHONY: clients
clients: build ## producers and consumers of five languages, and two clients' own suites, over emulated brokers
	$(GO) test -count=1 -v ./internal/tests/system/kafka -run 'TestClientPrograms|TestKcat|TestFranzGo'
	scripts/judges.sh full kgo kafkapython

.PHONY: transactions
transactions: build ## Kafka's copier, Kafka Streams, mixed clusters and clients' suites; needs a JDK, Maven, npm, g++, RapidJSON
	scripts/jars.sh "$${ZKC_JARS:-.cache/jars}" 3.9.1 streams-3.9.1
	REQUIRE_REAL=java,kafka TEST_TRANSACTIONS=full $(GO) test -count=1 -v -timeout 30m ./internal/tests/system/kafka \
		-run 'TestBesideKafka|TestMessageCopier|TestStreamsWordCount|TestMovesBetweenLogDirsChangeHands'
	scripts/judges.sh full kgo sarama librdkafka

.PHONY: kraft
kraft: ## all scenarios of the migration, against a real KRaft controller; needs a JDK and Maven
	scripts/jars.sh "$${ZKC_JARS:-.cache/jars}" 3.9.1
	REQUIRE_REAL=java,kafka TEST_KRAFT=full $(GO) test -count=1 -v -timeout 45m ./internal/tests/system/kraft

.PHONY: exactly-once
exactly-once: ## ROUNDS of transactional copying under faults: one process and several, disk and memory
	$(GO) test -count=1 -v -timeout 2h -run '^TestExactlyOnce$$' ./internal/tests/durability ./internal/tests/system/kafka -copy.rounds $$(($(ROUNDS) / 2))

.PHONY: browser
browser: ## the dashboard in Chromium; screenshots go to .cache/test/screenshots
	cd internal/tests/system/browser && REQUIRE_REAL=browser $(GO) test -count=1 -v -parallel 4 ./...

.PHONY: lint
lint: ## vet, staticcheck, formatting, shell scripts, types of the dashboard's scripts
	scripts/lint.sh

.PHONY: sim
sim: ## SEEDS runs of the simulation
	$(GO) test -count=1 ./sim -seeds $(SEEDS)

.PHONY: up down
up: build ## ZooKeeper, controller and three brokers; as root on Debian it installs and starts Docker
	scripts/up.sh
down: ## stop what "make up" started, except Docker's daemon
	scripts/down.sh
