package incidents

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (p *play) crash(args []string) {
	for _, id := range p.brokers(args...) {
		p.killBroker(id)
	}
}

func (p *play) killBroker(id kafka.BrokerID) {
	p.running[id] = false
	p.site.killBroker(id)
	p.setHung(id, false)
}

func (p *play) kill(args []string) {
	p.crash(args)
	p.expire(args)
}

func (p *play) expire(args []string) {
	for _, id := range p.brokers(args...) {
		p.await(fmt.Sprintf("the session of broker %d ends", id), func() bool { return !p.exists(zkpaths.BrokerPath(id)) })
	}
	p.mark = time.Now()
}

func (p *play) stop(args []string) {
	id := p.brokers(args[0])[0]
	p.running[id], p.mark = false, time.Now()
	p.site.stopBroker(id)
}

// finish lets both plays go on at the same time, however far the shutdown has come.
func (p *play) finish(args []string) {
	id := p.brokers(args[0])[0]
	p.killBroker(id)
	p.remove(zkpaths.BrokerPath(id))
	if p.holder() == id {
		p.remove(zkpaths.Controller)
	}
}

func (p *play) awaitExit(id kafka.BrokerID) {
	if p.running[id] {
		p.abandon("broker %d is running", id)
	}
	p.site.awaitExit(id)
}

func (p *play) wipe(args []string) {
	id := p.brokers(args[0])[0]
	p.awaitExit(id)
	maps.DeleteFunc(p.kept, func(r replica, _ bool) bool { return r.on == id })
	p.noteLostDisk(id, p.site.logDir(id))
	p.must(os.RemoveAll(p.site.logDir(id)))
}

func (p *play) start(args []string) {
	ids := p.brokers(args...)
	for _, id := range ids {
		p.awaitExit(id)
	}
	p.expire(args) // or Kafka would exit, and a service manager try again
	p.noteKeptFolders(ids)
	p.startBrokers(ids)
}

func (p *play) startBrokers(ids []kafka.BrokerID) {
	p.noteLateFolders(ids)
	p.must(p.site.startBrokers(ids...))
	for _, id := range ids {
		p.running[id] = true
	}
	p.mark = time.Now()
}

func (p *play) hang(args []string) {
	for _, id := range p.brokers(args...) {
		p.setHung(id, true)
	}
}

func (p *play) wake(args []string) {
	for _, id := range p.brokers(args...) {
		p.setHung(id, false)
	}
	p.mark = time.Now()
}

func (p *play) setHung(id kafka.BrokerID, hung bool) {
	if p.hung[id] != hung {
		p.hung[id] = hung
		p.site.setHung(id, hung)
	}
}

var partyNames = map[string]party{"run": ourID, "zk": zooKeeperID}

var portNames = map[string]port{"control": controlPort, "inter-broker": interBrokerPort}

func (p *play) parties(list string) (all []party) {
	for word := range strings.SplitSeq(list, ",") {
		named, ok := partyNames[word]
		if !ok {
			named = p.brokers(word)[0]
		}
		all = append(all, named)
	}
	return all
}

var runToZooKeeper = linkOf(ourID, zooKeeperID)

func (p *play) setLinks(args []string, state linkState) {
	only := anyPort
	if len(args) > 2 {
		only = portNames[args[2]]
		if !slices.Contains(p.script.ports(), only) {
			p.abandon("the brokers have no port %q", args[2])
		}
	}
	var links []link
	for _, a := range p.parties(args[0]) {
		for _, b := range p.parties(args[1]) {
			links = append(links, linkOf(a, b).to(only))
		}
	}
	isolatesRun := slices.Contains(links, runToZooKeeper)
	if isolatesRun && state != open {
		p.hitRun(ourID)
	}
	for _, l := range links {
		p.links[l] = state
		p.site.setLink(l, state)
		if state != open && (l.low == ourID || l.high == ourID) {
			p.role.expected = false
		}
	}
	if isolatesRun && state == open {
		p.role.dead = 0 // it may have kept its session
		p.releaseStandIn()
	}
	p.mark = time.Now()
}

// noteSilence notes what follows for "run" if no broker that has a link to ZooKeeper answers it.
func (p *play) noteSilence() {
	survivors := slices.DeleteFunc(p.script.ids(), func(id kafka.BrokerID) bool { return !p.running[id] || p.links[linkOf(id, zooKeeperID)] != open })
	if slices.ContainsFunc(survivors, func(id kafka.BrokerID) bool { return !p.hung[id] }) {
		return
	}
	if len(p.serving()) < p.script.Brokers { // it may yield to a broker that it cannot reach
		p.role.expected = false
	}
	if len(survivors) > 0 {
		p.round.Grace = p.script.longestSession() + tickTime
	}
}

// whole reports whether every fault is repaired.
func (p *play) whole() bool {
	for _, state := range p.links {
		if state != open {
			return false
		}
	}
	return len(p.serving()) == p.script.Brokers
}

func (p *play) powerOff([]string) {
	if !p.zkDown {
		p.hitRun(ourID, standbyID)
		p.role.dead = p.holderSession() // also if a broker has the role
	}
	p.onZooKeeper(p.site.killZooKeeper, true) // first, so that nobody records the others' end
	p.killControllers()
	for _, id := range p.script.ids() {
		p.killBroker(id)
	}
}

func (p *play) onZooKeeper(step func(), leavesItDown bool) {
	p.closeSession()
	step()
	p.zkDown, p.mark = leavesItDown, time.Now()
}
