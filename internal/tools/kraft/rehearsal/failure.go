package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Findings for a failure that no finding of the check explains.
const (
	kraftStuck = "kraft-stuck"
	kraftDied  = "kraft-died"
	differs    = "differs"
)

// Remedies that several findings share.
const (
	lookAtLog = "rehearse with --keep DIR and read DIR/controller.log"
	logIn     = "log in with a JAAS file, --zk-tls-config-file or zkc.zk.digest, or use --snapshot with a copy of ZooKeeper's data directory"
)

// notReady ends a trial for reasons that are already among its findings.
type notReady string

func (e notReady) Error() string { return string(e) }

// setback is the reason why a step failed.
type setback struct {
	name   string   // of the finding
	about  []string // nil means /migration
	brief  string   // for the step's line
	says   string
	remedy string
	entry  kraftprocess.Entry
	clues  []string // more text for symptoms to match

	unfinished bool        // the machine is at fault, so nothing is known about the cluster
	exit       report.Exit // "" means report.Findings
}

func (s *setback) Error() string { return s.says }

func stuck(state kraftprocess.State, how string, e kraftprocess.Entry) *setback {
	return &setback{name: kraftStuck, brief: fmt.Sprint("stuck in ", state), entry: e, remedy: lookAtLog,
		says: fmt.Sprintf("the KRaft controller is stuck in %s: %s", state, how)}
}

// symptoms has, for findings of the check, how their harm shows in a trial.
var symptoms = map[string]string{
	"migration-left-over":        `topic was .* is missing|skipped the copy`,
	"migration-null":             `stuck in UNINITIALIZED`,
	"topic-without-id":           `stuck in WAIT_FOR_BROKERS.*None\.get`,
	"topic-unreadable":           `stuck in WAIT_FOR_BROKERS.*(IllegalArgument|Json\w+)Exception`,
	"replica-on-missing-broker":  `found in metadata|wait for a broker`,
	"invalid-broker-id":          `stuck in WAIT_FOR_BROKERS.*not-a-number`,
	"controller-epoch-missing":   `stuck in BECOME_CONTROLLER.*Exception`,
	"kraft-controller-left-over": `stuck in BECOME_CONTROLLER`,
	"duplicate-topic-id":         `stuck in SYNC_KRAFT_TO_ZK.*Will retry\.$|topic was .* is missing`,
	"quota-unknown-key":          `stuck in SYNC_KRAFT_TO_ZK.*Will retry\.$`, // Kafka logs no reason
	"empty-replicas":             `died in ZK_MIGRATION.*IndexOutOfBoundsException: 0`,
	"quota-malformed":            `quota configuration value|Configuration \w+ must be`,
	"scram-malformed":            `Credentials not valid|base64`,
	"acl-malformed":              `principalType|^ACLs of|^/kafka-acl`,
	"config-of-no-broker":        `died in ZK_MIGRATION.*not-a-number`,
	"password-encoded":           `Password could not be decoded|\(encoded`,
	"producer-ids-malformed":     `block_start|block_end|(?i:producer.?id)`,
	"value-too-long":             `field is too long`,
	"config-malformed":           `died in ZK_MIGRATION.*Expected .String. value|^/config/.*unreadable`,
	"no-auth":                    `NoAuth`,
	"state-made-up":              `isr was missing`,
	"znode-near-limit":           `did not .* (in ZooKeeper|/migration)`,
	"listener-name":              `INVALID_REGISTRATION`,
}

// explainedBy reports whether the setback is the harm that f predicts.
func (s *setback) explainedBy(f report.Finding) bool {
	if s.unfinished || symptoms[f.Name] == "" {
		return false
	}
	symptom := regexp.MustCompile(symptoms[f.Name])
	return symptom.MatchString(s.says+" "+s.entry.String()) || slices.ContainsFunc(s.clues, symptom.MatchString)
}

// fail records why a step failed and returns the text of its line.
func (t *Trial) fail(ctx context.Context, step string, err error) string {
	r := t.report
	if _, ok := errors.AsType[notReady](err); ok {
		return err.Error()
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		r.Exit, r.Complete = report.Interrupted, false
		return "interrupted"
	}
	var status kraftprocess.Status
	if t.kraft != nil {
		status = t.kraft.Status()
	}
	s := t.classify(err, status)
	if strings.Contains(s.entry.String(), "NoAuth") && len(r.objects("no-auth")) == 0 {
		// The copy refuses what we could not read, but the real controllers may have a login.
		s = &setback{name: "rehearsal-failed", brief: "the copy is incomplete", entry: s.entry, unfinished: true, exit: report.Incomplete,
			says: "the KRaft controller needs znodes that ZooKeeper did not show", remedy: logIn}
	}
	r.Exit, r.Complete = cmp.Or(s.exit, report.Findings), r.Complete && !s.unfinished
	r.Failure = &Failure{Step: step, Kind: s.name, Finding: s.name, State: status.State, Says: s.says,
		Line: s.entry.Message, Exception: s.entry.Exception, Cause: s.entry.Cause, brief: s.brief, unfinished: s.unfinished}
	if i := slices.IndexFunc(r.Findings, s.explainedBy); i >= 0 {
		r.Failure.Finding, r.Findings[i].Severity = r.Findings[i].Name, report.Error
		return s.brief + ", because of " + r.Failure.Finding
	}
	if s.unfinished {
		s.about = []string{"step " + step} // no znode is at fault
	} else if s.about == nil {
		s.about = []string{zkpaths.Migration}
	}
	if r.Log != "" {
		s.remedy = strings.Replace(s.remedy, lookAtLog, "read "+r.Log, 1)
	}
	r.add(s.name, report.Error, s.says, s.remedy, s.about...)
	return s.brief
}

// classify turns the error of a step into a setback.
func (t *Trial) classify(err error, status kraftprocess.Status) *setback {
	if s, ok := errors.AsType[*setback](err); ok {
		return s
	}
	s := &setback{name: "rehearsal-failed", brief: "failed", says: err.Error(), remedy: lookAtLog, unfinished: true}
	exit, died := errors.AsType[*kraftprocess.ExitError](err)
	if died {
		s.name, s.brief, s.entry = kraftDied, "the KRaft controller died", exit.Entry
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		s.name, s.brief, s.exit, s.remedy = "timed-out", "timed out", report.Unreachable, "give a longer --timeout"
		s.says = "the time was up; the KRaft controller's state: " + string(cmp.Or(status.State, "not running"))
		s.entry, _ = status.LastError()
	case errors.Is(err, kraftprocess.ErrOutOfHeap):
		s.remedy = fmt.Sprintf("give --heap %dm or more", max(2*t.report.Heap, defaultHeap(t.cluster))>>20)
	case errors.Is(err, kraftprocess.ErrKilled):
		s.remedy = "rehearse again, on a machine with enough free memory"
	case errors.Is(err, kraftprocess.ErrResources):
		s.remedy = "free some memory, or raise the limits that ulimit -a shows"
	case errors.Is(err, kraftprocess.ErrNoSpace), errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		s.brief, s.exit, s.remedy = "no room on disk", report.Usage, "select another disk with TMPDIR or --keep"
	case errors.Is(err, kraftprocess.ErrPortInUse):
		s.exit, s.remedy = report.Usage, "give another --port"
	case errors.Is(err, kraftprocess.ErrKafka):
		s.exit, s.remedy = report.Usage, "give another --kafka"
	case died && status.State != "":
		s.unfinished, s.brief = false, fmt.Sprint(s.brief, " in ", status.State)
		if s.says = s.brief; heldByKRaft(t.zk.data(zkpaths.Controller)) {
			s.says += "; /controller stays claimed, so the cluster would have no controller at all"
		}
	}
	return s
}
