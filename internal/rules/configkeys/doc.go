// Package configkeys is the table of configuration keys: their types, their defaults, and which
// parts of the program act on them. Package config takes defaults and bounds from it,
// brokerport answers DescribeConfigs from it, and the commands use it to warn about or
// refuse keys without effect.
//
// # Adding a key
//
//  1. Add a row to table.go, or find it there if it is one of Kafka's keys. Name the parts
//     that act on it; until then users are warned that it has no effect.
//  2. Read the value. A key that a broker's port or logs use needs the trait Listed and is read
//     from brokerport.Settings. Any other key gets a field in config.Config and a row in
//     internal/config/table.go, and its command passes the field on. Follow replica.lag.time.max.ms for a
//     key that becomes one of brokers.Options; DescribeConfigs gets those from settingsInForce.
//     For dev and zktest, Keys.Configure in internal/node/fixture passes such keys on.
//  3. Run "go test ./internal/rules/configkeys -rewrite" to update docs/configuration.md.
//     Describe a key with the trait Own there by hand.
//
// TestKeysThatBrokersReadHaveParts, or TestTableSaysWhoActsOnAKey in internal/cli/servecmd, fails
// if steps 1 and 2 disagree. The latter compares options, so add a key that only the port
// reads to its list notInOptions.
package configkeys
