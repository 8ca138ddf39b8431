package brokernode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// peerWarnings logs failures of TLS, SASL and authorization between a broker and other nodes.
// The broker retries silently, which cures none of them. It warns once per peer until a request
// succeeds. A nil *peerWarnings logs nothing.
type peerWarnings struct {
	message   string
	principal string // of the broker
	log       logrus.FieldLogger
	warned    sync.Map // by kafka.BrokerID
}

// note takes the outcome of a request; denied means that the peer's ACLs refused it.
func (w *peerWarnings) note(peer kafka.BrokerID, denied bool, err error) {
	switch {
	case w == nil:
	case denied || isSecurityError(err):
		if _, again := w.warned.Swap(peer, true); again {
			return
		}
		if denied {
			err = fmt.Errorf("%[1]s lacks ClusterAction there; run kafka-acls --add --allow-principal '%[1]s' --operation ClusterAction --cluster, "+
				"or add it to super.users", w.principal)
		}
		w.log.WithField("peer", int32(peer)).WithError(err).Error(w.message)
	case err == nil:
		w.warned.Delete(peer)
	}
}

// isSecurityError reports whether err is a failure of TLS or SASL.
func isSecurityError(err error) bool {
	_, ofTLS := errors.AsType[*tlsconn.Error](err)
	_, ofSASL := errors.AsType[*wire.AuthError](err)
	return ofTLS || ofSASL
}

// deniedByController reports whether the controller's ACLs refused a broker's request.
func deniedByController(resp kmsg.Response) bool {
	var code int16
	switch resp := resp.(type) {
	case *kmsg.AlterPartitionResponse:
		code = resp.ErrorCode
	case *kmsg.ControlledShutdownResponse:
		code = resp.ErrorCode
	case *kmsg.AllocateProducerIDsResponse:
		code = resp.ErrorCode
	}
	return kafka.ErrorCode(code) == kafka.ClusterAuthorizationFailed
}

const cannotReplicate = "cannot replicate from a leader"

// watchedLeaders passes the outcomes of a follower's requests to peerWarnings and leaderOutages. A leader
// refuses all partitions of a follower without ClusterAction, so the first one tells.
type watchedLeaders struct {
	client   brokers.LeaderClient
	warnings *peerWarnings
	outages  *leaderOutages
}

func (l watchedLeaders) Fetch(ctx context.Context, leader kafka.Broker, r *brokers.FetchRequest) ([]brokers.FetchResult, error) {
	sent := time.Now()
	rows, err := l.client.Fetch(ctx, leader, r)
	l.outages.note(leader, sent, err)
	if len(rows) > 0 || err != nil { // an incremental response may be empty
		l.warnings.note(leader.ID, len(rows) > 0 && rows[0].Error == kafka.TopicAuthorizationFailed, err)
	}
	return rows, err
}

func (l watchedLeaders) EpochEnds(ctx context.Context, leader kafka.Broker, queries []brokers.EpochQuery) ([]brokers.EpochAnswer, error) {
	sent := time.Now()
	rows, err := l.client.EpochEnds(ctx, leader, queries)
	l.outages.note(leader, sent, err)
	l.warnings.note(leader.ID, len(rows) > 0 && rows[0].Error == kafka.TopicAuthorizationFailed, err)
	return rows, err
}

func (l watchedLeaders) ListOffsets(ctx context.Context, leader kafka.Broker, queries []brokers.OffsetQuery) ([]brokers.OffsetAnswer, error) {
	sent := time.Now()
	rows, err := l.client.ListOffsets(ctx, leader, queries)
	l.outages.note(leader, sent, err)
	return rows, err
}

// watchedTransactions passes the outcomes of markers and verifications to peerWarnings.
type watchedTransactions struct {
	client   brokers.TransactionClient
	warnings *peerWarnings
}

func (w watchedTransactions) WriteTxnMarkers(ctx context.Context, leader kafka.Broker, markers []brokers.TxnMarker) ([][]kafka.ErrorCode, error) {
	codes, err := w.client.WriteTxnMarkers(ctx, leader, markers)
	w.warnings.note(leader.ID, len(codes) > 0 && slices.Contains(codes[0], kafka.ClusterAuthorizationFailed), err)
	return codes, err
}

func (w watchedTransactions) Verify(ctx context.Context, coordinator kafka.Broker, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
	resp, err := w.client.Verify(ctx, coordinator, req)
	w.warnings.note(coordinator.ID, resp != nil && kafka.ErrorCode(resp.ErrorCode) == kafka.ClusterAuthorizationFailed, err)
	return resp, err
}
