package dashboard

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/overview"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// actionTimeout exceeds the session timeout, which the restart of a crashed broker waits for.
const actionTimeout = 45 * time.Second

type actionsView struct {
	Faults     []actions.Action // they share one form, with one menu of Brokers
	Groups     []actionGroup
	Brokers    []kafka.BrokerID
	Topics     []string // the first few, as suggestions
	Partitions []kafka.TopicPartition
	Loads      []actions.Load

	Unresolved, Refused problemsView // the controller's answers to znodes
}

type actionGroup struct {
	Name  string
	Forms []actions.Action
}

func (s *Server) actionsPage(q *request) (*page, error) {
	if s.o.Actions == nil {
		return nil, errReadOnly
	}
	v := actionsView{Loads: s.o.Actions.Loads()}
	err := s.look(q, func(now sight) error {
		v.Brokers = slicesx.Map(s.brokerViews(q, now), func(b brokerView) kafka.BrokerID { return b.ID })
		for _, t := range now.cluster.Topics[:min(now.Topics, pageRows)] {
			v.Topics = append(v.Topics, t.Name)
		}
		v.Partitions = slicesx.Map(now.Rows(now.cluster, overview.Query{Limit: pageRows}).Rows, overview.Row.Name)
		return nil
	})
	// A write succeeds whatever the controller then makes of it, so the action's own answer cannot tell.
	aboutZnode := func(p problem.Problem) bool { return p.Path != "" }
	v.Unresolved, v.Refused = s.unresolvedAmong(q, aboutZnode), s.refused(q, aboutZnode)
	for _, a := range actions.Actions() {
		if a.Fields[0].Kind == "broker" {
			a.Fields = a.Fields[1:]
			v.Faults = append(v.Faults, a)
			continue
		}
		i := slices.IndexFunc(v.Groups, func(g actionGroup) bool { return g.Name == a.Group })
		if i < 0 {
			i, v.Groups = len(v.Groups), append(v.Groups, actionGroup{Name: a.Group})
		}
		v.Groups[i].Forms = append(v.Groups[i].Forms, a)
	}
	return &page{Title: "Actions", Section: "actions", template: "actions", view: v}, err
}

type planView struct {
	*actions.Plan
	Path, Token, Done string
	Values            url.Values
}

// actionPage shows what an action would do, and does it if a POST confirms that.
func (s *Server) actionPage(q *request) (*page, error) {
	name := q.PathValue("action")
	if s.o.Actions == nil {
		return nil, errReadOnly
	} else if !slices.ContainsFunc(actions.Actions(), func(a actions.Action) bool { return a.Name == name }) {
		return nil, notFound("there is no action %q; the page of actions lists them", name)
	}
	values := q.query
	if q.Method == http.MethodPost {
		values = q.PostForm
	}
	confirmed := q.PostForm.Has("confirm")
	values.Del("token")
	values.Del("confirm")
	// A closed tab must not leave an action half done.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.Context()), actionTimeout)
	defer cancel()
	plan, err := s.o.Actions.Plan(ctx, name, values)
	if err != nil {
		return nil, failure{http.StatusUnprocessableEntity, err}
	}
	view := planView{Plan: plan, Path: q.URL.Path, Token: s.token, Values: values}
	answer := &page{Title: plan.Title, Section: "actions", template: "preview", view: &view, still: true}
	if confirmed {
		if view.Done, err = plan.Run(ctx); err != nil {
			return nil, failure{http.StatusConflict, err}
		}
		answer.template = "done"
	}
	return answer, nil
}
