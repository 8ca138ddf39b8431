// Package servecmd has the commands that run servers or control emulated ones: run, broker, zookeeper
// and dev. It also has config, which shows how they read their keys.
package servecmd
