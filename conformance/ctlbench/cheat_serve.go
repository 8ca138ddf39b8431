package main

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cheat_serve.go: the floor's Kafka port.

func (b *boss) serve(ln net.Listener) {
	for {
		c, err := ln.Accept()
		if err != nil {
			return
		}
		go b.serveCaller(c)
	}
}

// serveCaller takes one request of a connection at a time, as Kafka does.
func (b *boss) serveCaller(c net.Conn) {
	defer c.Close()
	for r := bufio.NewReaderSize(c, 1<<18); ; {
		p, err := readFrame(r)
		if err != nil {
			return
		}
		req, corr, err := decodeRequest(p)
		exitOn(err)
		resp := req.ResponseKind()
		if q, ok := req.(*kmsg.AlterPartitionRequest); ok {
			<-b.alter(q, resp.(*kmsg.AlterPartitionResponse))
		} else {
			exitOn(b.answer(req, resp))
		}
		out := binary.BigEndian.AppendUint32(make([]byte, 4), uint32(corr))
		if resp.IsFlexible() {
			out = append(out, 0)
		}
		out = resp.AppendTo(out)
		binary.BigEndian.PutUint32(out, uint32(len(out)-4))
		c.Write(out)
	}
}

func decodeRequest(p []byte) (req kmsg.Request, corr int32, err error) {
	d := &rd{b: p}
	key, ver, corr := d.i16(), d.i16(), d.i32()
	d.skip(int(d.i16()))
	if req = kmsg.RequestForKey(key); req == nil {
		return nil, 0, fmt.Errorf("unknown key %d", key)
	}
	req.SetVersion(ver)
	if req.IsFlexible() {
		d.tags()
	}
	return req, corr, req.ReadFrom(p[d.i:])
}

func (b *boss) answer(req kmsg.Request, resp kmsg.Response) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch q := req.(type) {
	case *kmsg.CreateTopicsRequest:
		p := b.creates[q.Topics[0].Topic]
		if p == nil {
			p = b.createFrom(q)
		}
		r := resp.(*kmsg.CreateTopicsResponse)
		for _, t := range q.Topics {
			x := kmsg.NewCreateTopicsResponseTopic()
			x.Topic = t.Topic
			r.Topics = append(r.Topics, x)
		}
		if err := b.do(p); err != nil || !b.careful {
			return err
		}
		b.awaitSinks()
		_, err := b.client.Do(&kmsg.DescribeConfigsRequest{Version: 1,
			Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: q.Topics[0].Topic}}})
		return err
	case *kmsg.DeleteTopicsRequest:
		r := resp.(*kmsg.DeleteTopicsResponse)
		for _, n := range q.TopicNames {
			x := kmsg.NewDeleteTopicsResponseTopic()
			x.Topic = kmsg.StringPtr(n)
			r.Topics = append(r.Topics, x)
		}
		if w := b.made[q.TopicNames[0]]; w != nil {
			return b.do(b.deletePlan(w, w.Topics))
		}
		return b.do(b.takeWork())
	case *kmsg.ElectLeadersRequest, *kmsg.AlterPartitionAssignmentsRequest, *kmsg.ControlledShutdownRequest:
		return b.do(b.takeWork())
	}
	return fmt.Errorf("the floor has no key %d", req.Key())
}
