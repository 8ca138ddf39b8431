package doctor

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var securedBroker = kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{
	{Protocol: kafka.SSL, Host: "internal", Port: 1}, {Protocol: kafka.SSL, Host: "tls", Port: 2}, {Protocol: kafka.SASLSSL, Host: "sasl", Port: 3}}}

func TestOneListenerIsEnoughForAClient(t *testing.T) {
	for protocol, works := range map[kafka.SecurityProtocol]bool{kafka.SSL: true, kafka.SASLSSL: false, kafka.Plaintext: false} {
		c := Client{Protocol: protocol, Ask: func(_ context.Context, address string) error {
			if address != "tls:2" {
				return errors.New("refused")
			}
			return nil
		}}
		if err := c.AskEach(t.Context(), []kafka.Broker{securedBroker})[1]; (err == nil) != works {
			t.Errorf("%s: %v", protocol, err)
		}
	}
}

func TestCommandsForSecuredBrokers(t *testing.T) {
	b := zkmeta.Broker{ID: 1}
	b.Status, b.Payload.Broker = zkmeta.Present, securedBroker
	for want, client := range map[string]*Client{
		"--bootstrap-server sasl:3 --command-config client.properties": nil,
		"--bootstrap-server internal:1 --command-config mine":          {File: "mine", Protocol: kafka.SSL},
	} {
		c := &check{facts: &facts{cluster: &zkmeta.Cluster{Brokers: []zkmeta.Broker{b}}}, Options: Options{Client: client}}
		if got := c.viaBrokers("elect"); !strings.HasSuffix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
