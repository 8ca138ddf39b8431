package main

import (
	"weak"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// channels encodes the controller's requests to learn their sizes, and queues them on the link.
// Encoding counts as the controller's time.
type channels struct {
	*cluster
	encoded []byte

	// As in package dispatch, the body of an UpdateMetadata is encoded once for all brokers.
	body      weak.Pointer[control.Metadata]
	bodyBytes int
}

func (*channels) Add(kafka.Broker)      {}
func (*channels) Remove(kafka.BrokerID) {}
func (*channels) Clear()                {}

func (ch *channels) Send(to kafka.BrokerID, r control.Request) {
	m, version := message{}, wire.MaxVersion(r.Kind())
	if um, ok := r.(*control.UpdateMetadataRequest); ok {
		if ch.body.Value() != um.Metadata {
			ch.body, ch.bodyBytes = weak.Make(um.Metadata), len(wire.AppendMetadata(nil, um.Metadata, version))
			ch.peakHeap = max(ch.peakHeap, liveHeap())
		}
		m.bytes = len(wire.AppendUpdateMetadataHeader(ch.encoded[:0], um.Header, version)) + ch.bodyBytes
		m.answer = events.UpdateMetadataResponse{Broker: to, Request: um}
		ch.step.metadataEntries += len(um.Partitions)
		ch.largestMetadata = max(ch.largestMetadata, m.bytes)
	} else {
		ch.encoded = wire.AppendRequest(ch.encoded[:0], r, version)
		m.bytes = len(ch.encoded)
		ch.largestOther = max(ch.largestOther, m.bytes)
	}
	if l, ok := r.(*control.LeaderAndISRRequest); ok {
		m.answer = events.LeaderAndISRResponse{Broker: to, Request: l}
		ch.step.replicaEntries += len(l.Partitions)
	}
	ch.pause()
	defer ch.resume()
	ch.spend(&ch.step.computing, ch.costs.request)
	m.queued = ch.zk.Now
	ch.step.requests += ch.link.put(to, m, r.Kind() == control.UpdateMetadataKey)
	ch.step.bytesTo[to] += m.bytes
}
