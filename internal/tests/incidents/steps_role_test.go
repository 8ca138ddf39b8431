package incidents

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// role is what a play knows about "run" and the controller's role. The reference keeps it too, as if "run" were there.
type role struct {
	running  bool  // "run" was started
	standby  bool  // so was its standby
	expected bool  // nothing has happened for which "run" may lose the role
	dead     int64 // the last session that was killed or cut off while it had /controller
	standIn  *standIn
}

// standIn holds /controller in the reference while "run" is dead or cut off from ZooKeeper in our play. It does
// nothing else, so the cluster has a controller that does not work until that session ends.
type standIn struct {
	*zkstore.Session
	host *host
}

// restoreRole gives the role to "run", or in the reference to the favorite.
func (p *play) restoreRole() {
	p.dropStandIn()
	switch {
	case !p.ours && p.holder() != p.favorite:
		p.depose()
		p.await("a broker is elected", func() bool { return p.holder() != kafka.NoController })
	case p.ours && (p.holder() != ourID || !p.role.running):
		p.site.killController(ourID)
		p.removeRegistration()
		p.takeOver(nil)
	}
	p.role.running, p.role.expected = true, true
	p.startStandby()
}

func (p *play) startStandby() {
	if p.ours && p.script.Standby && !p.role.standby {
		p.site.startController(standbyID, false)
		p.role.standby = true
	}
}

// removeRegistration does what docs/running.md says after a crash.
func (p *play) removeRegistration() {
	if p.script.needsRegistration() {
		p.remove(zkpaths.BrokerPath(ourID))
	}
}

func (p *play) startController(args []string) {
	takeOver := slices.Contains(args, "--take-over")
	if p.role.running {
		p.abandon("run is running")
	}
	p.role.running = true
	switch {
	case p.ours:
		p.site.killController(ourID) // it may still be stopping
		p.site.startController(ourID, takeOver)
		p.startStandby()
	case takeOver && !p.zkDown && p.holder() == ourID: // the stand-in
		p.depose()
	}
}

func (p *play) takeOver([]string) {
	if p.ours {
		p.site.startController(ourID, true)
		p.await("run takes over", func() bool { return p.holder() == ourID && p.holderSession() != p.role.dead })
		p.mark = time.Now()
	} else {
		p.depose()
	}
	p.role.running, p.role.expected = true, true
}

func (p *play) handBack([]string) {
	if p.ours {
		p.site.stopController(ourID)
		p.await("run leaves", func() bool { return p.holder() != ourID }) // it serves until then
		p.mark = time.Now()
	} else {
		p.depose()
	}
	p.role.running, p.role.expected = false, false
}

func (p *play) killController([]string) {
	p.hitRun(ourID)
	p.killRun()
}

func (p *play) killRun() {
	p.site.killController(ourID)
	p.dropStandIn()
	p.role.running, p.role.expected = false, false
}

func (p *play) killControllers() {
	p.killRun()
	p.site.killController(standbyID)
	p.role.standby = false
}

func (p *play) crashController([]string) {
	p.killRun()
	p.removeRegistration()
	p.depose()
	p.startController([]string{"--take-over"})
}

func (p *play) depose() {
	p.mark, p.role.expected = time.Now(), false
	p.remove(zkpaths.Controller)
}

// hitRun precedes a step that kills instances of "run" or cuts them off. If one of them has the role in our play, the
// stand-in takes it in the reference.
func (p *play) hitRun(instances ...party) {
	hit, known := p.follows.hits[p.step]
	if p.ours {
		hit = slices.Contains(instances, p.holder())
	} else if !known {
		hit = p.role.running
	}
	p.outcome.Cues.hits[p.step] = hit
	if hit && !p.ours && p.holder() != ourID {
		p.seatStandIn()
	}
	if hit {
		p.role.dead = p.holderSession()
	}
}

func (p *play) seatStandIn() {
	p.dropStandIn()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	from := ourID
	if p.links[runToZooKeeper] != open { // then it stands for the standby
		from = standbyID
	}
	h, o := newHost(), p.site.zooKeeper(from)
	o.Dialer = h.dialer(o.Dialer)
	session, err := zkstore.Dial(ctx, o, func(zkpaths.Notice) {})
	p.must(err)
	p.role.standIn = &standIn{session, h}
	p.await("the stand-in takes the role", func() bool {
		writes := []zkpaths.Write{{Op: zkpaths.CreateEphemeral, Path: zkpaths.Controller,
			Data: zkpaths.EncodeController(zkpaths.ControllerNode{Version: 1, Broker: ourID})}}
		if p.exists(zkpaths.Controller) {
			writes = slices.Insert(writes, 0, zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: zkpaths.AnyVersion})
		}
		out, err := session.Transact(ctx, writes)
		p.must(err)
		return out[0].OK()
	})
}

// releaseStandIn ends its session as soon as it reaches ZooKeeper again.
func (p *play) releaseStandIn() {
	if s := p.role.standIn; s != nil {
		p.role.standIn = nil
		p.background.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			_, _ = s.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Controller}}) // waits for the connection
			closeWithin(time.Second, s.Session)
			s.host.kill()
		})
	}
}

// dropStandIn leaves its session to expire.
func (p *play) dropStandIn() {
	if s := p.role.standIn; s != nil {
		p.role.standIn = nil
		s.host.kill()
		p.background.Go(func() { closeWithin(time.Second, s.Session) })
	}
}

func (p *play) holderSession() int64 { return p.read(zkpaths.Controller).Stat.EphemeralOwner }

// holder returns the id in /controller, or kafka.NoController.
func (p *play) holder() kafka.BrokerID {
	node, err := zkpaths.DecodeController(p.read(zkpaths.Controller).Data)
	if err != nil {
		return kafka.NoController
	}
	return node.Broker
}
