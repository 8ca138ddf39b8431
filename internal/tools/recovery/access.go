package recovery

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

// OpenACLs reads the saved output of kafka-acls.sh --list.
func OpenACLs(name string) (*acls.Set, error) {
	data, err := userfile.Read(name, userfile.List)
	if err != nil {
		return nil, errkind.Usage.Errorf("--acls: %w; name the saved output of kafka-acls.sh --list", err)
	}
	set, err := authorizer.ParseListing(data)
	if err != nil {
		return nil, errkind.Usage.Errorf("--acls %s: %w", name, err)
	}
	return set, nil
}

// accountAccess decides who may use the rebuilt cluster and its znodes.
func (b *builder) accountAccess() {
	b.putACLs()
	b.protectZnodes()
}

// putACLs adds the listed ACLs, unless those of the backup were copied, and says who may use each topic.
func (b *builder) putACLs() {
	a, set := &b.result.Account, b.ACLs
	if set == nil {
		set = b.Backup.kafkaACLs()
	} else {
		for path, data := range authorizer.Znodes(set) {
			b.put(path, data)
		}
		say(&a.Known, true, "from --acls, the ACLs of %s", humanize.Counted(len(set.Patterns()), "resource"))
		dropped := missingRules(b.Backup.kafkaACLs(), set)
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
			resources = append(resources, fmt.Sprintf("%s of %v:%v:%s", humanize.Counted(len(gone), "rule"), p.Type, p.PatternType(), p.Name))
		}
	}
	return resources
}
