package endpoint

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Tools may ask any node to change a configuration (spec/admin-api.md §7.2). Throttles for the
// controller's own id are accepted and ignored: tools set them on every listed node, and the
// controller replicates nothing (spec/control-plane.md §5.2).

// ConfigResource identifies a configurable resource.
type ConfigResource struct {
	Type kmsg.ConfigResourceType
	Name string
}

// ConfigChange is the requested change of one resource.
type ConfigChange struct {
	ConfigResource
	// Refused, if not nil, is why the change is invalid for any resource.
	Refused error
	ops     []kmsg.IncrementalAlterConfigsRequestResourceConfig
	whole   bool // ops replace the whole configuration
}

// Alter applies or only validates the changes of one request, and returns the error of each.
// An error wraps the code to answer.
type Alter func(ctx context.Context, changes []ConfigChange, validateOnly bool) []error

// ConfigKeys describes the configuration keys of a type of resource.
type ConfigKeys struct {
	// Find returns a key's default, whether its value is a list, and whether the key is known.
	Find func(name string) (def string, list, known bool)
	// Check returns why the values are invalid, or the zero RowError.
	Check func(set map[string]string) events.RowError
	// BadOperation is the code for an unknown operation.
	BadOperation kafka.ErrorCode
	// Understood normalizes a checked value for storing. If it is nil, values are stored as sent.
	Understood func(name, value string) string
}

// TopicKeys returns the configuration keys of topics.
func TopicKeys() ConfigKeys { return topicKeys(kafka.CheckTopicConfigs) }

// TieredTopicKeys is TopicKeys for a cluster with tiered storage.
func TieredTopicKeys() ConfigKeys { return topicKeys(kafka.CheckTieredTopicConfigs) }

func topicKeys(check func(map[string]string) string) ConfigKeys {
	return ConfigKeys{
		Find: func(name string) (string, bool, bool) {
			c, known := kafka.TopicConfigFor(name)
			return c.Default, c.Type == kafka.ListConfig, known
		},
		Check: func(set map[string]string) events.RowError {
			if why := check(set); why != "" {
				return events.RowError{Error: kafka.InvalidConfig, Message: why}
			}
			return events.RowError{}
		},
		BadOperation: kafka.UnknownServerError,
		Understood:   kafka.UnderstoodTopicConfig,
	}
}

// normalize normalizes the changed values in place and returns set.
func (k ConfigKeys) normalize(set map[string]string, changed func(name string) bool) map[string]string {
	if k.Understood == nil {
		return set
	}
	for name, value := range set {
		if changed(name) {
			set[name] = k.Understood(name, value)
		}
	}
	return set
}

// Apply returns the configuration that results from changing set. An error is an *apierror.Error.
func (c ConfigChange) Apply(set map[string]string, keys ConfigKeys) (map[string]string, error) {
	if c.whole {
		return wholeSet(c.ops, keys)
	}
	return applyOps(set, c.ops, keys)
}

func (e *Endpoint) incrementalAlterConfigs(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	return AnswerIncrementalAlterConfigs(ctx, req, e.alter)
}

// AnswerIncrementalAlterConfigs passes the well-formed changes of a request to alter.
// It fails only when ctx ends.
func AnswerIncrementalAlterConfigs(ctx context.Context, req *kmsg.IncrementalAlterConfigsRequest, alter Alter) (kmsg.Response, error) {
	changes := make([]ConfigChange, len(req.Resources))
	for i, r := range req.Resources {
		var k keyCheck
		for _, op := range r.Configs {
			k.add(op.Name, op.Op != kmsg.IncrementalAlterConfigOpDelete && op.Value == nil)
		}
		changes[i] = ConfigChange{ConfigResource: ConfigResource{r.ResourceType, r.ResourceName}, Refused: k.err, ops: r.Configs}
	}
	rows, err := alterAll(ctx, changes, req.ValidateOnly, alter)
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	for i, r := range req.Resources {
		row := kmsg.NewIncrementalAlterConfigsResponseResource()
		row.ResourceType, row.ResourceName = r.ResourceType, r.ResourceName
		row.ErrorCode, row.ErrorMessage = int16(rows[i].Error), message(rows[i])
		resp.Resources = append(resp.Resources, row)
	}
	return resp, nil
}

func (e *Endpoint) alterConfigs(ctx context.Context, req *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	return AnswerAlterConfigs(ctx, req, e.alter)
}

// AnswerAlterConfigs is like AnswerIncrementalAlterConfigs, but replaces whole configurations.
func AnswerAlterConfigs(ctx context.Context, req *kmsg.AlterConfigsRequest, alter Alter) (kmsg.Response, error) {
	changes := make([]ConfigChange, len(req.Resources))
	for i, r := range req.Resources {
		var k keyCheck
		c := ConfigChange{ConfigResource: ConfigResource{r.ResourceType, r.ResourceName}, whole: true}
		for _, set := range r.Configs {
			k.add(set.Name, set.Value == nil)
			c.ops = append(c.ops, kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: set.Name, Value: set.Value})
		}
		c.Refused = k.err
		changes[i] = c
	}
	rows, err := alterAll(ctx, changes, req.ValidateOnly, alter)
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	for i, r := range req.Resources {
		row := kmsg.NewAlterConfigsResponseResource()
		row.ResourceType, row.ResourceName = r.ResourceType, r.ResourceName
		row.ErrorCode, row.ErrorMessage = int16(rows[i].Error), message(rows[i])
		resp.Resources = append(resp.Resources, row)
	}
	return resp, nil
}

// keyCheck refuses duplicate keys and missing values.
type keyCheck struct {
	seen map[string]bool
	err  error // the first refusal
}

func (k *keyCheck) add(name string, null bool) {
	switch {
	case k.err != nil:
	case k.seen[name]:
		k.err = apierror.New(kafka.InvalidRequest, "Error due to duplicate config keys: %s", name)
	case null:
		k.err = apierror.New(kafka.InvalidRequest, "Null value not supported for : %s", name)
	}
	if k.seen == nil {
		k.seen = map[string]bool{}
	}
	k.seen[name] = true
}

// alterAll applies the changes and returns a row for each. It fails only when ctx ends.
func alterAll(ctx context.Context, changes []ConfigChange, validateOnly bool, alter Alter) ([]events.RowError, error) {
	count := map[ConfigResource]int{}
	for _, c := range changes {
		count[c.ConfigResource]++
	}
	rows := make([]events.RowError, len(changes))
	var accepted []ConfigChange
	var at []int // indexes into rows
	for i, c := range changes {
		if count[c.ConfigResource] > 1 {
			rows[i] = apierror.Row(kafka.InvalidRequest, "the resource %q is in the request %d times", c.Name, count[c.ConfigResource])
			continue
		}
		if c.Refused != nil {
			rows[i] = apierror.RowOf(c.Refused)
			continue
		}
		accepted, at = append(accepted, c), append(at, i)
	}
	for i, err := range alter(ctx, accepted, validateOnly) {
		rows[at[i]] = apierror.RowOf(err)
	}
	return rows, ctx.Err()
}

// alter implements Alter. The changes that need ZooKeeper go there together.
func (e *Endpoint) alter(ctx context.Context, changes []ConfigChange, validateOnly bool) []error {
	errs := make([]error, len(changes))
	var edits []ConfigEdit
	var at []int // indexes into errs
	whyNot := func(map[string]string) string { return "" }
	if e.loadCheck != nil {
		whyNot = e.loadCheck(ctx)
	}
	for i, c := range changes {
		var keys *ConfigKeys
		if keys, errs[i] = e.beginChange(c, validateOnly); keys != nil {
			change := func(set map[string]string) (map[string]string, error) { return c.applyLoadable(set, *keys, whyNot) }
			edits, at = append(edits, ConfigEdit{Topic: c.Name, Change: change}), append(at, i)
		}
	}
	if len(edits) == 0 {
		return errs
	}
	if err := e.reads.enter(ctx); err != nil {
		for _, i := range at {
			errs[i] = err
		}
		return errs
	}
	defer e.reads.leave()
	for i, err := range e.configs.Alter(ctx, edits, validateOnly) {
		errs[at[i]] = err
	}
	return errs
}

// applyLoadable is Apply, but refuses a change after which a broker could not load the topic. A fault that the topic
// has already does not block other changes.
func (c ConfigChange) applyLoadable(set map[string]string, keys ConfigKeys, whyNot func(map[string]string) string) (map[string]string, error) {
	if c.Type != kmsg.ConfigResourceTypeTopic {
		return c.Apply(set, keys)
	}
	already := whyNot(set)
	after, err := c.Apply(set, keys)
	if err != nil {
		return nil, err
	}
	if why := whyNot(after); why != "" && why != already {
		return nil, apierror.New(kafka.InvalidConfig, "%s", why)
	}
	return after, nil
}

// beginChange returns the keys of a resource that ZooKeeper stores. It settles any other change itself.
func (e *Endpoint) beginChange(c ConfigChange, validateOnly bool) (*ConfigKeys, error) {
	switch {
	case c.Type == kmsg.ConfigResourceTypeBroker && c.Name == "" && e.configs != nil:
		return new(e.configs.BrokerKeys()), nil
	case c.Type == kmsg.ConfigResourceTypeBroker:
		return nil, cmp.Or(e.ownBroker(c.Name), onlyThrottles(c))
	case c.Type == kmsg.ConfigResourceTypeBrokerLogger:
		if err := e.ownBroker(c.Name); err != nil {
			return nil, err
		}
		return nil, c.ApplyToLogger(e.log, validateOnly)
	case c.Type != kmsg.ConfigResourceTypeTopic || e.configs == nil:
		return nil, apierror.New(kafka.InvalidRequest, "the controller's port does not change the configuration of resources of type %d; ask a broker", c.Type)
	}
	if err := CheckTopicResource(c.Name); err != nil {
		return nil, err
	}
	if e.tiered() {
		return new(TieredTopicKeys()), nil
	}
	return new(TopicKeys()), nil
}

var throttleKeys = []string{"leader.replication.throttled.rate", "follower.replication.throttled.rate", "replica.alter.log.dirs.io.max.bytes.per.second"}

// onlyThrottles refuses a change that would have to take effect on the controller. A deletion
// needs none, since nothing is stored for the controller's id.
func onlyThrottles(c ConfigChange) error {
	for _, op := range c.ops {
		if op.Op != kmsg.IncrementalAlterConfigOpDelete && !slices.Contains(throttleKeys, op.Name) {
			return apierror.New(kafka.InvalidRequest, "configuration %s is read when the controller starts; change the controller's file and restart it", op.Name)
		}
	}
	return nil
}

// CheckTopicResource returns an *apierror.Error if name is not a valid topic name.
func CheckTopicResource(name string) error {
	if name == "" {
		return apierror.New(kafka.InvalidRequest, "the topic name is empty")
	}
	if why := kafka.ValidTopicName(name); why != "" {
		return apierror.New(kafka.UnknownTopicOrPartition, "%s", why)
	}
	return nil
}

// wholeSet returns the configuration that consists of ops alone.
func wholeSet(ops []kmsg.IncrementalAlterConfigsRequestResourceConfig, keys ConfigKeys) (map[string]string, error) {
	after := make(map[string]string, len(ops))
	for _, op := range ops {
		after[op.Name] = *op.Value
	}
	if why := keys.Check(after); why.Error != kafka.NoError {
		return nil, &apierror.Error{RowError: why}
	}
	return keys.normalize(after, func(string) bool { return true }), nil
}

// applyOps returns set after incremental changes. Other keys are kept, even unknown ones.
func applyOps(set map[string]string, ops []kmsg.IncrementalAlterConfigsRequestResourceConfig, keys ConfigKeys) (map[string]string, error) {
	after := make(map[string]string, len(set))
	maps.Copy(after, set)
	seen := map[string]bool{}
	for _, op := range ops {
		seen[op.Name] = true
		if why := applyOp(after, op, keys); why.Error != kafka.NoError {
			return nil, &apierror.Error{RowError: why}
		}
	}
	// Check only the changed keys, and the two compaction lags, which must agree.
	touched := map[string]string{}
	for name, value := range after {
		if seen[name] || strings.HasSuffix(name, ".compaction.lag.ms") {
			touched[name] = value
		}
	}
	if why := keys.Check(touched); why.Error != kafka.NoError {
		return nil, &apierror.Error{RowError: why}
	}
	return keys.normalize(after, func(name string) bool { return seen[name] }), nil
}

func applyOp(set map[string]string, op kmsg.IncrementalAlterConfigsRequestResourceConfig, keys ConfigKeys) events.RowError {
	switch op.Op {
	case kmsg.IncrementalAlterConfigOpSet:
		set[op.Name] = *op.Value
		return events.RowError{}
	case kmsg.IncrementalAlterConfigOpDelete:
		delete(set, op.Name)
		return events.RowError{}
	case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
	default:
		return apierror.Row(keys.BadOperation, "unknown operation %d on configuration %q", op.Op, op.Name)
	}
	def, list, known := keys.Find(op.Name)
	switch {
	case !known:
		return apierror.Row(kafka.UnknownServerError, "there is no configuration %q here", op.Name)
	case !list:
		return apierror.Row(kafka.InvalidConfig, "configuration %s is not a list, so nothing can be appended or subtracted", op.Name)
	}
	present, ok := set[op.Name]
	if !ok {
		present = def
	}
	items, given := listItems(present), listItems(*op.Value)
	if op.Op == kmsg.IncrementalAlterConfigOpSubtract {
		items = slices.DeleteFunc(items, func(s string) bool { return slices.Contains(given, s) })
	} else {
		for _, s := range given {
			if !slices.Contains(items, s) {
				items = append(items, s)
			}
		}
	}
	set[op.Name] = strings.Join(items, ",")
	return events.RowError{}
}

func listItems(value string) []string {
	return kafka.TopicConfig{Type: kafka.ListConfig}.Items(value)
}
