package incidents

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

type replica struct {
	kafka.TopicPartition
	on kafka.BrokerID
}

func folderName(name string, on kafka.BrokerID) string {
	return fmt.Sprintf("%s on broker %d", name, on)
}

func (p *play) folders(tp kafka.TopicPartition, on ...kafka.BrokerID) (paths []string) {
	for _, id := range on {
		paths = append(paths, foldersIn(p.script.logDirs(p.site.logDir(id)), tp)...)
	}
	return paths
}

func foldersIn(logDirs []string, tp kafka.TopicPartition) (paths []string) {
	for _, dir := range logDirs {
		paths = append(paths, filepath.Join(dir, tp.String()))
	}
	return paths
}

// This matches neither the topics of probes, nor a replica that a broker has renamed in order to delete it.
var replicaFolder = regexp.MustCompile(`^[a-z]+\d*-\d+$`)

// leftovers lists the folders that should have been deleted in this round. A broker that has lost its session since a
// move began may keep its folder, and so may one that has the last copy of a record.
func (p *play) leftovers() (left []string) {
	byFolder := map[string]kafka.TopicPartition{}
	for tp := range p.replicas {
		byFolder[tp.String()] = tp
	}
	sessions := p.brokerSessions()
	for _, id := range p.serving() {
		folders, err := os.ReadDir(p.site.logDir(id))
		p.must(err)
		for _, f := range folders {
			tp, exists := byFolder[f.Name()]
			name := folderName(f.Name(), id)
			if !replicaFolder.MatchString(f.Name()) || slices.Contains(p.replicas[tp], id) {
				delete(p.strays, name)
				continue
			}
			if at, seen := p.strays[name]; seen && at < len(p.outcome.Rounds) {
				continue
			}
			p.strays[name] = len(p.outcome.Rounds)
			if !exists || sessions[id] == p.moves.sessions[id] && !p.hasLastCopy(id, tp) {
				left = append(left, name)
			}
		}
	}
	return left
}

func (p *play) hasLastCopy(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	here, assigned := stored(p.folders(tp, id)...), stored(p.folders(tp, p.replicas[tp]...)...)
	return slices.ContainsFunc(p.ledger.acknowledged[tp], func(e *entry) bool { return here[e.value] && !assigned[e.value] })
}

// noteKeptFolders is called for brokers that are down. They must keep the replicas that moves have taken from them.
func (p *play) noteKeptFolders(ids []kafka.BrokerID) {
	for topic := range p.moves.topics {
		for tp, a := range p.assignments(topic) {
			for _, id := range ids {
				if !slices.Contains(a.Replicas, id) && !slices.Contains(p.replicas[tp], id) && p.hasFolder(replica{tp, id}) {
					p.kept[replica{tp, id}] = true
				}
			}
		}
	}
}

func (p *play) hasFolder(r replica) bool {
	return slices.ContainsFunc(p.folders(r.TopicPartition, r.on), func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	})
}

// deletedFolders lists the kept folders that are gone, each once.
func (p *play) deletedFolders() (gone []string) {
	for r := range p.kept {
		if !p.hasFolder(r) {
			gone = append(gone, folderName(r.String(), r.on))
			delete(p.kept, r)
		}
	}
	slices.Sort(gone)
	return gone
}

// forbidDeletionNotes makes emulated brokers' controllers more like Kafka's, which sends a deletion once and notes
// nothing. Otherwise a fault of the notes would be in both plays.
func (p *play) forbidDeletionNotes() {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	p.change(zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.Admin}, zkpaths.NodeExists)
	o := p.site.zooKeeper(clientID)
	o.SecureACL, o.Auth = true, []zkstore.Auth{{Scheme: "digest", Data: []byte("incidents:incidents")}}
	owner, err := zkstore.Dial(ctx, o, func(zkpaths.Notice) {})
	p.must(err)
	defer closeWithin(time.Second, owner)
	out, err := owner.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: pending.DeletionNotes}})
	p.must(err)
	if !out[0].OK() {
		p.must(out[0].Error(pending.DeletionNotes))
	}
}
