package readiness

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// advise adds one course of action, whose commands are run in order.
func (d draft) advise(condition, do string, commands ...string) draft {
	d.Remedy = append(d.Remedy, report.Remedy{If: condition, Do: do})
	for i, command := range slices.DeleteFunc(commands, func(c string) bool { return c == "" }) {
		if i > 0 {
			d.Remedy = append(d.Remedy, report.Remedy{})
		}
		d.Remedy[len(d.Remedy)-1].Run = command
	}
	return d
}

// repair is like advise for commands that go to ZooKeeper. It leaves them out if the
// tree is no basis for them.
func (d draft) repair(condition, do string, commands ...string) draft {
	switch l := d.l; {
	case l.Source.Kind == "snapshot": // it may be old, and the environment may name another cluster
		return d.advise(condition, do+" (for the commands, check the live cluster)")
	case l.c.Controller.Status == zkmeta.Unusable, slices.Contains(l.unreadable, zkpaths.Migration),
		l.kraftInCharge() && l.garbled(zkpaths.Migration) && d.About != zkpaths.Migration && d.About != zkpaths.Controller:
		return d.advise(condition, do+" (no commands, because it is unknown whether a migration is running)")
	case slices.Contains(l.unreadable, d.About):
		return d.advise(condition, do+" (no commands, because the node could not be read)")
	case d.About == zkpaths.ControllerEpoch && l.hiddenTopic() != "": // a state may have a higher epoch
		return d.advise(condition, do+" (no commands, because "+l.hiddenTopic()+" is unusable)")
	case l.copied() && d.About != zkpaths.Controller:
		return d.advise(condition, do+" (no commands, because a KRaft controller has already copied the znodes)")
	case l.rule.name == "topic-without-id" || l.newElection() == "" || !slices.Contains(commands, l.newElection()):
	case l.idsLost():
		do += "; BEFORE the election, repair every topic-without-id, or Kafka makes up a new id"
	case slices.ContainsFunc(l.c.Topics, func(t zkmeta.Topic) bool { return t.Status == zkmeta.Unusable }):
		do += "; BEFORE the election, make every topic's znode usable and check again, since a topic id may be missing"
	}
	if election := d.l.newElection(); election != "" && slices.Contains(commands, election) {
		do += doctor.ElectionCaution(d.l.c)
		if d.l.underRun {
			do += `; since the controller is "run", end with a takeover by another instance (run --take-over), ` +
				"and do not delete /controller: a broker could be elected, which has no guard against lost disks"
			commands = slices.DeleteFunc(commands, func(c string) bool { return c == election })
		}
	}
	return d.advise(condition, do, commands...)
}

// payloadFindings are doctor's names for a znode that cannot be decoded.
var payloadFindings = []string{"invalid-json", "wrong-type", "missing-field", "unsupported-version", "topic-without-data"}

// replaces keeps doctor's findings about an object out of the report, and returns their remedies.
func (l *look) replaces(about string, names ...string) (remedies []report.Remedy) {
	for _, f := range l.healthAbout[about] {
		if slices.Contains(names, f.Name) {
			l.explained[symptom{f.Name, about}] = true
			remedies = append(remedies, doctorsRemedies(f)...)
		}
	}
	return remedies
}

// adopt takes the place of doctor's findings about an object, with their remedies.
func (d draft) adopt(about string, names ...string) draft {
	if d.Remedy = append(d.Remedy, d.l.replaces(about, names...)...); d.Remedy == nil { // the damage is newer than doctor's look
		d.repair("", "ask doctor for the repair", d.l.command("doctor"))
	}
	return d
}

func doctorsRemedies(f report.Finding) []report.Remedy {
	remedies := slices.Clone(f.Remedy)
	for i := range remedies {
		remedies[i].Do = strings.ReplaceAll(remedies[i].Do, "--baseline", `"doctor --baseline"`)
	}
	return remedies
}

// command returns a command line that reaches the cluster as this check did.
func (l *look) command(args ...string) string {
	return report.Command(slices.Concat(args, l.Connect)...)
}

// write returns a zk command that also works after a KRaft controller has died in the copy.
func (l *look) write(args ...string) string {
	if l.kraftInCharge() {
		args = append(args, "--force")
	}
	return l.command(append([]string{"zk"}, args...)...)
}

func (l *look) set(path string, stat zkpaths.Stat, data string) string {
	return l.write("set", path, data, "--if-version", fmt.Sprint(stat.Version))
}

func (l *look) delete(path string, stat zkpaths.Stat) string {
	if stat.NumChildren > 0 {
		return l.write("delete", path, "-R")
	}
	return l.write("delete", path, "--if-version", fmt.Sprint(stat.Version))
}

func (l *look) print(path string) string { return l.command("zk", "get", "--raw", path) }

// newElection returns "" if there is no ZooKeeper-mode controller to replace.
func (l *look) newElection() string {
	if l.c.Controller.Status == zkmeta.Missing || l.kraftInCharge() {
		return ""
	}
	return l.write("delete", zkpaths.Controller)
}

// shell returns the command line of another program.
func shell(words ...string) string {
	return strings.TrimPrefix(report.Command(words...), report.Command()+" ")
}

func (d draft) repairByHand(path string) draft {
	return d.repair("", `print the payload, correct it, and write it back with "zk set"`+doctor.NotAppliedCaution(path), d.l.print(path))
}

var plainKey = regexp.MustCompile(`^[\w .-]{1,200}$`)

// removeKeys adds the commands that take keys out of a configuration. They pass the
// payload through sed, so that its other values appear nowhere. kafka-configs.sh
// refuses to touch most of such configurations.
func (d draft) removeKeys(do string, c config, keys []string) draft {
	sed, data, want := []string{"sed", "-E"}, c.Data, maps.Clone(c.values)
	for _, key := range keys {
		if !plainKey.MatchString(key) {
			return d.repairByHand(c.Path)
		}
		entry := `"` + regexp.QuoteMeta(key) + `": *"[^"]*"`
		pattern := entry + ",|,? *" + entry
		sed, data = append(sed, "-e", "s/"+pattern+"//g"), regexp.MustCompilePOSIX(pattern).ReplaceAll(data, nil)
		delete(want, key)
	}
	if got, err := zkpaths.DecodeConfig(c.Path, data); err != nil || !maps.Equal(got, want) {
		return d.repairByHand(c.Path)
	}
	change := zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: strings.TrimPrefix(c.Path, zkpaths.Config+"/")})
	return d.repair("", do, d.l.print(c.Path)+" | "+shell(sed...)+" | "+d.l.set(c.Path, c.Stat, "-"),
		d.l.write("create", "--sequential", zkpaths.ConfigChangePrefix, string(change)))
}
