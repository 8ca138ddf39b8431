package brokerport

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/transactions"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var _ brokers.TransactionClient = (*Leaders)(nil)

// markerWait lets a leader's own timeout of 30 s come first, however short LeadersOptions.Timeout is. A
// marker that is sent again while the first still waits could end the producer's next transaction.
const markerWait = 35 * time.Second

// WriteTxnMarkers implements brokers.TransactionClient.
func (l *Leaders) WriteTxnMarkers(ctx context.Context, leader kafka.Broker, markers []brokers.TxnMarker) ([][]kafka.ErrorCode, error) {
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	for _, m := range markers {
		row := kmsg.WriteTxnMarkersRequestMarker{ProducerID: m.ProducerID, ProducerEpoch: m.ProducerEpoch, Committed: m.Committed, CoordinatorEpoch: m.CoordinatorEpoch}
		for topic, partitions := range transactions.ByTopic(m.Partitions) {
			row.Topics = append(row.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: partitions})
		}
		req.Markers = append(req.Markers, row)
	}
	out, err := l.ask(ctx, leader, max(markerWait-l.o.Timeout, 0), l.pick(0, since(2, 8, 0, 1)), req)
	if err != nil {
		return nil, err
	}
	resp, ok := out[0].(*kmsg.WriteTxnMarkersResponse)
	if !ok {
		return nil, fmt.Errorf("leader %d answered a WriteTxnMarkers with a %T", leader.ID, out[0])
	}
	return markerCodes(markers, resp), nil
}

// markerCodes puts a response, whose rows come in any order, into the order of the request.
func markerCodes(markers []brokers.TxnMarker, resp *kmsg.WriteTxnMarkersResponse) [][]kafka.ErrorCode {
	type key struct {
		producer int64
		tp       kafka.TopicPartition
	}
	found := map[key]kafka.ErrorCode{}
	for _, m := range resp.Markers {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				found[key{m.ProducerID, kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}}] = kafka.ErrorCode(p.ErrorCode)
			}
		}
	}
	codes := make([][]kafka.ErrorCode, len(markers))
	for i, m := range markers {
		for _, tp := range m.Partitions {
			code, ok := found[key{m.ProducerID, tp}]
			if !ok {
				code = kafka.UnknownServerError
			}
			codes[i] = append(codes[i], code)
		}
	}
	return codes
}

// Verify implements brokers.TransactionClient.
func (l *Leaders) Verify(ctx context.Context, coordinator kafka.Broker, req *kmsg.AddPartitionsToTxnRequest) (*kmsg.AddPartitionsToTxnResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, l.o.Timeout)
	defer cancel()
	link, err := l.take(ctx, coordinator)
	if err != nil {
		return nil, err
	}
	if link.offered[req.Key()].Max < 4 {
		l.put(coordinator.ID, link)
		return nil, nil
	}
	out, err := l.request(ctx, coordinator, link, 5, req, nil, nil)
	if resp, ok := out.(*kmsg.AddPartitionsToTxnResponse); ok {
		l.put(coordinator.ID, link)
		return resp, nil
	}
	link.Close()
	return nil, errors.Join(err, fmt.Errorf("coordinator %d did not verify", coordinator.ID))
}
