package recovery

import (
	"errors"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// operator says that no scan is missing, and takes the first choice that has flags until Build succeeds.
type operator struct {
	*history
	scans  []string
	backup string // or ""

	questions       []recovery.Obstacle
	ignore, answers []string
	givenUp         []string // the values of --ignore for what it has left out without a recommendation
}

func (o *operator) build() (*recovery.Disks, *recovery.Result) {
	for range 8 {
		options := recovery.Options{Brokers: brokerIDs[:len(o.scans)]}
		disks, err := recovery.Open(o.scans, o.ignore)
		o.must(err)
		disks.Answer(o.answers)
		if o.backup != "" {
			options.Backup, err = recovery.OpenBackup(o.t.Context(), o.backup, disks)
			o.must(err)
		}
		result, err := recovery.Build(disks, options)
		if err != nil && strings.Contains(err.Error(), "leaves no broker") { // the operator must move a folder by hand
			return nil, nil
		}
		if err != nil && o.dropStaleAnswers(err) {
			continue
		}
		var obstacles recovery.Undecided
		if !errors.As(err, &obstacles) {
			o.must(err)
			o.tell("rebuilt: %+v", result.Partitions)
			return disks, result
		}
		for _, obstacle := range obstacles {
			o.answer(obstacle)
		}
	}
	o.t.Fatal("the choices lead nowhere")
	return nil, nil
}

// dropStaleAnswers follows the advice for answers whose questions have changed with another answer.
func (o *operator) dropStaleAnswers(err error) bool {
	before := len(o.answers)
	o.answers = slices.DeleteFunc(o.answers, func(answer string) bool { return strings.Contains(err.Error(), answer+" fits no question") })
	return len(o.answers) < before
}

func (o *operator) answer(question recovery.Obstacle) {
	c := question.Choices[slices.IndexFunc(question.Choices, func(c recovery.Choice) bool { return len(c.Flags) > 0 })]
	o.tell("%s %s: %v %v, which %v (recommended: %t)", question.Cause, question.Evidence, c.Flags, c.Ignore, c.Price, c.Recommended)
	if o.questions = append(o.questions, question); c.Flags[0] == "--ignore" {
		o.ignore = append(o.ignore, c.Flags[1])
	} else {
		o.answers = append(o.answers, c.Flags[1])
	}
	if !c.Recommended {
		o.givenUp = append(o.givenUp, c.Ignore...)
	}
}

func (o *operator) causes() []string {
	return slicesx.Map(o.questions, func(q recovery.Obstacle) string {
		if strings.Contains(q.Cause, "do not agree") && len(q.Evidence) > 0 {
			return q.Evidence[0]
		}
		return q.Cause
	})
}

// wasAskedAbout reports whether a question has shown a partition, or the topic if that can be deleted.
func (o *operator) wasAskedAbout(tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(o.questions, func(q recovery.Obstacle) bool {
		return slices.ContainsFunc(q.Candidates, func(c recovery.Candidate) bool {
			return c.Topic == tp.Topic && (c.Partition == tp.Partition || tp.Topic == recreatedTopic)
		})
	})
}
