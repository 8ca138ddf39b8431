package doctor

import (
	"reflect"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func loaded(t testing.TB, src zkmeta.Source) *zkmeta.Cluster {
	t.Helper()
	c, err := zkmeta.Read(t.Context(), src)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestCheckLoadedFindsWhatCheckFinds(t *testing.T) {
	g := healthy()
	g.Delete("/brokers/ids/13")
	g.Set("/config/topics/gone", []byte(`{"version":1,"config":{}}`))
	c := loaded(t, g.Tree)
	want, _ := Check(t.Context(), g.Tree, Options{})
	if got := CheckLoaded(t.Context(), c, Options{}); len(got.Findings) < 2 || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v\nwant %+v", got, want)
	}
	if !reflect.DeepEqual(c, loaded(t, g.Tree)) {
		t.Error("the cluster was changed")
	}
}

func TestCheckLoadedConcludesNothingFromWhatItDidNotRead(t *testing.T) {
	g := healthy()
	g.migrate()
	g.Set("/migration", krafttest.Migration(20))
	if r := CheckLoaded(t.Context(), loaded(t, g.Tree), Options{}); len(r.Findings) > 0 {
		t.Errorf("in dual write: %+v", r.Findings)
	}
	if text := printed(t, CheckLoaded(t.Context(), loaded(t, zkmeta.NewTree()), Options{}), false); !strings.Contains(text, "no-kafka-here") || strings.Contains(text, "levels") {
		t.Errorf("want no claim about other chroots:\n%s", text)
	}
	g = healthy()
	g.Set("/brokers/topics/pay", []byte(`{"version":1,"partitions":{"1":[12,13,11]}}`))
	if text := printed(t, CheckLoaded(t.Context(), loaded(t, g.Tree), Options{}), false); !strings.Contains(text, "partition-0-missing") || strings.Contains(text, "zk set") {
		t.Errorf("want no guessed assignment:\n%s", text)
	}
}

func BenchmarkCheckLoaded(b *testing.B) {
	tree := treetest.Large(6, 100_000)
	for _, name := range []string{"healthy", "a broker is down"} {
		c := loaded(b, tree)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				CheckLoaded(b.Context(), c, Options{})
			}
		})
		tree.Delete("/brokers/ids/2")
	}
}
