package actions

import (
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// zooKeeperFlags lead a tool to the cluster's ZooKeeper. They are nil if that has no port.
func (v *session) zooKeeperFlags() []string {
	flags := v.ConnectFlags()
	if flags.ZooKeeper == "" {
		return nil
	}
	return append([]string{"--zookeeper", flags.ZooKeeper}, optional("--zk-tls-config-file", flags.ZooKeeperTLSFile)...)
}

// viaZooKeeper returns the command line of a tool that writes znodes, or none if no tool can.
func (v *session) viaZooKeeper(tool string, args ...string) []string {
	return command(tool, v.zooKeeperFlags(), args)
}

func (v *session) viaBrokers(tool string, args ...string) []string {
	return command(tool, append([]string{"--bootstrap-server", strings.Join(v.Bootstrap(), ",")}, v.login()...), args)
}

func (v *session) viaAdmin(tool string, args ...string) []string {
	if v.Admin() == "" {
		return nil
	}
	return command(tool, append([]string{"--admin", v.Admin()}, v.login()...), args)
}

func (v *session) login() []string { return optional("--command-config", v.ConnectFlags().ClientFile) }

// command puts what the line does first, and where it connects after that.
func command(tool string, connect, args []string) []string {
	if connect == nil {
		return nil
	}
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	return []string{report.Command(slices.Concat(strings.Fields(tool), args[:end], connect, args[end:])...)}
}

// named returns a name and its flags. A topic's name may begin with a dash, and would then be read as a flag.
func named(name string, flags ...string) []string {
	if strings.HasPrefix(name, "-") {
		return append(flags, "--", name)
	}
	return append([]string{name}, flags...)
}

func optional(flag, value string) []string {
	if value == "" {
		return nil
	}
	return []string{flag, value}
}

// perfTest returns the line of Kafka's own load generator. That needs an end: it gets an hour.
func (v *session) perfTest(l Load) []string {
	args := slices.Concat([]string{"--topic", l.Topic, "--throughput", strconv.Itoa(l.Rate), "--record-size", strconv.Itoa(l.Size),
		"--num-records", strconv.Itoa(3600 * l.Rate)}, optional("--producer.config", v.ConnectFlags().ClientFile),
		[]string{"--producer-props", "bootstrap.servers=" + strings.Join(v.Bootstrap(), ","), "acks=" + l.Acks})
	return []string{"kafka-producer-perf-test.sh" + strings.TrimPrefix(report.Command(args...), report.Command())}
}
