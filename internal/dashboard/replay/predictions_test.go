package replay_test

import (
	"strings"
	"testing"
)

// Each test reads a prediction on the first page, and lets it come true.

func (p *player) wantSays(phrase string) {
	p.Helper()
	if says := p.page().says(); !strings.Contains(says, phrase) {
		p.Errorf("now says %q, want %q", says, phrase)
	}
}

func TestReassignmentEndsWithTheBrokersThatItWaitsFor(t *testing.T) {
	for _, profile := range answeringProfiles {
		t.Run(profile, func(t *testing.T) {
			play(t, profile, nil, func(p *player) {
				p.doEach("kill broker=2", "pause broker=3", reassignmentWrite("[1,3]", "orders"))
				p.wantSays("The reassignment waits for broker 3 to join it.")
				p.doEach("resume broker=3")
				p.wantNews("warn", "→ 1 reassignment is complete; reassignment of orders-2 accepted, although broker 2 may keep")
			})
		})
	}
}

func TestControllerNoticesADeadLeaderWhenItsSessionExpires(t *testing.T) {
	play(t, "2.6", []string{"crash broker=2", "wait 5s"}, func(p *player) {
		p.wantSays("The controller notices that when its ZooKeeper session expires.")
		p.do("wait 18s")
		p.wantSays("Broker 3 leads orders-0")
	})
}

func TestLeaderAnnouncesItsISRAfterTheLinger(t *testing.T) {
	play(t, "2.6", []string{"kill broker=3", "wait 9s", "start broker=3", "wait 1s"}, func(p *player) {
		p.wantSays("It will announce this ISR")
		p.do("wait 7500ms") // the linger, and the time between two checks
		if page := p.page(); strings.Contains(page.says(), "will announce") || !strings.Contains(page.text(), "Announced after the linger") {
			p.Errorf("it has not announced, and now says %q", page.says())
		}
	})
}

func TestLeaderRefusesWritesBelowMinISR(t *testing.T) {
	for _, profile := range answeringProfiles {
		t.Run(profile, func(t *testing.T) {
			play(t, profile, nil, func(p *player) {
				p.doEach(deletionWrite("orders"), znodeWrite("/config/topics/pay", `{"version":1,"config":{"min.insync.replicas":"2"}}`),
					topicWrite("pay", `"0":[1,2]`), "kill broker=2")
				p.wantSays("so it refuses writes with acks=all")
				p.doEach("load topic=pay&rate=2&acks=all", "wait 40s")
				if loads := p.runner.Loads(); len(loads) != 1 || loads[0].Acked > 0 || loads[0].Failed == 0 {
					p.Errorf("the producer reports %+v", loads)
				}
			})
		})
	}
}

// Before Kafka 2.1, a paused follower leaves the ISR although it lacks no record.
func TestPausedFollowerIsNotPromisedItsPlace(t *testing.T) {
	play(t, "0.10.2", []string{"pause broker=3", "wait 1s"}, func(p *player) {
		if page := p.page(); strings.Contains(page.says(), "will stay") || strings.Contains(page.box(3).text(), "caught up") {
			p.Errorf("now says %q, with the box %q", page.says(), page.box(3).text())
		}
		p.do("wait 20s")
		p.wantSays("That leaves out broker 3.")
	})
}
