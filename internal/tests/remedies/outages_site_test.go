package remedies

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/releases"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// site has the machines of an outage: what can happen to them, and what can be done to them by hand.
type site struct {
	scene
	plan outage

	// A process that hangs is kept here, so that the trial takes it for down and sends it no requests.
	hung     map[kafka.BrokerID]*brokernode.Brokers
	badDirs  map[kafka.BrokerID]badDir
	launched map[kafka.BrokerID]time.Time
	// unmounted has the brokers whose log directories are bare mount points. Their disks are at the same paths with unmountedSuffix.
	unmounted map[kafka.BrokerID]bool

	run         *instance // the latest, until it is stopped
	runsStarted int
}

// badDir is a log directory that fails at each start until it is mended.
type badDir struct {
	path string
	lost bool // with its files; otherwise it is full
}

// newSite starts a healthy cluster with its topics, records and committed offsets.
func newSite(t *testing.T, n outage) *site {
	c := newTrial(t, circumstances{version: n.version})
	c.checkpoints = n.checkpoints
	s := &site{scene: scene{trial: c, brokers: brokerIDs[:n.brokers]}, plan: n,
		hung: map[kafka.BrokerID]*brokernode.Brokers{}, badDirs: map[kafka.BrokerID]badDir{}, launched: map[kafka.BrokerID]time.Time{},
		unmounted: map[kafka.BrokerID]bool{}}
	t.Cleanup(func() {
		for id := range s.hung {
			s.hosts[id].stop()
		}
	})
	s.tell("%v", n)
	clear(s.hosts)
	for _, id := range s.brokers {
		s.setUp(id)
	}
	s.boot(s.brokers...)
	if n.underRun {
		s.takeOver()
	}
	for _, topic := range n.topics {
		s.createTopic(topic)
	}
	s.createTopic(outageTopic{name: kafka.OffsetsTopic, replicas: n.offsets, config: "cleanup.policy=compact"})
	if n.deletion != "" {
		s.createTopic(outageTopic{name: doomedTopic, replicas: n.deletion})
	}
	s.settle()
	s.must(s.clientsWrite())
	if n.rolled {
		for _, id := range s.brokers {
			s.shutDown(id)
			s.boot(id)
		}
		s.must(s.clientsWrite())
	}
	return s
}

const doomedTopic = "old"

func (s *site) createTopic(t outageTopic) {
	lists := slicesx.Map(strings.Split(t.replicas, ","), func(letters string) string { return s.list(letters, ":") })
	s.tell("create %s on %v %s; partitions that stay empty: %v", t.name, lists, t.config, t.empty)
	args := []string{"topics", "create", "--force", "--topic", t.name, "--replica-assignment", strings.Join(lists, ",")} // also a small offsets topic
	if t.config != "" {
		args = append(args, "--config", t.config)
	}
	s.do(args...)
	synctest.Wait() // a broker picks log directories in the order in which it learns of replicas
}

// setUp installs a broker that, like Kafka, refuses the requests that its release does not know.
func (s *site) setUp(id kafka.BrokerID) {
	s.install(id)
	s.hosts[id].options.Broker.LaterRequests = false
	s.hosts[id].options.Settings[releases.KafkaOnlyKey] = "1"
}

func (s *site) machines() ids { return slices.Sorted(maps.Keys(s.hosts)) }

// runs reports whether a broker has a process, even one that hangs.
func (s *site) runs(id kafka.BrokerID) bool { return s.up(id) || s.hung[id] != nil }

func (s *site) isHealthy(id kafka.BrokerID) bool {
	_, hasBadDir := s.badDirs[id]
	return s.up(id) && s.registered(id) && !hasBadDir && !s.unmounted[id]
}

// boot starts the brokers that have no process.
func (s *site) boot(brokers ...kafka.BrokerID) {
	for _, id := range brokers {
		if s.runs(id) {
			s.tell("broker %d runs already", id)
			continue
		}
		s.tell("start broker %d", id)
		s.launch(s.hosts[id])
		s.launched[id] = time.Now()
	}
	s.settle()
}

// shutDown ends a process, also one that hangs.
func (s *site) shutDown(id kafka.BrokerID) {
	s.endProcess(id, "kill")
	s.settle()
}

// endProcess takes no time. op is kill, or crash to leave the session open.
func (s *site) endProcess(id kafka.BrokerID, op string) {
	if !s.runs(id) {
		return
	}
	h := s.hosts[id]
	if process := s.hung[id]; process != nil {
		h.process = process
		delete(s.hung, id)
		defer h.withoutZooKeeper.Store(false)
	}
	s.fault(id, op)
	h.stop()
	h.process = nil
}

// hang freezes a broker. Its session stays alive.
func (s *site) hang(id kafka.BrokerID) {
	s.fault(id, "freeze")
	s.hung[id], s.hosts[id].process = s.hosts[id].process, nil
}

func (s *site) cutFromZooKeeper(id kafka.BrokerID) {
	s.hosts[id].withoutZooKeeper.Store(true)
	s.zk.Disconnect(s.zk.SessionOf(zkpaths.BrokerPath(id)))
}

func (s *site) isCutOff(id kafka.BrokerID) bool {
	return s.hosts[id] != nil && s.hung[id] == nil && s.hosts[id].withoutZooKeeper.Load()
}

func (s *site) repairLinks(brokers ids) {
	for _, id := range slicesx.Filter(brokers, s.isCutOff) {
		s.tell("repair the link from broker %d to ZooKeeper", id)
		s.hosts[id].withoutZooKeeper.Store(false)
	}
}

// dirOf returns the log directory that has a replica's folder, or "".
func (s *site) dirOf(id kafka.BrokerID, tp kafka.TopicPartition) string {
	for _, dir := range s.hosts[id].options.LogDirs {
		if _, err := os.Stat(filepath.Join(dir, tp.String())); err == nil {
			return dir
		}
	}
	return ""
}

// failLogDir fails the directory with a running broker's first replica of the first topic.
//
// The fault fail-log-dir would fail only replicas, and a restart would end it. So the broker is made to write to the
// directory while that is away, by a request to move a replica there.
func (s *site) failLogDir(id kafka.BrokerID, lost bool) {
	own := slicesx.Filter(s.partitions(), func(tp kafka.TopicPartition) bool { return s.dirOf(id, tp) != "" })
	dir := s.dirOf(id, own[slices.IndexFunc(own, func(tp kafka.TopicPartition) bool { return tp.Topic == s.plan.topics[0].name })])
	inside := func(tp kafka.TopicPartition) bool { return s.dirOf(id, tp) == dir }
	s.tell("the directory has %v", slicesx.Filter(own, inside))
	other := slices.DeleteFunc(own, inside)[0]

	away := dir + "-away"
	s.must(os.Rename(dir, away))
	_, err := s.request(id, &kmsg.AlterReplicaLogDirsRequest{Version: 1, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
		Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: other.Topic, Partitions: []int32{other.Partition}}}}}})
	s.must(err)

	s.badDirs[id] = badDir{dir, lost}
	if lost {
		s.must(os.RemoveAll(away))
		s.must(os.WriteFile(dir, nil, 0o600))
		return
	}
	s.must(os.Rename(away, dir))
	s.must(os.RemoveAll(lockOf(dir)))
	s.must(os.Mkdir(lockOf(dir), 0o700))
}

// lockOf returns the file that a broker must be able to write at its start.
func lockOf(dir string) string { return filepath.Join(dir, ".lock") }

// repairLogDir makes room in a full directory.
func (s *site) repairLogDir(id kafka.BrokerID) {
	if dir, bad := s.badDirs[id]; bad && !dir.lost {
		s.tell("repair the log directory of broker %d", id)
		s.must(os.Remove(lockOf(dir.path)))
		delete(s.badDirs, id)
	}
}

// replaceLogDir puts an empty disk in the place of one that has failed.
func (s *site) replaceLogDir(id kafka.BrokerID) {
	if dir, bad := s.badDirs[id]; bad {
		s.tell("replace the failed disk of broker %d", id)
		s.must(os.RemoveAll(dir.path))
		delete(s.badDirs, id)
	}
}

const unmountedSuffix = ".unmounted"

// unmount hides the disks of a broker that is down.
func (s *site) unmount(id kafka.BrokerID) {
	for _, dir := range s.hosts[id].options.LogDirs {
		s.must(os.Rename(dir, dir+unmountedSuffix))
	}
	s.unmounted[id] = true
}

// mount undoes that, and hides what the broker has written since.
func (s *site) mount(id kafka.BrokerID) {
	if !s.unmounted[id] {
		return
	}
	s.tell("mount the disks of broker %d", id)
	for _, dir := range s.hosts[id].options.LogDirs {
		s.must(os.RemoveAll(dir))
		s.must(os.Rename(dir+unmountedSuffix, dir))
	}
	delete(s.unmounted, id)
}

// createFolders creates the empty folders that a stopped broker lacks.
func (s *site) createFolders(id kafka.BrokerID, tps []kafka.TopicPartition) {
	for _, tp := range tps {
		if s.dirOf(id, tp) == "" {
			s.tell("create the folder %s on broker %d", tp, id)
			s.must(os.MkdirAll(filepath.Join(s.hosts[id].options.LogDirs[0], tp.String()), 0o700))
		}
	}
}

// takeOutFolders is removeFolders for a broker that may have lost a log directory.
func (s *site) takeOutFolders(id kafka.BrokerID, partitions []string) {
	for _, tp := range partitionsNamed(partitions) {
		if dir := s.dirOf(id, tp); dir != "" {
			s.tell("remove %s from broker %d", tp, id)
			s.must(os.RemoveAll(filepath.Join(dir, tp.String())))
		}
	}
}

// giveID starts the machine of a broker that is down under another id.
func (s *site) giveID(from, to kafka.BrokerID) {
	s.tell("the machine of broker %d becomes broker %d", from, to)
	s.setUp(to)
	s.must(os.MkdirAll(hostName(from), 0o700))
	s.must(os.Rename(hostName(from), hostName(to)))
	for _, dir := range s.hosts[to].options.LogDirs {
		s.must(os.RemoveAll(filepath.Join(dir, "meta.properties")))
	}
	s.hosts[from].gone = true
	s.boot(to)
}

func (s *site) pinProtocol(id kafka.BrokerID) {
	s.tell("pin the protocol version of broker %d", id)
	s.hosts[id].options.Broker.Version = s.version
}

// describe returns what a step can change. Epochs are left out, since raising them cures nothing by itself.
func (s *site) describe() string {
	var b strings.Builder
	fmt.Fprintln(&b, s.unmounted)
	for _, id := range s.machines() {
		h := s.hosts[id]
		fmt.Fprintln(&b, id, s.runs(id), s.registered(id), h.withoutZooKeeper.Load(), h.options.Broker.Version, s.badDirs[id])
	}
	for _, tp := range s.partitions() {
		state, _ := s.state(tp)
		fmt.Fprintln(&b, tp, s.assignment(tp), state.Leader, slicesx.SortedSet(state.ISR), state.Recovery)
	}
	for _, path := range slices.Concat(s.zk.Paths(zkpaths.DeleteTopics), s.zk.Paths("/config/topics"), s.zk.Paths("/config/brokers")) {
		fmt.Fprintln(&b, path, s.zk.Data(path))
	}
	return b.String()
}
