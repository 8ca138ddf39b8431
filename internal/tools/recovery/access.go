package recovery

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// OpenACLs reads the saved output of kafka-acls.sh --list.
func OpenACLs(name string) (authorizer.Listing, error) {
	data, err := userfile.Read(name, userfile.List)
	if err != nil {
		return nil, errkind.Usage.Errorf("--acls: %w; name the saved output of kafka-acls.sh --list", err)
	}
	listing, err := authorizer.ParseListing(data)
	if err != nil {
		return nil, errkind.Usage.Errorf("--acls %s: %w", name, err)
	}
	return listing, nil
}

// aclObstacles asks about the names in which Java may have replaced letters.
func (b *builder) aclObstacles() []Obstacle {
	if b.ACLs == nil || b.KeepQuestionMarks {
		return nil
	}
	_, letters := b.ACLs.Resolve(b.Backup.kafkaACLs())
	if len(letters.Doubtful) == 0 {
		return nil
	}
	return []Obstacle{{Cause: fmt.Sprintf("--acls has a question mark in %s. Java prints one for each letter that the locale lacks, "+
		"and no backup shows the original. With a wrong name, a DENY rule denies nobody, and an ALLOW rule locks its user out",
		namesWithQuestionMark(letters.Doubtful)), Choices: []Choice{
		{When: "if they stand for other letters, write those into the file, as UTF-8"},
		{When: "if the names really have question marks", Flags: []string{"--keep-question-marks"}}}}}
}

// namesWithQuestionMark names every such principal and resource, since the operator must check each.
func namesWithQuestionMark(all []acls.Binding) string {
	var names []string
	for _, b := range all {
		if strings.Contains(b.Principal, "?") {
			names = append(names, fmt.Sprintf("the principal %q", b.Principal))
		}
		if strings.Contains(b.Name, "?") {
			names = append(names, "the resource "+resourceName(b.Pattern))
		}
	}
	return humanize.Series(slicesx.SortedSet(names))
}

func resourceName(p acls.Pattern) string {
	return fmt.Sprintf("%v:%v:%s", p.Type, p.PatternType(), p.Name)
}

// accountAccess decides who may use the rebuilt cluster and its znodes.
func (b *builder) accountAccess() {
	b.putACLs()
	b.protectZnodes()
}

// putACLs adds the listed ACLs, unless those of the backup were copied, and says who may use each topic.
func (b *builder) putACLs() {
	a, old := &b.result.Account, b.Backup.kafkaACLs()
	set := old
	if b.ACLs != nil {
		var letters authorizer.Letters
		set, letters = b.ACLs.Resolve(old)
		for path, data := range authorizer.Znodes(set) {
			b.put(path, data)
		}
		say(&a.Known, true, "from --acls, the ACLs of %s", humanize.Counted(len(set.Patterns()), "resource"))
		restored := slicesx.Map(letters.Restored, func(r acls.Binding) string { return fmt.Sprintf("%q on %s", r.Principal, resourceName(r.Pattern)) })
		say(&a.Guessed, len(restored) > 0, "that question marks in --acls stand for the letters of the backup's rules for %s", humanize.Series(slicesx.SortedSet(restored)))
		say(&a.Warnings, len(letters.Doubtful) > 0, "By --keep-question-marks, the ACLs have a question mark in %s. If one stands for another letter, ITS RULES MATCH NOBODY, DENY RULES TOO.",
			namesWithQuestionMark(letters.Doubtful))
		dropped := missingRules(old, set)
		say(&a.Lost, len(dropped) > 0, "the backup's ACLs that --acls does not have, as after their removal: %s", humanize.Series(dropped))
	}
	if len(set.Patterns()) == 0 {
		say(&a.Warnings, true, "THE REBUILT CLUSTER HAS NO ACLS. If it had any, brokers with allow.everyone.if.no.acl.found=true let EVERY CLIENT READ AND WRITE EVERYTHING, "+
			"and other brokers refuse all but super.users. Build again with --acls, or keep clients away until you have added the ACLs again.")
		return
	}
	var uncovered, newer []string
	for _, t := range b.topics {
		if !set.Covers(kmsg.ACLResourceTypeTopic, t.name) {
			uncovered = append(uncovered, t.name)
		}
		if b.Backup.topic(t) == nil {
			newer = append(newer, t.name)
		}
	}
	// Series names them all, where List would stop after a few.
	say(&a.Warnings, len(uncovered) > 0, "NO ACL COVERS %s: %s. Brokers with allow.everyone.if.no.acl.found=true let EVERY CLIENT read and write there, "+
		"and other brokers refuse all but super.users.", humanize.Counted(len(uncovered), "topic"), humanize.Series(uncovered))
	if b.ACLs == nil {
		say(&a.Warnings, true, "The ACLs are as old as the backup. Those added since are gone, DENY RULES TOO, and those removed since are back. "+
			"Build again with --acls, or correct them before clients connect.")
		say(&a.Warnings, len(newer) > 0, "The backup is older than %s, and lacks any ACL that was made for it: %s.", humanize.Counted(len(newer), "topic"), humanize.Series(newer))
	}
}

// kafkaACLs returns the ACLs that brokers enforce, as opposed to those of znodes.
func (b *Backup) kafkaACLs() *acls.Set {
	if b != nil {
		if set, err := authorizer.Stored(context.Background(), b.tree); err == nil { // carryBackup reports unreadable znodes
			return set
		}
	}
	return new(acls.Set)
}

// missingRules counts, for each resource, the rules of old that now lacks.
func missingRules(old, now *acls.Set) (resources []string) {
	for _, p := range old.Patterns() {
		gone := slices.DeleteFunc(slices.Clone(old.Entries(p)), func(e acls.Entry) bool { return slices.Contains(now.Entries(p), e) })
		if len(gone) > 0 {
			resources = append(resources, humanize.Counted(len(gone), "rule")+" of "+resourceName(p))
		}
	}
	return resources
}
