package brokerport_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/admin/accounts"
	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// locked is a broker's port and a controller's port with one authorizer. Both know the topics
// orders and secret. A client's id serves as its user name, and admin is a super user.
type locked struct {
	*broker
	authorizer     *authorizer.Authorizer
	controller     *endpoint.Endpoint
	ports          map[string]servedPort // "broker" and "controller"
	orders, secret topic
	users          int
}

type servedPort struct {
	addr  string
	table []wire.APIVersion
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// simulatedLoop runs a controller on the caller's goroutine.
type simulatedLoop struct {
	t     *testing.T
	mu    sync.Mutex
	world *sim.World
}

const controllerID = 900

func (l *simulatedLoop) Put(ev events.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.world.Candidate(controllerID).Put(ev)
	if err := l.world.Settle(); err != nil {
		l.t.Error(err)
	}
}

// noOverrides accepts every change of a topic's configuration and stores none.
type noOverrides struct{ endpoint.Configs }

func (noOverrides) Topic(context.Context, string) (map[string]string, error) { return nil, nil }

func (noOverrides) Alter(_ context.Context, edits []endpoint.ConfigEdit, _ bool) []error {
	return make([]error, len(edits))
}

func newLocked(t *testing.T, allowIfNoACL bool) *locked {
	l := &locked{broker: start(t, brokerOptions{id: 1}), ports: map[string]servedPort{}}
	l.authorizer = authorizer.New(authorizer.Options{Policy: acls.Policy{SuperUsers: []string{"User:admin"}, AllowIfNoACL: allowIfNoACL}, Store: l.store})
	self := kafka.Broker{ID: controllerID, Endpoints: l.asBroker().Endpoints}
	loop := &simulatedLoop{t: t, world: must(sim.NewWorld(1, controller.Options{Self: &self, Version: kafka.V3_9IV0, DeleteTopics: true}))}
	if err := errors.Join(l.authorizer.Load(t.Context()), loop.world.Start(1, nil)); err != nil {
		t.Fatal(err)
	}
	loop.Put(events.Startup{})
	e := endpoint.Mount(endpoint.Options{ID: controllerID, Listener: listener, Loop: loop, Authorizer: l.authorizer, Configs: noOverrides{},
		Accounts: accounts.New(l.store), AutoTopic: &events.NewTopic{Partitions: 1, ReplicationFactor: 1},
		Producers: brokerport.NewProducerIDs(func(context.Context) (zkpaths.ProducerBlock, error) { return zkpaths.ProducerBlock{End: 999}, nil })})
	t.Cleanup(e.Close)
	l.controller = e
	l.ports["controller"] = servePort(t, e, e.Table())
	l.ports["broker"] = l.serveBrokerPort(t, brokerport.Options{Controller: e})
	created := l.ports["controller"].as(t, "admin").ask(sample(kmsg.CreateTopics, 7, "orders", "secret")).(*kmsg.CreateTopicsResponse)
	l.orders, l.secret = topic{"orders", created.Topics[0].TopicID, 1}, topic{"secret", created.Topics[1].TopicID, 1}
	l.registered(t)
	l.lead(t, l.orders, l.secret, topic{kafka.OffsetsTopic, kafka.TopicID{15: 7}, 1})
	admin := l.ports["broker"].as(t, "admin")
	for deadline := time.Now().Add(time.Minute); len(errorCodes(admin.ask(sample(kmsg.OffsetFetch, 7, "orders")))) > 0; {
		if time.Now().After(deadline) {
			t.Fatal("the group coordinator does not start")
		}
	}
	return l
}

func (l *locked) serveBrokerPort(t *testing.T, o brokerport.Options) servedPort {
	if o.Store == nil {
		o.Store = l.store
	}
	o.Node, o.Authorizer, o.TopicID = l.Node, l.authorizer, func() kafka.TopicID { return kafka.TopicID{9} }
	port := must(brokerport.New(o))
	t.Cleanup(port.Close)
	return servePort(t, port.Listener(listener), port.Table())
}

// servePort serves h. The sender of an Envelope is anonymous.
func servePort(t *testing.T, h wire.Handler, table []wire.APIVersion) servedPort {
	var last atomic.Value
	s := wire.Serve(must(net.Listen("tcp", "127.0.0.1:0")), wire.HandlerFunc(func(ctx context.Context, r *wire.Request) {
		if kmsg.Key(r.Key) == kmsg.ControlledShutdown && r.Version == 0 { // its header has no client id
			r.ClientID, _ = last.Load().(string)
		}
		last.Store(r.ClientID)
		if !r.Forwarded && r.ClientID != "" {
			r.Principal = "User:" + r.ClientID
		}
		h.Handle(ctx, r)
	}), wire.ServerOptions{Table: table, OpenEnvelopes: true, EnvelopePrincipals: true})
	t.Cleanup(s.Close)
	return servedPort{s.Addr().String(), table}
}

// grant creates ACLs of the form "[!]OPERATION TYPE [NAME [HOST]]". "!" denies, and a name
// that ends in "..." is a prefix.
func (l *locked) grant(t *testing.T, principal string, rights ...string) {
	t.Helper()
	var bindings []acls.Binding
	for _, right := range rights {
		b := acls.Binding{Entry: acls.Entry{Principal: principal}}
		right, b.Deny = strings.CutPrefix(right, "!")
		fields := []string{"", "", acls.ClusterName, acls.Wildcard}
		copy(fields, strings.Fields(right))
		b.Operation, b.Type, b.Host = must(kmsg.ParseACLOperation(fields[0])), must(kmsg.ParseACLResourceType(fields[1])), fields[3]
		b.Name, b.Prefixed = strings.CutSuffix(fields[2], "...")
		bindings = append(bindings, b)
	}
	if err := errors.Join(l.authorizer.Create(t.Context(), bindings...)...); err != nil {
		t.Fatal(err)
	}
}

// user returns the name of a new user with the given rights.
func (l *locked) user(t *testing.T, rights ...string) string {
	l.users++
	name := "u" + strconv.Itoa(l.users)
	l.grant(t, "User:"+name, rights...)
	return name
}

// caller is a user's connection.
type caller struct {
	*wire.Conn
	t *testing.T
}

func (d servedPort) as(t *testing.T, user string) caller {
	conn := must(wire.Dial(t.Context(), d.addr, wire.DialOptions{ClientID: user}))
	t.Cleanup(func() { conn.Close() })
	return caller{conn, t}
}

func (c caller) try(req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	return c.Request(ctx, req)
}

func (c caller) ask(req kmsg.Request) kmsg.Response {
	c.t.Helper()
	resp, err := c.try(req)
	if err != nil {
		c.t.Fatal(err)
	}
	return resp
}

// expect checks the names and error codes in the response, and the values of further fields.
func (c caller) expect(req kmsg.Request, want string, fields ...string) {
	c.t.Helper()
	var got []string
	walk(reflect.ValueOf(c.ask(req)), "", func(name string, v reflect.Value) {
		if slices.Contains(fields, name) || !v.IsZero() && slices.Contains([]string{"Topic", "Group", "ResourceName", "ErrorCode"}, name) {
			got = append(got, fmt.Sprint(v))
		}
	})
	if got := strings.Join(got, " "); got != want {
		c.t.Errorf("%s v%d: got %q, want %q", kmsg.NameForKey(req.Key()), req.GetVersion(), got, want)
	}
}

// errorCodes returns the distinct error codes in a response.
func errorCodes(resp kmsg.Response) (codes []int64) {
	walk(reflect.ValueOf(resp), "", func(name string, v reflect.Value) {
		if name == "ErrorCode" && !v.IsZero() && !slices.Contains(codes, v.Int()) {
			codes = append(codes, v.Int())
		}
	})
	return codes
}

// walk visits the scalar fields of v that are not null.
func walk(v reflect.Value, name string, visit func(name string, v reflect.Value)) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Invalid:
	case reflect.Struct:
		for i := range v.NumField() {
			walk(v.Field(i), v.Type().Field(i).Name, visit)
		}
	case reflect.Slice:
		for i := range v.Len() {
			walk(v.Index(i), name, visit)
		}
	default:
		visit(name, v)
	}
}

// sample returns a request about partition 0 of topics, the group g and the transactional id tx.
func sample(key kmsg.Key, version int16, topics ...string) kmsg.Request {
	req := key.Request()
	req.SetVersion(version)
	fillSample(reflect.ValueOf(req).Elem(), topics)
	return req
}

func fillSample(v reflect.Value, topics []string) {
	values := map[string][]any{"Group": {"g"}, "Groups": {[]string{"g"}}, "CoordinatorKey": {"g"}, "CoordinatorKeys": {[]string{"g"}},
		"TransactionalID": {"tx"}, "TransactionalIDs": {[]string{"tx"}}, "TopicNames": {topics}, "Partitions": {[]int32{0}},
		"ResourceType": {kmsg.ConfigResourceTypeTopic}, "Acks": {int16(1)}, "Records": {batch("x")}, "ReplicaID": {int32(-1)},
		"PartitionMaxBytes": {int32(1 << 20)}, "NumPartitions": {int32(1)}, "ReplicationFactor": {int16(1)}, "Timestamp": {int64(-1)}}
	if len(topics) > 0 {
		values["Topic"], values["ResourceName"] = []any{topics[0], &topics[0]}, []any{topics[0]}
	}
	for i := range v.NumField() {
		name, f := v.Type().Field(i).Name, v.Field(i)
		addRow := func(topics ...string) {
			row := reflect.New(f.Type().Elem())
			row.Interface().(interface{ Default() }).Default()
			fillSample(row.Elem(), topics)
			f.Set(reflect.Append(f, row.Elem()))
		}
		switch at := slices.IndexFunc(values[name], func(x any) bool { return reflect.TypeOf(x) == f.Type() }); {
		case at >= 0:
			f.Set(reflect.ValueOf(values[name][at]))
		case name == "Dirs":
			addRow(topics...)
		case name == "Topics" || name == "Resources":
			for _, topic := range topics {
				addRow(topic)
			}
		case slices.Contains([]string{"Partitions", "Groups", "Creations", "Filters", "Entries", "Deletions", "Markers"}, name):
			addRow(topics...)
		}
	}
}

// with returns req after an edit.
func with[R kmsg.Request](req kmsg.Request, edit func(R)) kmsg.Request {
	edit(req.(R))
	return req
}
