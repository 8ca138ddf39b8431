package configs

import (
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Voter is a KRaft controller.
type Voter struct {
	ID      kafka.BrokerID
	Address string // HOST:PORT
}

func (v Voter) String() string { return fmt.Sprintf("%d@%s", v.ID, v.Address) }

var hostName = regexp.MustCompile(`^[\w.:%-]+$`)

// ParseVoters reads ID@HOST:PORT[,ID@HOST:PORT...], as controller.quorum.voters has it.
func ParseVoters(list string) (voters []Voter, _ error) {
	for text := range strings.SplitSeq(list, ",") {
		idText, address, _ := strings.Cut(strings.TrimSpace(text), "@")
		id, idErr := strconv.ParseUint(idText, 10, 31)
		host, portText, _ := net.SplitHostPort(address)
		port, portErr := strconv.ParseUint(portText, 10, 16)
		v := Voter{kafka.BrokerID(id), net.JoinHostPort(host, portText)}
		switch {
		case idErr != nil || portErr != nil || port == 0 || !hostName.MatchString(host):
			return nil, fmt.Errorf("%q is not ID@HOST:PORT, such as 3000@c1:9093", text)
		case net.ParseIP(host).IsUnspecified():
			return nil, fmt.Errorf("brokers cannot connect to %s; give the controller's host name", host)
		case slices.ContainsFunc(voters, func(other Voter) bool { return other.ID == v.ID || other.Address == v.Address }):
			return nil, fmt.Errorf("%v repeats an id or an address; give each controller its own", v)
		}
		voters = append(voters, v)
	}
	return voters, nil
}

// Quorum returns the controllers that a server's file names, or nil, and whether their listener has TLS.
func Quorum(f *readiness.File) (voters []Voter, useTLS bool) {
	voters, _ = ParseVoters(get(f, keyVoters))
	listener, _, _ := strings.Cut(strings.ToUpper(get(f, keyNames)), ",")
	return voters, hasTLS(f.Protocol(strings.TrimSpace(listener)))
}
