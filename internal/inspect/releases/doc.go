// Package releases compares the brokers with each other, for doctor and rehearse: their releases, their
// protocol versions, and the settings that take effect when another broker becomes leader or controller.
// What a broker has not answered counts as no difference.
package releases
