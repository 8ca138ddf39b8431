package kafka

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// wordCount feeds testdata/clients/WordCount.java and knows what it must count.
type wordCount struct {
	*trio
	chance *rand.Rand
	want   map[string]int
	words  int
}

// Kafka Streams counts words with exactly_once_v2. It is killed in a transaction twice, and restarts
// once with its local state and once without. A broker is killed too. Each word's counts must be 1, 2,
// 3 and so on, up to the true number.
func TestStreamsWordCount(t *testing.T) {
	requireAllTransactions(t)
	java := javaCommand(t, "streams-3.9.1")
	w := &wordCount{trio: startJudged(t), chance: rand.New(rand.NewPCG(1, 2)), want: map[string]int{}}
	for _, topic := range []string{"lines", "counts"} {
		createOn(patiently(t), t, w.client, topic, nil, []int32{1, 2, 3}, []int32{2, 3, 1}, []int32{3, 1, 2})
	}
	run := func(state string) *testenv.Process {
		return start(t, "word count", append(java, "testdata/clients/WordCount.java", state, strings.Join(w.seeds, ","))...)
	}
	kept := t.TempDir()
	app := run(kept)
	for _, state := range []string{kept, t.TempDir()} {
		w.feed(t, 500)
		w.audit(t)
		w.feed(t, 5000)
		if !w.killInTransaction(t, app, func(string) bool { return true }) {
			t.Fatal("the application ended by itself")
		}
		app = run(state)
	}
	w.audit(t)
	w.feed(t, 5000)
	w.crash(t, 1)
	w.feed(t, 500)
	w.audit(t)
	t.Logf("real: Kafka Streams 3.9.1 counted %d words", w.words)
}

func (w *wordCount) feed(t *testing.T, lines int) {
	var records []*kgo.Record
	for i := range lines {
		words := make([]string, 5)
		for i := range words {
			words[i] = fmt.Sprint("word", w.chance.IntN(1+w.chance.IntN(200)))
			w.want[words[i]]++
		}
		w.words += len(words)
		records = append(records, &kgo.Record{Topic: "lines", Key: fmt.Append(nil, i), Value: []byte(strings.Join(words, " "))})
	}
	noError(t, w.client.ProduceSync(patiently(t), records...).FirstErr())
}

// audit reads as many counts as there were words. A word that was counted twice takes the place of another.
func (w *wordCount) audit(t *testing.T) {
	t.Helper()
	got, n := map[string]int{}, 0
	w.readCommitted(t, "counts", func(r *kgo.Record) bool {
		word := string(r.Key)
		if got[word]++; string(r.Value) != fmt.Sprint(got[word]) {
			t.Fatalf("%s has the count %s after %d, at offset %d of partition %d", word, r.Value, got[word]-1, r.Offset, r.Partition)
		}
		n++
		return n == w.words
	})
	if diff := cmp.Diff(w.want, got); diff != "" {
		t.Fatalf("counts (-want +got):\n%s", diff)
	}
}
