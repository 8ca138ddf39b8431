// Package propfile reads and writes Java properties files, also with the byte order marks and line
// endings that editors add. It knows one such file, the meta.properties of a log directory.
//
// Resolve replaces references such as ${env:NAME}, ${file:PATH:KEY} and ${directory:DIR:FILE}, as Kafka's
// config.providers do (docs/configuration.md#security-keys). Kafka keeps a reference that it cannot resolve
// as text. Here that is an error, because the text would be an easily guessed password.
package propfile
