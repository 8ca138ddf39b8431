package clusteradmin

import (
	"context"
	"fmt"
	"maps"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// TopicErrors is the outcome of a change to several topics. A topic without an error has succeeded.
type TopicErrors map[string]error

// Then takes the next step for those of the topics that have no error yet, and adds its errors.
func (e TopicErrors) Then(names []string, step func(names []string) TopicErrors) {
	if rest := slicesx.Filter(names, func(name string) bool { return e[name] == nil }); len(rest) > 0 {
		maps.Copy(e, step(rest))
	}
}

// EachTopic calls do for one topic after the other.
func EachTopic(names []string, do func(name string) error) TopicErrors {
	errs := TopicErrors{}
	for _, name := range names {
		errs[name] = do(name)
	}
	return errs
}

func failAll(names []string, err error) TopicErrors {
	return EachTopic(names, func(string) error { return err })
}

// findTopics returns the named topics, and an error for each that is missing or hidden.
func findTopics(ctx context.Context, admin Reader, names []string) ([]Topic, TopicErrors) {
	topics, err := admin.DescribeTopics(ctx, names, false)
	if err != nil && !NotAuthorized(err) {
		return nil, failAll(names, err)
	}
	errs := failAll(names, ErrTopicMissing)
	for _, t := range topics {
		errs[t.Name] = t.denied
	}
	return slicesx.Filter(topics, func(t Topic) bool { return t.denied == nil }), errs
}

// RequireSettings has an error for each topic that does not itself set all the keys. Brokers
// report success for the deletion of any key, also of a misspelled one.
func RequireSettings(ctx context.Context, admin Reader, names, keys []string) TopicErrors {
	if len(keys) == 0 {
		return TopicErrors{}
	}
	topics, errs := findTopics(ctx, admin, names)
	if len(topics) == 0 {
		return errs
	}
	err := admin.AddDetails(ctx, topics)
	for _, t := range topics {
		if err != nil && t.Config == nil {
			errs[t.Name] = err
			if len(topics) > 1 && !OutcomeUnknown(ctx, err) { // err may be about another topic
				errs[t.Name] = RequireSettings(ctx, admin, []string{t.Name}, keys)[t.Name]
			}
			continue
		}
		for _, key := range keys {
			if _, ok := t.Config[key]; !ok {
				errs[t.Name] = fmt.Errorf(`the topic has no setting %q; "topics describe" lists those that it has`, key)
				break
			}
		}
	}
	return errs
}
