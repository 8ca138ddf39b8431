package adminzk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Reader reads znodes.
type Reader interface {
	Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error)
}

// ReadWriter also applies writes, each on its own.
type ReadWriter interface {
	Reader
	Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// Store also applies transactions. *zkstore.Session implements it.
type Store interface {
	ReadWriter
	Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// tries limits the attempts at a write that conflicts with other clients or elections.
const tries = 10

func errContended(path string) error {
	return errors.New(path + ": another client keeps changing it; try again")
}

// Get reads one znode. If it does not exist, ok is false and err is nil.
func Get(ctx context.Context, z Reader, path string) (n zkpaths.Node, ok bool, err error) {
	return readOne(ctx, z, zkpaths.GetData, path)
}

// Stat is like Get but does not read the data.
func Stat(ctx context.Context, z Reader, path string) (s zkpaths.Stat, ok bool, err error) {
	n, ok, err := readOne(ctx, z, zkpaths.Exists, path)
	return n.Stat, ok, err
}

// Children lists the children of a znode. A missing znode has none.
func Children(ctx context.Context, z Reader, path string) ([]string, error) {
	n, _, err := readOne(ctx, z, zkpaths.GetChildren, path)
	return n.Children, err
}

func readOne(ctx context.Context, z Reader, op zkpaths.ReadOp, path string) (n zkpaths.Node, ok bool, err error) {
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: op, Path: path}})
	if err != nil {
		return n, false, fmt.Errorf("read %s: %w", path, err)
	}
	if n = nodes[0]; n.Code == zkpaths.NoNode {
		return n, false, nil
	}
	return n, n.Code == zkpaths.OK, n.Error(path)
}

// getAll reads the znode of each item in one batch.
func getAll[T any](ctx context.Context, z Reader, items []T, path func(T) string) ([]zkpaths.Node, error) {
	reads := make([]zkpaths.Read, len(items))
	for i, item := range items {
		reads[i] = zkpaths.Read{Op: zkpaths.GetData, Path: path(item)}
	}
	return z.Read(ctx, reads)
}

// Brokers returns the registered brokers sorted by id, and a problem for each
// registration that cannot be read. It is for tools, and accepts other vendors' protocols.
func Brokers(ctx context.Context, z Reader) (brokers []kafka.Broker, problems []string, err error) {
	all, problems, err := registrations(ctx, z, registration.DecodeAnyBroker)
	for _, r := range all {
		brokers = append(brokers, r.Broker)
	}
	return brokers, problems, err
}

// Registrations is like Brokers, but returns the whole registrations, and decodes them as a controller does.
func Registrations(ctx context.Context, z Reader) (brokers []zkpaths.Registration, problems []string, err error) {
	return registrations(ctx, z, zkpaths.DecodeBroker)
}

func registrations(ctx context.Context, z Reader, decode func(kafka.BrokerID, []byte) (zkpaths.Registration, error)) (brokers []zkpaths.Registration, problems []string, err error) {
	names, err := Children(ctx, z, zkpaths.BrokerIDs)
	if err != nil {
		return nil, nil, err
	}
	var ids []kafka.BrokerID
	for _, name := range names {
		if id, ok := zkpaths.ParseBrokerID(name); ok {
			ids = append(ids, id)
		} else {
			problems = append(problems, fmt.Sprintf("%s/%s: not a broker id (remove the node)", zkpaths.BrokerIDs, name))
		}
	}
	slices.Sort(ids)
	nodes, err := getAll(ctx, z, ids, zkpaths.BrokerPath)
	if err != nil {
		return nil, nil, fmt.Errorf("read the brokers: %w", err)
	}
	for i, n := range nodes {
		if n.Code == zkpaths.NoNode {
			continue // it left between the two reads
		}
		if registration.IsControllerRegistration(n.Data) {
			continue
		}
		r, err := decode(ids[i], n.Data)
		if err := cmp.Or(n.Error(zkpaths.BrokerPath(ids[i])), err); err != nil {
			problems = append(problems, err.Error())
			continue
		}
		r.Epoch = n.Stat.Czxid
		brokers = append(brokers, r)
	}
	return brokers, problems, nil
}
