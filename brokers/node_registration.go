package brokers

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Store is a broker's ZooKeeper session. Its methods return only zkpaths.ErrSessionExpired,
// ErrUnknownOutcome (Transact) and context errors. Failures of single operations are in
// their results.
type Store interface {
	// Read answers every read, in order, no older than our last write.
	Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error)
	// Write applies each write on its own. Brokers are not fenced: the fence is
	// always zkpaths.Unfenced.
	Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
	// Transact applies all writes, or none.
	Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
	// Session is the id of the session in use, 0 while there is none.
	Session() int64
}

// ConflictError reports that another session holds this broker's registration.
type ConflictError struct {
	Broker kafka.BrokerID
	Owner  int64 // session that owns the node; 0 is a persistent node
	Czxid  int64
	Host   string // first endpoint of the other registration, "" if unreadable
}

// Error names the path, the other session, and what to do.
func (e *ConflictError) Error() string {
	who := ""
	if e.Host != "" {
		who = " (" + e.Host + ")"
	}
	path := zkpaths.BrokerPath(e.Broker)
	if e.Owner == 0 {
		return fmt.Sprintf("%s is a persistent node%s that no broker owns: remove it if broker %d runs nowhere", path, who, e.Broker)
	}
	return fmt.Sprintf("%s is registered by the other session 0x%x%s: stop the other broker with id %d, or wait until its session has expired",
		path, uint64(e.Owner), who, e.Broker)
}

// EndpointTakenError reports that another broker advertises one of our addresses.
type EndpointTakenError struct {
	Broker  kafka.BrokerID // this broker
	Address string
	Other   kafka.BrokerID
}

// Error names the path, the address, and what to do.
func (e *EndpointTakenError) Error() string {
	return fmt.Sprintf("%s: %s is already advertised by broker %d: give broker %d an address of its own",
		zkpaths.BrokerPath(e.Broker), e.Address, e.Other, e.Broker)
}

// registrar registers one process. It remembers the session of the last
// successful registration (spec/broker.md §1.4).
type registrar struct {
	opts    Options
	does    behaviour
	board   *Board
	session int64
}

// ownership identifies the owner of an existing registration.
type ownership uint8

const (
	ours               ownership = iota // made by the present session: an answer was lost
	ownPreviousSession                  // made by the session we registered with last, which the server has not ended yet
	otherBroker                         // another process, or our own before a restart
)

// ownerOf classifies the session that owns a registration (spec/broker.md §1.4). Kafka before 2.2
// takes its own previous session for another broker's and stays unregistered, which is not emulated.
func ownerOf(owner, current, previous int64) ownership {
	switch {
	case owner == current && current != 0:
		return ours
	case owner == previous && previous != 0:
		return ownPreviousSession
	}
	return otherBroker
}

// maxRegisterRounds bounds how often one attempt starts over because the node
// came or went between two calls.
const maxRegisterRounds = 16

// register tries once and returns the broker epoch: the czxid, or kafka.NoBrokerEpoch before
// 2.2. It returns a *ConflictError if another session holds the id.
func (r *registrar) register(ctx context.Context, store Store, now time.Time) (epoch int64, err error) {
	r.board.claim(r.opts.ID, &claim{store, store.Session(), r.opts.Endpoints})
	defer func() {
		if err != nil {
			r.board.claim(r.opts.ID, nil)
		}
	}()
	// A new session gets a new timestamp, as in Kafka. An old one would pass for a registration by hand.
	payload := zkpaths.EncodeBroker(zkpaths.Registration{
		Broker:  kafka.Broker{ID: r.opts.ID, Endpoints: r.opts.Endpoints, Rack: r.opts.Rack, HasRack: r.opts.HasRack},
		JMXPort: -1, Version: registrationVersion(r.opts), Timestamp: now.UnixMilli(),
	})
	path := zkpaths.BrokerPath(r.opts.ID)
	for range maxRegisterRounds {
		session := store.Session()
		created, czxid, err := r.create(ctx, store, path, payload)
		if err != nil && !errors.Is(err, zkpaths.ErrUnknownOutcome) {
			return 0, err
		}
		if !created {
			nodes, err := store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: path}})
			if err != nil {
				return 0, fmt.Errorf("reading %s: %w", path, err)
			}
			node := nodes[0]
			if node.Code == zkpaths.NoNode {
				continue
			}
			if err := node.Error(path); err != nil {
				return 0, fmt.Errorf("reading a registration: %w", err)
			}
			switch ownerOf(node.Stat.EphemeralOwner, session, r.session) {
			case ownPreviousSession:
				if err := r.remove(ctx, store, path, node.Stat.Version); err != nil {
					return 0, err
				}
				continue
			case otherBroker:
				return 0, r.conflict(node)
			}
			czxid = node.Stat.Czxid
		}
		r.session = session
		if !r.does.brokerEpochs {
			czxid = kafka.NoBrokerEpoch
		}
		return czxid, nil
	}
	return 0, fmt.Errorf("%s came and went %d times while registering", path, maxRegisterRounds)
}

// create tries to make the node: in one transaction from 2.2 on, so that its
// data version is 1 and the transaction's id its czxid (spec/broker.md §1.3).
func (r *registrar) create(ctx context.Context, store Store, path string, payload []byte) (created bool, czxid int64, err error) {
	var writes []zkpaths.Write
	var out []zkpaths.Outcome
	if r.does.brokerEpochs {
		writes = []zkpaths.Write{{Op: zkpaths.CreateEphemeral, Path: path}, {Op: zkpaths.Set, Path: path, Data: payload, Version: 0}}
		out, err = store.Transact(ctx, writes)
	} else {
		writes = []zkpaths.Write{{Op: zkpaths.CreateEphemeral, Path: path, Data: payload}}
		out, err = store.Write(ctx, zkpaths.Unfenced, writes)
	}
	if err != nil {
		return false, 0, fmt.Errorf("registering at %s: %w", path, err)
	}
	if out[0].Code == zkpaths.NodeExists {
		return false, 0, nil
	}
	if i := lostwrite.Refused(out); i >= 0 {
		return false, 0, fmt.Errorf("registering: %w", out[i].Error(path))
	}
	if czxid = out[len(out)-1].Zxid; czxid == 0 { // the store cannot tell: look it up
		return false, 0, nil
	}
	return true, czxid, nil
}

func (r *registrar) remove(ctx context.Context, store Store, path string, version int32) error {
	out, err := store.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Delete, Path: path, Version: version}})
	if err != nil {
		return fmt.Errorf("removing our registration of an older session: %w", err)
	}
	if c := out[0].Code; c != zkpaths.OK && c != zkpaths.NoNode && c != zkpaths.BadVersion {
		return fmt.Errorf("removing our registration of an older session: %w", out[0].Error(path))
	}
	return nil
}

func (r *registrar) conflict(node zkpaths.Node) error {
	e := &ConflictError{Broker: r.opts.ID, Owner: node.Stat.EphemeralOwner, Czxid: node.Stat.Czxid}
	if other, err := zkpaths.DecodeBroker(r.opts.ID, node.Data); err == nil && len(other.Endpoints) > 0 {
		e.Host = zkpaths.FormatEndpoint(other.Endpoints[0])
	}
	return e
}

// makeParents creates the persistent nodes that are missing (spec/controller.md §1.0).
func makeParents(ctx context.Context, store Store, v kafka.ProtocolVersion) error {
	var writes []zkpaths.Write
	for _, path := range zkpaths.PersistentPaths(v) {
		writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: path})
	}
	out, err := store.Write(ctx, zkpaths.Unfenced, writes)
	if err != nil {
		return fmt.Errorf("creating the persistent nodes: %w", err)
	}
	for i, o := range out {
		if o.Code != zkpaths.OK && o.Code != zkpaths.NodeExists {
			return fmt.Errorf("creating the persistent nodes: %w", o.Error(writes[i].Path))
		}
	}
	return nil
}

// checkEndpoints fails if another broker advertises one of this broker's addresses.
// Unreadable registrations are skipped. Those that this OS process has made are not read, or its start
// would cost the square of its brokers, and a bulk connection for each. That includes those being made,
// so a foreign broker goes unseen for as long as one of ours tries to take its id.
func (r *registrar) checkEndpoints(ctx context.Context, store Store) error {
	nodes, err := store.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}})
	if err != nil {
		return fmt.Errorf("listing brokers: %w", err)
	}
	if err := nodes[0].Error(zkpaths.BrokerIDs); err != nil {
		return fmt.Errorf("listing brokers: %w", err)
	}
	var ids []kafka.BrokerID
	var reads []zkpaths.Read
	for _, child := range nodes[0].Children {
		id, ok := zkpaths.ParseBrokerID(child)
		if !ok || id == r.opts.ID {
			continue
		}
		if theirs, known := r.board.advertised(id); known {
			if err := r.clash(id, theirs); err != nil {
				return err
			}
			continue
		}
		ids = append(ids, id)
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.BrokerPath(id)})
	}
	if len(reads) == 0 {
		return nil
	}
	if nodes, err = store.Read(ctx, reads); err != nil {
		return fmt.Errorf("reading brokers: %w", err)
	}
	for i, node := range nodes {
		other, err := zkpaths.DecodeBroker(ids[i], node.Data)
		if node.Code != zkpaths.OK || err != nil {
			continue
		}
		if err := r.clash(ids[i], other.Endpoints); err != nil {
			return err
		}
	}
	return nil
}

// clash returns an *EndpointTakenError if one of another broker's endpoints has one of our addresses.
func (r *registrar) clash(other kafka.BrokerID, theirs []kafka.Endpoint) error {
	for _, mine := range r.opts.Endpoints {
		for _, e := range theirs {
			if e.Port == mine.Port && strings.EqualFold(e.Host, mine.Host) {
				address := strings.TrimPrefix(zkpaths.FormatEndpoint(mine), mine.Listener+"://")
				return &EndpointTakenError{Broker: r.opts.ID, Address: address, Other: other}
			}
		}
	}
	return nil
}
