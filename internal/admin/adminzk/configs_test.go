package adminzk_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func addKey(before map[string]string) (map[string]string, error) {
	set := map[string]string{"ours": "1"}
	maps.Copy(set, before)
	return set, nil
}

// One batch has an edit that loses a race, one that fails, one that is skipped
// and one without parents. Only what is stored is announced.
func TestAlterConfigs(t *testing.T) {
	s := newSite(t)
	raced, skipped, nested := adminzk.AllBrokers, zkpaths.BrokerConfigPath(1), zkpaths.EntityConfigPath("users/u/clients/c")
	s.put(zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.ConfigChanges}, zkpaths.Write{Op: zkpaths.Create, Path: raced})
	s.atFirst(raced, func() {
		s.put(zkpaths.Write{Op: zkpaths.Set, Path: raced, Data: zkpaths.EncodeConfig(map[string]string{"theirs": "2"})})
	})
	err := adminzk.AlterConfigs(t.Context(), s.guard,
		adminzk.Edit{Path: raced, Change: addKey},
		adminzk.TopicEdit("missing", addKey),
		adminzk.Edit{Path: skipped, Change: func(map[string]string) (map[string]string, error) { return nil, adminzk.ErrSkip }},
		adminzk.Edit{Path: nested, Change: addKey})
	if !errors.Is(err, kafka.UnknownTopicOrPartition) || err.Error() != `there is no topic "missing"` {
		t.Errorf("error: %v", err)
	}
	sets, err := adminzk.Configs(t.Context(), s.other, raced, zkpaths.TopicConfigPath("missing"), skipped, nested)
	if got := fmt.Sprint(sets); err != nil || got != "[map[ours:1 theirs:2] map[] map[] map[ours:1]]" {
		t.Errorf("configurations: %s, %v", got, err)
	}
	if notes, err := adminzk.Children(t.Context(), s.other, zkpaths.ConfigChanges); len(notes) != 2 {
		t.Errorf("notifications: %v, %v", notes, err)
	}
}

// Edits of one znode apply in order, however many there are, and each has its own result.
func TestAlterEachRepeatsAZnode(t *testing.T) {
	s := newSite(t)
	edits := []adminzk.Edit{adminzk.TopicEdit("missing", addKey)}
	for _, letter := range "abcdefghijkl" {
		edits = append(edits, adminzk.Edit{Path: adminzk.AllBrokers, Change: func(before map[string]string) (map[string]string, error) {
			return map[string]string{"order": before["order"] + string(letter)}, nil
		}})
	}
	errs := adminzk.AlterEach(t.Context(), s.guard, edits)
	if !errors.Is(errs[0], kafka.UnknownTopicOrPartition) || errors.Join(errs[1:]...) != nil {
		t.Errorf("errors: %v", errs)
	}
	sets, err := adminzk.Configs(t.Context(), s.other, adminzk.AllBrokers)
	if got := fmt.Sprint(sets); err != nil || got != "[map[order:abcdefghijkl]]" {
		t.Errorf("configuration: %s, %v", got, err)
	}
}

func TestConfigsAreNotAlteredUnderKRaft(t *testing.T) {
	s := newSite(t)
	s.atFirst(adminzk.AllBrokers, func() { s.claim(3000, 1) })
	err := adminzk.AlterConfigs(t.Context(), s.guard, adminzk.Edit{Path: adminzk.AllBrokers, Change: addKey})
	if _, ok := errors.AsType[*adminzk.KRaftError](err); !ok || s.node(adminzk.AllBrokers).Code != zkpaths.NoNode {
		t.Errorf("the write was not refused: %v", err)
	}
}

// interrupted is a session whose first Write is applied, and is then cut off before its answer.
type interrupted struct {
	adminzk.ReadWriter
	cancel context.CancelFunc
}

func (z interrupted) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	out, _ := z.ReadWriter.Write(ctx, fence, writes)
	z.cancel()
	return out, ctx.Err()
}

// Otherwise the znodes would show settings that no broker applies until its next start.
func TestInterruptedEditsAreAnnounced(t *testing.T) {
	s := newSite(t)
	ctx, cancel := context.WithCancel(t.Context())
	edit := func(id kafka.BrokerID) adminzk.Edit {
		return adminzk.Edit{Path: zkpaths.BrokerConfigPath(id), Change: addKey}
	}
	err := adminzk.AlterConfigs(ctx, interrupted{s.mine, cancel}, edit(1), edit(2))
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error: %v", err)
	}
	if notes, err := adminzk.Children(t.Context(), s.other, zkpaths.ConfigChanges); len(notes) != 2 {
		t.Errorf("notifications: %v, %v", notes, err)
	}
}
