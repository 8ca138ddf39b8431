package nodes

import (
	"maps"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// secured gives a controller the listeners of the rig's brokers, and their settings but for some keys.
func (r runRig) secured(keys map[string]string) func(*controllernode.ControllerOptions) {
	return func(o *controllernode.ControllerOptions) {
		o.Security, o.Listeners = r.settings("node", keys), nil
		for _, name := range rigListeners {
			o.Listeners = append(o.Listeners, nodenet.Listener{Name: name, Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: name, Host: "127.0.0.1"}}})
		}
	}
}

func TestControllerWithoutTheBrokersLoginStaysOnStandby(t *testing.T) {
	const protocols, clientAuth = "listener.security.protocol.map", "listener.name.internal.ssl.client.auth"
	noAuthorizer := map[string]string{"authorizer.class.name": "", "super.users": ""}
	for name, c := range map[string]struct {
		key, value string
		listener   int // the index of the one that is too open
		remedy     string
	}{
		"no password":    {protocols, "CLIENT:PLAINTEXT,INTERNAL:SSL", 0, "CLIENT:SASL_SSL"},
		"no certificate": {clientAuth, "none", 1, clientAuth + "=required"},
	} {
		t.Run(name, func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				r.brokerKeys = map[string]string{clientAuth: "required"} // as "broker --config" describes its file
				r.broker(1, r.settings("node", noAuthorizer))
				r.until("the broker is registered", func() bool { return r.node(zkpaths.BrokerPath(1)).Data != nil })
				keys := maps.Clone(noAuthorizer)
				keys[c.key] = c.value
				weak := r.startController(900, r.secured(keys))
				time.Sleep(4 * probeInterval)
				if id := r.holder(); id != kafka.NoController {
					t.Fatalf("controller %d is active", id)
				}
				r.loggedOnce("staying on standby", c.remedy)
				stranger := []*wire.ClientSecurity{nil, {TLS: r.ca.Config()}}[c.listener]
				if r.admits(nodenet.Address(weak.Advertised()[c.listener]), stranger) {
					t.Error("a client without a login is served")
				}
				r.untilReady(r.startController(901, r.secured(noAuthorizer)), 1)
			})
		})
	}
}

func TestControllerSeesADynamicDemandForCertificates(t *testing.T) {
	for _, key := range []string{"listener.name.internal.ssl.client.auth", "ssl.client.auth"} {
		t.Run(key, func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				keys := map[string]string{"authorizer.class.name": "", "super.users": ""}
				for _, path := range []string{"/config", "/config/brokers"} {
					r.write(zkpaths.Create, path, "")
				}
				r.write(zkpaths.Create, zkpaths.BrokerConfigPath(1), string(zkpaths.EncodeConfig(map[string]string{key: "required"})))
				r.broker(1, r.settings("node", keys))
				r.until("the broker is registered", func() bool { return r.node(zkpaths.BrokerPath(1)).Data != nil })
				weakKeys := maps.Clone(keys)
				weakKeys["listener.name.internal.ssl.client.auth"] = "none"
				weak := r.startController(900, r.secured(weakKeys))
				time.Sleep(4 * probeInterval)
				r.loggedOnce("staying on standby", "requires no client certificate")
				if r.admits(nodenet.Address(weak.Advertised()[1]), &wire.ClientSecurity{TLS: r.ca.Config()}) {
					t.Fatal("a client without a certificate is served")
				}
				r.untilReady(r.startController(901, r.secured(keys)), 1)
			})
		})
	}
}

func TestPrefixedACLsAreRefusedBeforeProtocol2(t *testing.T) {
	for version, want := range map[kafka.ProtocolVersion]kafka.ErrorCode{kafka.V1_1IV0: kafka.UnsupportedVersion, kafka.V2_1IV0: kafka.NoError} {
		create := func(r runRig, at string) {
			literal := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "pay",
				ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", Host: "*",
				Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeDeny}
			prefixed := literal
			prefixed.ResourcePatternType = kmsg.ACLResourcePatternTypePrefixed
			req := &kmsg.CreateACLsRequest{Version: 2, Creations: []kmsg.CreateACLsRequestCreation{prefixed, literal}}
			rows := r.ask(at, "admin", req).(*kmsg.CreateACLsResponse).Results
			if kafka.ErrorCode(rows[0].ErrorCode) != want || rows[1].ErrorCode != 0 {
				t.Errorf("%v: got %+v, want %v for the first alone", version, rows, want)
			}
			if stored := r.node(zkpaths.ExtendedACLs+"/prefixed/Topic/pay").Code == zkpaths.OK; stored != (want == kafka.NoError) {
				t.Errorf("%v: the prefixed ACL is stored: %t", version, stored)
			}
		}
		withRunRig(t, func(r runRig) {
			c := r.startController(900, r.secured(nil), givenVersion(version))
			r.untilReady(c, 0)
			create(r, nodenet.Address(c.Advertised()[0]))
		})
		withRunRig(t, func(r runRig) {
			plan := r.plan(1)
			plan.Broker.Version, plan.OffersRelease = version, true
			at := r.brokerOfPlan(plan, r.settings("node", nil))
			r.until("the broker is registered", func() bool { return r.node(zkpaths.BrokerPath(1)).Data != nil })
			create(r, at)
		})
	}
}
