// Package docker runs the zkcontroller binary against ZooKeeper in containers, runs dev in the
// image, and starts docker-compose.yml. Run it with "make test-containers".
package docker
