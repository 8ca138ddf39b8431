package nodes

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// productionRig has two brokers with SASL, an authorizer and a control plane listener, and the topic t, which broker 1
// leads. The user kafka is a super user, and the user modest has only ClusterAction.
type productionRig struct {
	witnessRig
	ports *portWall
}

const controlPort, internalPort = "CONTROL", "INTERNAL"

var productionListeners = []string{controlPort, internalPort}

func loginAs(user string) string {
	return `PlainLoginModule required username="` + user + `" password="pw" user_kafka="pw" user_modest="pw";`
}

// productionSettings returns those of a node that logs in as user.
func productionSettings(user string, isController bool, more map[string]string) *nodesecurity.Settings {
	keys := map[string]string{
		"listener.security.protocol.map": "CONTROL:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT",
		"control.plane.listener.name":    controlPort, "inter.broker.listener.name": internalPort,
		"sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN", "connection.failed.authentication.delay.ms": "0",
		"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:kafka",

		"listener.name.control.plain.sasl.jaas.config":  loginAs(user),
		"listener.name.internal.plain.sasl.jaas.config": loginAs(user),
	}
	maps.Copy(keys, more)
	return must(nodesecurity.Load(nodesecurity.Source{Keys: keys, Listeners: productionListeners, ControllerOnly: isController}))
}

// withProductionRig starts the brokers. The test starts the controller.
func withProductionRig(t *testing.T, test func(*productionRig)) {
	withRunRig(t, func(base runRig) {
		r := &productionRig{witnessRig{runRig: base, zkLines: [3]*zkLine{{}, {}, {}}}, &portWall{states: map[string]portState{}}}
		ctx, cancel := context.WithTimeout(r.Context(), 5*time.Minute) // some tests outlast the rig's limit
		defer cancel()
		r.ctx = ctx
		r.write(zkpaths.Create, zkpaths.ACLs+"/Cluster/kafka-cluster",
			`{"version":1,"acls":[{"principal":"User:modest","permissionType":"Allow","operation":"ClusterAction","host":"*"}]}`)
		r.start(1)
		r.start(2)
		test(r)
	})
}

func (r *productionRig) start(id kafka.BrokerID) {
	settings := brokerport.Settings{"control.plane.listener.name": controlPort, "inter.broker.listener.name": internalPort}
	r.stop[id] = r.startBroker(id, "3.9", settings, func(o *brokernode.BrokersOptions) {
		b := &o.Brokers[0]
		b.Broker.Endpoints = []kafka.Endpoint{{Listener: controlPort, Host: "127.0.0.1", Port: 100 + int32(id)}}
		b.Bind = []string{nodenet.Address(b.Broker.Endpoints[0])}
		b.AddListener(internalPort, "127.0.0.1", 200+int(id))
		o.Security = productionSettings("kafka", false, r.brokerKeys)
		r.zkLines[id].carry(&o.ZooKeeper)
		o.ZooKeeper.SessionTimeout = [3]time.Duration{1: sessionOf1, 2: sessionOf2}[id]
	})
}

// lead starts the controller, and creates t.
func (r *productionRig) lead(security *nodesecurity.Settings, edits ...func(*controllernode.ControllerOptions)) {
	r.controller = r.startController(1000, append(edits, r.ports.around, func(o *controllernode.ControllerOptions) {
		o.Security, o.Listeners = security, nil
		for _, name := range productionListeners {
			o.Listeners = append(o.Listeners, nodenet.Listener{Name: name, Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: name, Host: "127.0.0.1"}}})
		}
	})...)
	r.untilReady(r.controller, 2)
	time.Sleep(15 * time.Second) // to find out whether a port drops packets
	r.write(zkpaths.Create, zkpaths.TopicPath("t"), `{"version":1,"partitions":{"0":[1,2]}}`)
	time.Sleep(time.Second)
	r.wantState("at first", 1, 1, 2)
}

func (r *productionRig) wantNoLine(words ...string) {
	r.Helper()
	if lines := r.lines(words...); lines != nil {
		r.Errorf("the log has %q", lines)
	}
}

type portState int

const (
	portOpen portState = iota
	portRefuses
	portDrops // new connections hang, and nothing arrives on the old ones
)

// portWall stands between the controller and the two listeners of the brokers, and notes the requests on each.
type portWall struct {
	mu       sync.Mutex
	states   map[string]portState
	conns    []wallConn
	requests []seenRequest
}

type seenRequest struct {
	listener, name, clientID string
}

type wallConn struct {
	net.Conn
	wall     *portWall
	listener string
}

func (w *portWall) around(o *controllernode.ControllerOptions) {
	dial := o.Network.Dial
	o.Network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		port := must(strconv.Atoi(address[strings.LastIndex(address, ":")+1:]))
		listener := map[int]string{1: controlPort, 2: internalPort}[port/100]
		switch w.state(listener) {
		case portDrops:
			<-ctx.Done()
			return nil, ctx.Err()
		case portRefuses:
			return nil, errors.New("connection refused")
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.conns = append(w.conns, wallConn{conn, w, listener})
		return w.conns[len(w.conns)-1], nil
	}
}

func (w *portWall) state(listener string) portState {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.states[listener]
}

func (w *portWall) set(listener string, state portState) {
	w.mu.Lock()
	w.states[listener] = state
	conns := slices.Clone(w.conns)
	w.mu.Unlock()
	for _, c := range conns {
		if c.listener == listener && state == portRefuses {
			c.Close()
		}
	}
	synctest.Wait()
}

func (c wallConn) Write(p []byte) (int, error) {
	if c.wall.state(c.listener) == portDrops {
		return len(p), nil
	}
	const header = 14 // the size, the key, the version, the correlation id and the length of the client id
	if len(p) >= header && int(binary.BigEndian.Uint32(p)) == len(p)-4 {
		idLength := max(0, int(int16(binary.BigEndian.Uint16(p[header-2:]))))
		c.wall.mu.Lock()
		c.wall.requests = append(c.wall.requests, seenRequest{c.listener, kmsg.NameForKey(int16(p[5])), string(p[header:][:idLength])})
		c.wall.mu.Unlock()
	}
	return c.Conn.Write(p)
}

// take returns the requests on a listener, apart from those that every connection has, and forgets them.
func (w *portWall) take(listener string) map[string]seenRequest {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	byName := map[string]seenRequest{}
	w.requests = slices.DeleteFunc(w.requests, func(r seenRequest) bool {
		if r.listener == listener && r.name != "ApiVersions" && !strings.HasPrefix(r.name, "SASL") {
			byName[r.name] = r
		}
		return r.listener == listener
	})
	return byName
}
