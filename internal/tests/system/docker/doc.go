// Package docker tests the controller's watchers and its failures against Apache ZooKeeper in
// containers, dev in the image, docker-compose.yml, and "make up" with Docker and without. Run it
// with "make test-containers".
package docker
