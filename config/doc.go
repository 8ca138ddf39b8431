// Package config merges flags, environment variables, a file and defaults into one typed struct.
//
// Flags override ZKC_* variables, which override the file (YAML, JSON or Kafka's
// server.properties), which overrides the defaults. Every value records its origin, and no
// error contains a secret. Names, defaults and minimums come from internal/rules/configkeys, which also
// explains how to add a key. The commands call Load and pass each package only its own
// options.
//
// Viper splits keys at dots and converts them to lower case. It therefore uses another
// delimiter here, and never sees a file's unknown keys.
package config
