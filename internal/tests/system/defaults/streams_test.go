package defaults

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The output of a Streams application is complete when the wait for its input returns. By default, that takes two
// commits and so a minute; all runs wait at once.
func TestStreamsHasFinished(t *testing.T) {
	t.Parallel()
	d := startDriver(t, "streams")
	var all sync.WaitGroup
	defer all.Wait()
	for _, v := range []variant{{name: "default"}, {"exactly-once", "processing.guarantee=exactly_once_v2"}} {
		for n := range *runs {
			all.Go(func() {
				t.Run(fmt.Sprint(v.name, "/", n+1), func(t *testing.T) { countWords(t, d, v) })
			})
		}
	}
}

func countWords(t *testing.T, d *driver, v variant) {
	f := startFixture(t, "--topic", "lines:4:3", "--topic", "counts:1:3")
	d.start(t, append([]string{"streams", f.Servers, "state.dir=" + t.TempDir()}, strings.Fields(v.settings)...)...)
	lines := []*kgo.Record{{Topic: "lines", Value: []byte("tea milk tea")}, {Topic: "lines", Value: []byte("rice tea")}}
	check(t, f.connect().ProduceSync(t.Context(), lines...).FirstErr())

	offsets := f.awaitCommitted("words", "lines")
	counts := map[string]string{}
	for _, value := range f.values("counts") {
		word, count, _ := strings.Cut(value, "=")
		counts[word] = count
	}
	if want := map[string]string{"tea": "3", "milk": "1", "rice": "1"}; !maps.Equal(counts, want) {
		t.Errorf("the counts are %v, want %v", counts, want)
	}
	isLast := func(partition string) bool { return strings.HasPrefix(partition, "words-last-repartition-") }
	if !slices.ContainsFunc(slices.Collect(maps.Keys(offsets)), isLast) {
		t.Errorf("the wait has ended at %v, without a commit in the last repartition topic", offsets)
	}
}
