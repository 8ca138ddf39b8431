// Package cmdutil has what the commands share: flags, configuration, opening a cluster, output,
// prompts and exit codes.
//
// A command reaches a cluster in one of three ways:
//
//   - [SourceFlags] if it only reads znodes, from ZooKeeper or a snapshot, as doctor does;
//   - [TargetFlags] with [Target.ForReading] if it can also read through brokers, as "topics list" does;
//   - [MutationFlags] if it changes the cluster. That adds --dry-run, --yes and the prompt.
//
// Values are read by package parse, through [SizeFlag], [RateFlag], [DurationFlag], [DurationVar], [ListenVar]
// for an address to listen on, and [AdminAddress] for an admin port to call. [AdminPortTransport] calls it.
//
// Names are arguments: see [TopicArguments], [ArgumentFor] for a single value such as a plan, and
// [ElectionFlags] with [ReadElection] for topics and partitions.
//
// Data goes to standard output through [PrintData], which honors [FormatFlag]. Logs, notes and prompts
// go to standard error. A command returns an error, whose kind (package errkind) selects the exit code.
package cmdutil
