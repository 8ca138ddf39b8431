package isr_test

import "testing"

func TestUpdateFetchState(t *testing.T) {
	// At 1010, broker 2 has fetched from 5 of 10. It is now 1020, and the log ends at 20.
	busy := func(l *leader) *leader { return l.after(10).fetch(2, 5).after(10).logEnds(20) }
	inEachRelease(t, ids{1, 2}, []row{
		{"at the end", func(l *leader) any { return busy(l).fetch(2, 20).progress(2) }, always("{1 20 20 1020 1020}")},
		{"at the previous end", func(l *leader) any { return busy(l).fetch(2, 10).progress(2).LastCaughtUpTimeMs }, from{"0.8": "1020", "0.9": "1000", "0.10.2": "1010"}},
		{"below that", func(l *leader) any { return busy(l).fetch(2, 9).progress(2).LastCaughtUpTimeMs }, from{"0.8": "1020", "0.9": "1000"}},
		{"it has lost records", func(l *leader) any { return busy(l).fetch(2, 3).progress(2).LogEndOffset }, always("3")},
		{"the clock goes back", func(l *leader) any { return l.after(-50).fetch(2, 10).progress(2) }, always("{1 10 10 950 1000}")},
		{"the leader's end falls", func(l *leader) any { return busy(l).logEnds(7).fetch(2, 5).progress(2).LastFetchLeaderLogEndOffset }, from{"0.8": "7", "3.3": "10"}},
		{"a refused fetch", func(l *leader) any {
			l.fetch(2, 10).Followers()[0].FetchRefused(l.v.Rules)
			return l.progress(2)
		}, from{"0.8": "{1 -1 -1 -1 1000}", "2.4": "{1 10 10 1000 1000}"}},
	})
}

func TestResetReplicaState(t *testing.T) {
	nextEpoch := func(l *leader, newLeader bool) *leader {
		l.fetch(2, 10).fetch(3, 10).after(50).logEnds(20).MakeLeader(l.v, state(6, 8, 1, 2), newLeader)
		return l
	}
	const kept, endForgotten = "{1 10 10 1000 1000}", "{1 -1 10 1000 1000}"
	inEachRelease(t, ids{1, 3}, []row{
		{"a member under a new leader", func(l *leader) any { return nextEpoch(l, true).progress(2) }, from{"0.8": endForgotten, "0.10.2": "{-1 -1 -1 0 1050}"}},
		{"an outsider under a new leader", func(l *leader) any { return nextEpoch(l, true).progress(3) }, from{"0.8": endForgotten, "0.10.2": "{-1 -1 -1 0 0}"}},
		{"a member under the same", func(l *leader) any { return nextEpoch(l, false).progress(2) }, from{"0.8": kept, "0.10.2": "{1 10 20 1050 1050}"}},
		{"an outsider under the same", func(l *leader) any { return nextEpoch(l, false).progress(3) }, from{"0.8": kept, "0.10.2": "{1 10 20 1050 0}", "3.3": "{1 10 20 0 0}"}},
	})
}

func TestFetchRepeated(t *testing.T) {
	repeat := func(l *leader, atMs int64) any {
		l.Followers()[0].FetchRepeated(atMs)
		return l.progress(2)
	}
	inEachRelease(t, ids{1, 2}, []row{
		{"later", func(l *leader) any { return repeat(l.fetch(2, 10), 1050) }, always("{1 10 10 1050 1050}")},
		{"earlier", func(l *leader) any { return repeat(l.fetch(2, 10), 950) }, always("{1 10 10 1000 1000}")},
		{"not yet", func(l *leader) any { return repeat(l.after(5).fetch(2, 9), 1005) }, from{"0.8": "{1 9 10 1005 1005}", "0.9": "{1 9 10 1005 1000}"}},
		{"after the controller has removed it", func(l *leader) any {
			return repeat(l.fetch(2, 10).leadsAgain(state(6, 8, 1)), 1050)
		}, from{"0.8": "{1 10 10 1050 1050}", "0.10.2": "{1 10 10 1050 0}"}},
	})
}
