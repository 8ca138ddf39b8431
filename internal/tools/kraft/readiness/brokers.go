package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var (
	oldestVersion     = kafka.ProtocolVersion{Major: 3, Minor: 6, IV: 1} // has metadata transactions
	oldestJBODVersion = kafka.ProtocolVersion{Major: 3, Minor: 7, IV: 2}
)

// version returns inter.broker.protocol.version, or the default of Kafka 3.9.
func (f *File) version() (kafka.ProtocolVersion, bool) {
	if !f.has(keyVersion) {
		return kafka.V3_9IV0, true
	}
	v, err := kafka.ParseProtocolVersion(f.get(keyVersion))
	return v, err == nil
}

// isTooOld reports whether the file names a version from which Kafka 3.9 does not migrate.
func (f *File) isTooOld() bool {
	v, ok := f.version()
	return ok && v.Less(oldestVersion)
}

// quorumVersion returns the quorum's metadata.version. Without --release-version,
// kafka-storage.sh takes it from the controller's file.
func (l *look) quorumVersion() kafka.ProtocolVersion {
	for _, f := range l.Files {
		if v, ok := f.version(); ok && f.has(keyVersion) && f.Role() == Controller {
			return cmp.Or(l.MetadataVersion, v)
		}
	}
	return cmp.Or(l.MetadataVersion, kafka.V3_9IV0)
}

func findVersionMismatch(l *look) {
	quorum, brokers := l.quorumVersion(), l.files(Broker, keyVersion)
	if quorum.Less(oldestVersion) {
		remedy := "format the controllers with --release-version 3.9"
		if slices.ContainsFunc(brokers, (*File).isTooOld) {
			remedy = "upgrade the brokers first, and then " + remedy
		}
		l.add("metadata.version", "%v is too old; a quorum of Kafka 3.9 migrates from 3.6 on, and otherwise ends at its start", quorum).advise("", remedy)
		quorum = kafka.V3_9IV0
	}
	set := fmt.Sprintf("set %s=%v on every broker and restart them one by one", keyVersion, quorum)
	l.addFaults(brokers, func(f *File) (string, string) {
		if !f.has(keyVersion) {
			l.omit("a broker's file does not set %s; it is 3.9, as assumed here, only if the broker runs Kafka 3.9", keyVersion)
		}
		v, ok := f.version()
		differs := fmt.Sprintf("%s is %v, but the quorum's metadata.version is %v; the broker's registration is refused", keyVersion, v, quorum)
		format := fmt.Sprintf("use %v on every broker, format the controllers with --release-version %[1]v, and add --metadata-version %[1]v here", v)
		switch {
		case !ok:
			return fmt.Sprintf("%s=%s is not a version of Kafka up to 3.9; %s", keyVersion, shown(f.get(keyVersion)), failsToStart), set
		case f.isTooOld(): // an older release would not start with the new value
			return fmt.Sprintf("%s is %v; Kafka 3.9 migrates from 3.6 on", keyVersion, v),
				"upgrade every broker to Kafka 3.9 first, as docs/kraft.md says; then " + set
		case v.Less(quorum):
			return differs, set + "; or " + format
		case v != quorum: // a broker's version must not be lowered
			return differs, format
		}
		return "", ""
	})
}

func findGeneratedID(l *look) {
	const generation, reserved = "broker.id.generation.enable", "reserved.broker.max.id"
	l.addFaults(l.files(Broker, keyBrokerID, keyNodeID, generation, reserved), func(f *File) (string, string) {
		limit, _ := parseID(cmp.Or(f.get(reserved), "1000"))
		switch id, ok := f.ID(); {
		case !ok, f.asked && !f.has(keyBrokerID):
			return "broker.id is not set to an id; in migration mode " + failsToStart,
				"copy broker.id from meta.properties in the broker's log directory, and set " + generation + "=false"
		case id > limit && !strings.EqualFold(f.get(generation), "false"):
			return "broker.id is above " + reserved + ", among the generated ids; " + failsToStart, "set " + generation + "=false"
		}
		return "", ""
	})
}

func findSeveralLogDirs(l *look) {
	var old, others []string
	for _, f := range l.files(Broker, keyLogDirs, keyLogDir, keyVersion) {
		switch v, ok := f.version(); {
		case len(f.logDirs()) < 2:
		case ok && v.Less(oldestJBODVersion):
			old = append(old, f.Path)
		default:
			others = append(others, f.Path)
		}
	}
	l.addAll(old, "several log directories need %s %v or later; in migration mode %s", keyVersion, oldestJBODVersion, failsToStart).
		severity(report.Error).advise("", "set "+keyVersion+"=3.9 on every broker and restart them one by one")
	l.addAll(others, "the broker has several log directories; in migration mode it stops as soon as one of them fails").
		advise("", "replace doubtful disks first, and keep the time in migration mode short")
}

func findPolicy(l *look) {
	controllers := l.files(Controller)
	for _, key := range []string{keyAlterPolicy, keyCreatePolicy} {
		brokers := where(l.brokerFiles(), func(f *File) bool { return f.get(key) != "" })
		moved := len(brokers) > 0 && len(controllers) > 0 && !slices.ContainsFunc(controllers, func(c *File) bool { return c.get(key) != brokers[0].get(key) })
		if moved && key == keyCreatePolicy {
			continue
		}
		d := l.addAll(paths(brokers), "%s is set; after the copy, only the policy of the controllers applies", key)
		if !moved {
			d.advise("", "set the key on every controller, and put the class on its class path")
		}
		if key == keyAlterPolicy {
			d.advise("the policy looks at values", "test it with KRaft, which passes the resulting value for APPEND and SUBTRACT (KAFKA-19026)")
		}
	}
}

func findFileEncoding(l *look) {
	l.addFaults(l.allFiles(), func(f *File) (string, string) {
		return f.misread, "unless only this copy is affected, save the server's file as ASCII or ISO 8859-1"
	})
}
