// Package controllerparts groups what controller and reassign share: the fenced ZooKeeper client, the outbox,
// pending writes, timers, settings and reports. They never call the controller. A large part that only the
// controller uses belongs below controller/internal.
package controllerparts
