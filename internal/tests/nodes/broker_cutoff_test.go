package nodes

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const controlPlaneKey = "control.plane.listener.name"

// cutOffRig has broker 1, which knows the topic t and whose line to ZooKeeper can be cut.
type cutOffRig struct {
	runRig
	line       *zkLine
	passOne    *atomic.Bool // lets the next connection bypass the line
	controller runningController
	broker     string // its address
	control    string // that of its listener CONTROL, which it has if the settings name a control plane
	stopBroker func()
}

func withCutOffRig(t *testing.T, settings brokerport.Settings, test func(cutOffRig)) {
	withRunRig(t, func(r runRig) {
		c := cutOffRig{runRig: r, line: new(zkLine), passOne: new(atomic.Bool)}
		c.stopBroker = r.startBroker(1, "3.9", settings, func(o *brokernode.BrokersOptions) {
			if settings[controlPlaneKey] != "" {
				o.Brokers[0].AddListener("CONTROL", "127.0.0.1", 0)
			}
			direct := o.ZooKeeper.Dialer
			c.line.carry(&o.ZooKeeper)
			carried := o.ZooKeeper.Dialer
			o.ZooKeeper.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
				if c.passOne.Swap(false) {
					return direct(ctx, network, address)
				}
				return carried(ctx, network, address)
			}
		})
		endpoints := must(zkpaths.DecodeBroker(1, r.node(zkpaths.BrokerPath(1)).Data)).Endpoints
		c.broker = nodenet.Address(endpoints[0])
		c.controller = r.startController(1000, func(o *controllernode.ControllerOptions) {
			if len(endpoints) > 1 {
				c.control = nodenet.Address(endpoints[1])
				o.Listeners = append(o.Listeners, nodenet.Listener{Name: "CONTROL", Bind: "127.0.0.1:0",
					Advertise: []kafka.Endpoint{{Listener: "CONTROL", Host: "127.0.0.1"}}})
			}
		})
		r.untilReady(c.controller, 1)
		r.createDefault(c.controller, "t")
		test(c)
	})
}

// learnOfExpiry lets the broker that is cut off find out that its session has expired, but not open another.
func (r cutOffRig) learnOfExpiry() {
	time.Sleep(time.Minute)
	r.passOne.Store(true)
	r.untilLogged("no ZooKeeper session yet")
}

// answerWithin returns the answer at an address, or nil if there is none in time. It closes the connection.
func (r cutOffRig) answerWithin(d time.Duration, at string, req kmsg.Request) kmsg.Response {
	ctx, cancel := context.WithTimeout(r.Context(), d)
	defer cancel()
	conn, err := wire.Dial(ctx, at, wire.DialOptions{Dialer: r.net.Dial})
	if err != nil {
		r.Error(err)
		return nil
	}
	defer conn.Close()
	resp, err := conn.Request(ctx, req)
	if err != nil && ctx.Err() == nil {
		r.Error(err)
	}
	return resp
}

func (r cutOffRig) brokerAnswers() bool {
	return r.answerWithin(time.Second, r.broker, &kmsg.ApiVersionsRequest{}) != nil
}

func configsOf(kind kmsg.ConfigResourceType, name string, keys ...string) *kmsg.DescribeConfigsRequest {
	return &kmsg.DescribeConfigsRequest{Version: 1, Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name, ConfigNames: keys}}}
}

func offsetInZooKeeper() *kmsg.OffsetFetchRequest {
	return &kmsg.OffsetFetchRequest{Group: "g", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}}
}

func TestCutOffBrokerDescribesItselfFromMemory(t *testing.T) {
	withCutOffRig(t, nil, func(r cutOffRig) {
		const key = "message.max.bytes"
		r.answerWithin(time.Second, r.broker, &kmsg.AlterConfigsRequest{Resources: []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker,
			Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: key, Value: new("777")}}}}})
		synctest.Wait()
		r.line.cut(true)
		for _, when := range []string{"suspended", "expired"} {
			if synctest.Wait(); when == "expired" {
				r.learnOfExpiry()
			}
			for _, name := range []string{"1", ""} {
				resp, _ := r.answerWithin(time.Millisecond, r.broker, configsOf(kmsg.ConfigResourceTypeBroker, name, key)).(*kmsg.DescribeConfigsResponse)
				if resp == nil || len(resp.Resources[0].Configs) != 1 || *resp.Resources[0].Configs[0].Value != "777" {
					r.Errorf("%s: broker %q is described as %+v", when, name, resp)
				}
			}
		}
	})
}

func TestCutOffBrokerAnswersWhenZooKeeperIsBack(t *testing.T) {
	for name, expires := range map[string]bool{"same session": false, "new session": true} {
		t.Run(name, func(t *testing.T) {
			withCutOffRig(t, nil, func(r cutOffRig) {
				r.line.cut(true)
				configs, offsets := make(chan kmsg.Response, 1), make(chan kmsg.Response, 1)
				go func() { configs <- r.answerWithin(time.Hour, r.broker, configsOf(kmsg.ConfigResourceTypeTopic, "t")) }()
				go func() { offsets <- r.answerWithin(time.Hour, r.broker, offsetInZooKeeper()) }()
				if time.Sleep(2 * time.Second); expires {
					r.learnOfExpiry()
				}
				if len(configs)+len(offsets) > 0 {
					r.Error("the broker answered without ZooKeeper")
				}
				r.line.cut(false)
				if row := (<-configs).(*kmsg.DescribeConfigsResponse).Resources[0]; row.ErrorCode != 0 {
					r.Errorf("DescribeConfigs: %v", kafka.ErrorCode(row.ErrorCode))
				}
				// That is how version 0 says that there is no offset.
				if code := kafka.ErrorCode((<-offsets).(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0].ErrorCode); code != kafka.UnknownTopicOrPartition {
					r.Errorf("OffsetFetch: %v", code)
				}
			})
		})
	}
}

func TestRequestsThatWaitForZooKeeperUseUpTheThreads(t *testing.T) {
	for name, tc := range map[string]struct {
		settings brokerport.Settings
		threads  int
		req      kmsg.Request
		stop     bool
	}{
		"DescribeConfigs":  {nil, 8, configsOf(kmsg.ConfigResourceTypeTopic, "t"), false},
		"OffsetFetch":      {brokerport.Settings{"num.io.threads": "3"}, 3, offsetInZooKeeper(), false},
		"the broker stops": {nil, 8, offsetInZooKeeper(), true},
	} {
		t.Run(name, func(t *testing.T) {
			withCutOffRig(t, tc.settings, func(r cutOffRig) {
				r.line.cut(true)
				for i := range tc.threads {
					if !r.brokerAnswers() {
						r.Fatalf("the broker is silent after %d requests", i)
					}
					r.answerWithin(time.Second, r.broker, tc.req)
				}
				if time.Sleep(time.Minute); r.brokerAnswers() {
					r.Error("the broker answers without a free thread")
				}
				if tc.stop {
					began := time.Now()
					if r.stopBroker(); time.Since(began) > 2*stopTimeout {
						r.Errorf("it took %v to stop", time.Since(began))
					}
					return
				}
				r.line.cut(false)
				r.until("the broker answers again", r.brokerAnswers)
			})
		})
	}
}

func TestControlPlaneHasOneThreadOfItsOwn(t *testing.T) {
	settings := brokerport.Settings{controlPlaneKey: "CONTROL", "num.io.threads": "2"}
	controlAnswers := func(r cutOffRig) bool {
		return r.answerWithin(time.Millisecond, r.control, &kmsg.ApiVersionsRequest{}) != nil
	}
	t.Run("one request blocks it at once", func(t *testing.T) {
		withCutOffRig(t, settings, func(r cutOffRig) {
			r.server.Pause()
			r.answerWithin(time.Millisecond, r.control, configsOf(kmsg.ConfigResourceTypeTopic, "t"))
			if controlAnswers(r) {
				r.Error("the control plane answers while its thread waits")
			}
			r.answerWithin(time.Second, r.broker, offsetInZooKeeper())
			if !r.brokerAnswers() {
				r.Error("the control plane has used a thread of the other listeners")
			}
			r.server.Resume()
			r.until("the control plane answers again", func() bool { return controlAnswers(r) })
		})
	})
	t.Run("it outlasts the other listeners", func(t *testing.T) {
		withCutOffRig(t, settings, func(r cutOffRig) {
			r.line.cut(true)
			for range 2 {
				r.answerWithin(time.Second, r.broker, offsetInZooKeeper())
			}
			if data, control := r.brokerAnswers(), controlAnswers(r); data || !control {
				r.Errorf("the data listener answers: %v; the control plane answers: %v", data, control)
			}
		})
	})
}

// The session has not noticed yet that ZooKeeper is silent.
func TestBrokerWithASilentZooKeeperCountsAsCutOff(t *testing.T) {
	withCutOffRig(t, brokerport.Settings{"num.io.threads": "1"}, func(r cutOffRig) {
		r.server.Pause()
		defer r.server.Resume()
		if r.answerWithin(time.Second, r.broker, configsOf(kmsg.ConfigResourceTypeBroker, "1")) == nil {
			r.Error("the broker does not describe itself")
		}
		if r.answerWithin(time.Second, r.broker, offsetInZooKeeper()) != nil || r.brokerAnswers() {
			r.Error("the broker answers")
		}
	})
}

func TestRelayHoldsOneThreadOfACutOffBroker(t *testing.T) {
	withCutOffRig(t, brokerport.Settings{"num.io.threads": "2", "min.insync.replicas": "2"}, func(r cutOffRig) {
		at := nodenet.Address(r.controller.Advertised()[0])
		minISR := func() string {
			resp := r.answerWithin(time.Minute, at, configsOf(kmsg.ConfigResourceTypeTopic, "t", "min.insync.replicas"))
			return *resp.(*kmsg.DescribeConfigsResponse).Resources[0].Configs[0].Value
		}
		r.line.cut(true)
		var clients sync.WaitGroup
		for i := range 3 {
			clients.Go(func() { minISR() })
			clients.Go(func() {
				r.answerWithin(time.Minute, at, &kmsg.CreateTopicsRequest{Version: 5, TimeoutMillis: 1000,
					Topics: []kmsg.CreateTopicsRequestTopic{{Topic: fmt.Sprint("new", i), NumPartitions: 1, ReplicationFactor: 1}}})
			})
		}
		clients.Wait()
		if minISR(); !r.brokerAnswers() {
			r.Error("the controller has used up the broker's threads")
		}
		r.line.cut(false)
		r.until("the broker is asked again", func() bool { return minISR() == "2" })
	})
}
