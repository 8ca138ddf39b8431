// Package docker has the integration tests in containers, which use testcontainers-go and Compose.
// They cover the controller's five watchers and its failures against Apache ZooKeeper, dev in the
// image, docker-compose.yml and "make up". They need Docker, bash and make, and some need Compose
// and git. Run them with "make test-containers", or in this folder:
//
//	go test -run TestWatchers
//	go test -timeout 30m
//
// Plain "go test" skips a test whose daemon, program or image is missing, and prints the reason.
// If REQUIRE_REAL names docker, as under "make test-containers", such a test fails instead. If it
// names only other parts, no container starts. So "make test-real" runs just the tests of "make up"
// without Docker, which need Java. They are here because both kinds of cluster pass the same checks.
//
// The images are zookeeper:3.9 and the Dockerfile's Go image, unless ZOOKEEPER_IMAGE or GO_IMAGE
// names another. Where those cannot be pulled, scripts/images.sh and scripts/go-image.sh make
// stand-ins. Making ZooKeeper's needs a JDK and Maven, so plain "go test" uses it only if it exists.
package docker
