package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func statusOfTree(t *testing.T, src zkmeta.Source) *Status {
	t.Helper()
	s, err := ByZnode{Store: adminzk.ReadOnly{Reader: src}, FromSnapshot: true}.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMisplacedRequests(t *testing.T) {
	stray := func(paths, remedy string) string {
		return "nobody watches " + paths + "; if you still want the request, " + remedy + "; then delete what is misplaced"
	}
	const (
		asPlan   = "write it to /admin/reassign_partitions"
		deletion = "the controller ignores the data of /admin/delete_topics; to delete the topic, create /admin/delete_topics/pay; to keep it, set that data to ''"
	)
	type znode struct{ path, data string }
	for name, tc := range map[string]struct {
		written []znode // in this order
		want    []string
	}{
		"three plans": {[]znode{{"/admin/reassign_partition", "{}"}, {"/admin/reassign-partitions", "{}"}, {"/reassign_partitions", "{}"}},
			[]string{stray("/reassign_partitions, /admin/reassign-partitions, /admin/reassign_partition", asPlan)}},
		"three kinds": {[]znode{{"/preferred_replica_election", "{}"}, {"/brokers/topic/new", "{}"}, {"/admin/delete_topics", "pay"}}, []string{
			stray("/preferred_replica_election", "write it to /admin/preferred_replica_election"),
			stray("/brokers/topic", "create /brokers/topics/TOPIC") + `, for which "zk delete" needs --force`,
			deletion}},
		"a child without data":         {[]znode{{"/delete_topics/pay", ""}}, []string{stray("/delete_topics", "create /admin/delete_topics/TOPIC")}},
		"an empty znode":               {[]znode{{"/admin/delete_topic", ""}}, nil},
		"a name with a line break":     {[]znode{{"/admin/delete_topics", "pay\r\n"}}, []string{deletion}},
		"the topic is being deleted":   {[]znode{{"/admin/delete_topics", "pay"}, {"/admin/delete_topics/pay", ""}}, nil},
		"the topic is gone":            {[]znode{{"/admin/delete_topics", "gone"}}, nil},
		"the topic is newer than that": {[]znode{{"/admin/delete_topics", "new"}, {"/brokers/topics/new", `{"partitions":{"0":[11]}}`}}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			b := treetest.Healthy()
			for _, z := range tc.written {
				b.Set(z.path, []byte(z.data))
			}
			s := statusOfTree(t, b.Tree)
			if !slices.Equal(s.Unserved, tc.want) || len(s.Problems) > 0 {
				t.Errorf("got %q and the problems %q, want %q", s.Unserved, s.Problems, tc.want)
			}
		})
	}
}

func TestManyMisplacedRequestsGetOneLine(t *testing.T) {
	b := treetest.Healthy()
	for i := range 100 {
		b.Set(fmt.Sprintf("%s%010d", zkpaths.ReassignPartitions, i), []byte("{}"))
	}
	if got := statusOfTree(t, b.Tree).Unserved; len(got) != 1 || !strings.Contains(got[0], "and 92 more;") {
		t.Errorf("got %q", got)
	}
}

// failingSource fails every batch that has a certain read.
type failingSource struct {
	zkmeta.Source
	read   zkpaths.Read
	failed bool
}

func (f *failingSource) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if slices.Contains(reads, f.read) {
		f.failed = true
		return nil, errors.New("connection lost")
	}
	return f.Source.Read(ctx, reads)
}

func TestFailedSearchForMisplacedRequestsChangesNothing(t *testing.T) {
	b := treetest.Healthy()
	want := statusOfTree(t, b.Tree)
	for _, read := range []zkpaths.Read{
		{Op: zkpaths.GetChildren, Path: zkpaths.Admin}, {Op: zkpaths.GetData, Path: "/reassign_partitions"}, {Op: zkpaths.GetData, Path: zkpaths.DeleteTopics},
	} {
		src := &failingSource{Source: b.Tree, read: read}
		if got := statusOfTree(t, src); !src.failed || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: failed %t; got %+v, want %+v", read.Path, src.failed, got, want)
		}
	}
}

// silentSource stops answering when /admin is listed.
type silentSource struct{ zkmeta.Source }

func (s silentSource) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	if slices.Contains(reads, zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.Admin}) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Source.Read(ctx, reads)
}

func TestStatusGivesUpTheSearchForMisplacedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := treetest.Healthy()
		if got, want := statusOfTree(t, silentSource{b.Tree}), statusOfTree(t, b.Tree); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestStatusDoesNotListTheRoot(t *testing.T) {
	src := &failingSource{Source: treetest.Healthy().Tree, read: zkpaths.Read{Op: zkpaths.GetChildren, Path: "/"}}
	if statusOfTree(t, src); src.failed {
		t.Error("it was listed")
	}
}
