package rehearsal

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/jsonerr"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// disguise makes a tree without the addresses and secrets of the original
// (docs/kraft.md#3-check-and-rehearse).
type disguise struct {
	ports     map[kafka.BrokerID]int32 // of the sink
	listener  string                   // for brokers whose listeners are unknown
	passwords *passwords
	aliases   map[string]int    // numbers the hosts and principals
	tokens    map[string]string // made-up ids by real id
}

func newDisguise(ports map[kafka.BrokerID]int32, listener string, p *passwords) *disguise {
	return &disguise{ports: ports, listener: listener, passwords: p, aliases: map[string]int{}, tokens: map[string]string{}}
}

var (
	// verbatim matches the znodes that hold only ids, numbers and names of topics.
	verbatim = regexp.MustCompile(`^/(brokers/topics/[^/]+(/partitions/[^/]+/state)?|admin/(reassign_partitions|preferred_replica_election)|` +
		`cluster/id|controller|controller_epoch|feature|latest_producer_id_block|migration|(isr_change|log_dir_event)_notification/[^/]+)$`)
	// needed matches the other znodes that a controller reads.
	needed = regexp.MustCompile(`^/([^/]+|brokers/(seqid|ids(/[^/]+)?|topics(/[^/]+/partitions(/[^/]+)?)?)|admin/delete_topics(/[^/]+)?|` +
		`config/(changes|(topics|brokers|clients|ips|users(/[^/]+/clients)?)(/[^/]+)?)|` +
		`kafka-acl(-extended)?/.+|delegation_token/(token_changes|tokens(/[^/]+)?))$`)
)

// tree returns the copy of from. All its znodes are persistent. It has
// /controller only if a KRaft controller left it there.
func (d *disguise) tree(from *zkmeta.Tree) *zkmeta.Tree {
	to := zkmeta.NewTree()
	for z := range from.Below("/") {
		switch {
		case z.Path == zkpaths.Controller && !heldByKRaft(z.Data):
			continue
		case verbatim.MatchString(z.Path):
		case needed.MatchString(z.Path):
			z.Path, z.Data = d.path(z.Path), d.payload(z.Path, z.Data)
		default:
			continue
		}
		z.Stat.EphemeralOwner = 0
		to.Put(z)
	}
	return to
}

func heldByKRaft(controller []byte) bool {
	holder, err := zkpaths.DecodeController(controller)
	return err == nil && holder.KRaftEpoch != zkpaths.NoKRaftEpoch
}

// path returns the path of a znode in the copy.
func (d *disguise) path(p string) string {
	dir, name := path.Dir(p), path.Base(p)
	switch dir {
	case zkpaths.DelegationTokens, zkpaths.ACLs + "/DelegationToken", zkpaths.ExtendedACLs + "/prefixed/DelegationToken":
		if name != "*" {
			name = d.tokenID(name)
		}
	case zkpaths.ConfigIPs:
		if _, err := zkpaths.DesanitizeEntity(name); err != nil {
			name = d.host(name) + "%"
		} else if name != zkpaths.DefaultEntity {
			name = d.host(name)
		}
	case zkpaths.BrokerIDs, zkpaths.ConfigBrokers:
		if _, err := strconv.Atoi(name); err != nil && name != zkpaths.DefaultEntity {
			name = fmt.Sprint("not-a-number-", d.alias(name)) // often a host name
		}
	}
	return path.Join(dir, name)
}

func (d *disguise) payload(p string, data []byte) []byte {
	if id, ok := zkpaths.ParseBrokerPath(p); ok {
		return zkpaths.EncodeBroker(d.registration(id, data))
	}
	switch {
	case len(data) == 0:
		return data
	case strings.HasPrefix(p, zkpaths.Config+"/"):
		return rewriteJSON(data, func(key, value string) string { return d.configValue(p, key, value) })
	case strings.HasPrefix(p, zkpaths.ACLs):
		return d.acls(data)
	case path.Dir(p) == zkpaths.DelegationTokens:
		return rewriteJSON(data, d.tokenField)
	}
	return []byte(filler(len(data)))
}

// registration keeps only the rack and the names of the listeners. A KRaft
// controller never decodes the znode, so one that is unreadable is replaced too.
func (d *disguise) registration(id kafka.BrokerID, data []byte) zkpaths.Registration {
	was, err := zkpaths.DecodeBroker(id, data)
	if err != nil {
		was.Endpoints = []kafka.Endpoint{{Listener: d.listener}}
	}
	is := zkpaths.Registration{Broker: kafka.Broker{ID: id, HasRack: was.HasRack, Features: was.Features}, JMXPort: -1}
	if was.HasRack {
		is.Rack = fmt.Sprint("rack-", d.alias(was.Rack)) // racks may be named after hosts
	}
	for _, e := range was.Endpoints {
		is.Endpoints = append(is.Endpoints, kafka.Endpoint{Listener: e.Listener, Protocol: kafka.Plaintext, Host: loopback, Port: d.ports[id]})
	}
	return is
}

// alias returns a number from 1 that is the same for the same name.
func (d *disguise) alias(name string) int {
	if d.aliases[name] == 0 {
		d.aliases[name] = len(d.aliases) + 1
	}
	return d.aliases[name]
}

// host returns a loopback address for the address of a client.
func (d *disguise) host(name string) string {
	n := d.alias(name) + 1 // a quota for 127.0.0.1 would apply to this process
	return netip.AddrFrom4([4]byte{127, byte(n >> 16), byte(n >> 8), byte(n)}).String()
}

// principal replaces the name in "Type:name", which may be that of a host.
func (d *disguise) principal(p string) string {
	name := fmt.Sprint("name-", d.alias(p))
	if strings.Contains(p, ":") {
		return "User:" + name
	}
	return name
}

func (d *disguise) acls(data []byte) []byte {
	if firstValue(jsonerr.TrimMark(data)) == nil { // Kafka before 1.1 did not escape backslashes, and Kafka still reads that
		data = bytes.ReplaceAll(data, []byte(`\`), []byte(`\\`))
	}
	return rewriteJSON(data, func(key, value string) string {
		switch {
		case key == "principal":
			return d.principal(value)
		case key == "host" && value != "*":
			return d.host(value)
		case words.MatchString(value):
			return value
		}
		return filler(len(value))
	})
}

func (d *disguise) tokenID(id string) string {
	if d.tokens[id] == "" {
		d.tokens[id] = randomText(len(id))
	}
	return d.tokens[id]
}

func (d *disguise) tokenField(key, value string) string {
	if key == "tokenId" {
		return d.tokenID(value)
	}
	principal, err := zkpaths.DesanitizeEntity(value)
	if err != nil {
		return "%"
	}
	return zkpaths.SanitizeEntity(d.principal(principal))
}

// filler returns text that is neither a number nor JSON.
func filler(n int) string { return strings.Repeat("x", n) }

// randomText returns n random letters.
func randomText(n int) string {
	text := make([]byte, n)
	_, _ = rand.Read(text) // never fails
	for i, b := range text {
		text[i] = 'a' + b%26
	}
	return string(text)
}
