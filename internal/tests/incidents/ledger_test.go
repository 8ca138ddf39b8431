package incidents

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// acks is a producer's setting.
type acks int16

const acksAll, acksOne acks = -1, 1

var allAcks = []acks{acksAll, acksOne}

func (a acks) String() string {
	if a == acksAll {
		return "acks=all"
	}
	return "acks=1"
}

// ledger holds the records that brokers have acknowledged.
type ledger struct {
	mu           sync.Mutex
	issued       int
	acknowledged map[kafka.TopicPartition][]*entry
}

type entry struct {
	value  string
	acks   acks
	lost   bool // the leader did not serve it at the end of an earlier round
	erased bool // no disk had it then
	atRisk bool // it has not been safe since its partition lost a disk or had an unclean election
}

// Values have a fixed length, so that they can be found in segment files.
const valuePrefix, valueDigits = "record ", 7

// send writes n new records to each partition on one broker, and returns the partitions that took them.
func (l *ledger) send(c *client, address string, a acks, tps []kafka.TopicPartition, n int) []kafka.TopicPartition {
	values := map[kafka.TopicPartition][]string{}
	l.mu.Lock()
	for _, tp := range slices.Repeat(tps, n) {
		l.issued++
		values[tp] = append(values[tp], fmt.Sprintf("%s%0*d", valuePrefix, valueDigits, l.issued))
	}
	l.mu.Unlock()
	taken := c.produce(address, int16(a), values)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acknowledged == nil {
		l.acknowledged = map[kafka.TopicPartition][]*entry{}
	}
	for _, tp := range taken {
		for _, value := range values[tp] {
			l.acknowledged[tp] = append(l.acknowledged[tp], &entry{value: value, acks: a})
		}
	}
	return taken
}

// stored returns the values in the segment files of some replicas' folders, which need not exist.
func stored(folders ...string) map[string]bool {
	values := map[string]bool{}
	for _, folder := range folders {
		files, _ := os.ReadDir(folder)
		for _, f := range files {
			if filepath.Ext(f.Name()) != ".log" {
				continue
			}
			data, _ := os.ReadFile(filepath.Join(folder, f.Name())) // it may just have been deleted
			for _, rest := range bytes.Split(data, []byte(valuePrefix))[1:] {
				values[valuePrefix+string(rest[:min(valueDigits, len(rest))])] = true
			}
		}
	}
	return values
}
