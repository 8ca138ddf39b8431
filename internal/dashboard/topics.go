package dashboard

import (
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const topicLines = 5

type topicsView struct {
	links
	Topics                       []overview.Topic
	Filter                       string
	First, Last, Matching, Total int
	Start, Back, More            string // the addresses of the first, the previous and the next page
}

func (s *Server) topicsPage(q *request) (*page, error) {
	skip, err := q.number("skip", 0, 0, math.MaxInt32)
	if err != nil {
		return nil, err
	}
	v := topicsView{links: q.links, Filter: strings.TrimSpace(q.query.Get("filter"))}
	err = s.look(q, func(now sight) error {
		v.Topics, v.Matching = now.ListTopics(now.cluster, v.Filter, skip, pageRows)
		v.Total = now.Topics
		return nil
	})
	v.First, v.Last = skip+1, skip+len(v.Topics)
	if skip > 0 {
		v.Start, v.Back = q.same("skip", ""), q.same("skip", max(skip-pageRows, 0))
	}
	if v.Last < v.Matching {
		v.More = q.same("skip", v.Last)
	}
	return &page{Title: "Topics", Section: "topics", template: "topics", view: v}, err
}

type topicView struct {
	links
	overview.Topic
	Advice     adviceView
	Dense      *denseGroup
	Map        *mapView
	Settings   settingsView
	Timeline   *timelineView
	Unresolved problemsView
	Unnotified unnotifiedView
}

// settingsView shows a topic's configuration znode. Package zkmeta has blanked its secrets.
type settingsView struct {
	Rows []setting
	Note string // what the rows lack, or why there are none
	Link string // to the znode, if there is one
}

type setting struct {
	Key, Value string
	Secret     bool
}

func noTopic(name string) error { return notFound("there is no topic %s", name) }

func (s *Server) topicPage(q *request) (*page, error) {
	name := q.PathValue("name")
	v, found := topicView{links: q.links}, false
	var about subject
	err := s.look(q, func(now sight) (err error) {
		if v.Topic, found = now.Topic(now.cluster, name); !found {
			return nil
		}
		t := now.cluster.Topic(name)
		v.Settings, about = q.settingsView(t), topicSubject(t, now)
		v.Unnotified = s.unnotifiedView(q, now.UnnotifiedOf(now.cluster, t))
		v.Map, err = s.mapView(q, now, name, pageRows)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case !found && q.links.at != "": // the slider leads here
		return &page{Title: name, Section: "topics", template: "no-topic", view: name}, nil
	case !found:
		return nil, noTopic(name)
	}
	if v.Map.Form = q.URL.Path; v.Map.Paged {
		v.Dense = new(q.denseGroup(v.Topic))
	}
	v.Unresolved = s.unresolved(q, timeline.Scope{Topic: name})
	v.Advice = q.advice(s.findingsFor(q, v.Condition == overview.Well), about).after(v.Unresolved)
	v.Timeline = s.recent(q, history.Filter{Scope: timeline.Scope{Topic: name}}, topicLines)
	return &page{Title: name, Section: "topics", template: "topic", view: v}, nil
}

func (q *request) settingsView(t *zkmeta.Topic) (v settingsView) {
	config, status := t.Config.Payload, t.Config.Status
	if status == zkmeta.Present || status == zkmeta.Unusable {
		v.Link = q.Znode(zkpaths.TopicConfigPath(t.Name))
	}
	switch {
	case status == zkmeta.Unread && q.record:
		v.Note = "The event log does not contain this topic's settings. A controller reads them only when it needs one."
	case status == zkmeta.Unread, status == zkmeta.Unusable:
		v.Note = "The znode with this topic's settings cannot be read."
	case q.record:
		v.Note = "The event log has the settings only as they were last read. They may have changed since."
	case len(config) == 0:
		v.Note = "This topic sets nothing of its own, so the brokers' defaults apply."
	default:
		v.Note = "For all other settings, the brokers' defaults apply."
	}
	if status == zkmeta.Present {
		for _, key := range slices.Sorted(maps.Keys(config)) {
			v.Rows = append(v.Rows, setting{key, config[key], zkmeta.SecretKey(key)})
		}
	}
	return v
}
