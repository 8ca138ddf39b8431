// Package config merges flags, environment variables, a file and defaults into one typed struct.
//
// This package is the program's own plumbing, and may change: to give a test's brokers
// settings, use Set in package zktest.
//
// Flags override ZKC_* variables, which override the file (YAML, JSON or Kafka's
// server.properties), which overrides the defaults. Every value records its origin, and no
// error contains a secret. Names, defaults and minimums come from internal/rules/configkeys, which also
// explains how to add a key. The commands call Load and pass each package only its own
// options.
//
// Viper decides which source wins. It splits keys at dots and converts them to lower case, so it
// uses another delimiter here, and never sees unknown keys or those of single listeners. It gets the
// file already parsed, because its decoders turn 3.0 into 3, convert keys to lower case, and can
// print a password in an error.
package config
