package groups_test

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// escaped returns an argument in which %20 stands for a space, or nil if it is missing.
func (a args) escaped(key string) *string {
	if !a.has(key) {
		return nil
	}
	s, err := url.PathUnescape(a.str(key, ""))
	if err != nil {
		a.w.t.Fatal(err)
	}
	return &s
}

// beat sends a ConsumerGroupHeartbeat with the client's ids and epoch. Other fields are null unless
// an argument sets them: "join" sets those of a first request, and "ack" reports the last assignment as owned.
func (s *story) beat(a args, who *client) {
	req := kmsg.NewConsumerGroupHeartbeatRequest()
	req.Version = int16(a.num("v", 1))
	req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = "g", who.member, who.generation, who.instance
	if group := a.escaped("group"); group != nil {
		req.Group = *group
	}
	req.RackID, req.ServerAssignor, req.SubscribedTopicRegex = a.escaped("rack"), a.escaped("assignor"), a.escaped("pattern")
	rebalance := -time.Millisecond
	if a.has("join") {
		req.MemberEpoch, req.Topics = 0, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
		rebalance = time.Minute
	}
	req.RebalanceTimeoutMillis = int32(a.dur("rebalance", rebalance).Milliseconds())
	if a.has("topics") {
		req.SubscribedTopicNames = append([]string{}, commaList(a.str("topics", ""))...)
	}
	for i := range a.num("numbered-topics", 0) {
		req.SubscribedTopicNames = append(req.SubscribedTopicNames, fmt.Sprint("t", i))
	}
	if a.has("ack") {
		req.Topics = s.parseOwned(s.assigned[who.name])
	}
	if a.has("owns") {
		req.Topics = s.parseOwned(a.str("owns", ""))
	}
	s.send(who, &req, func(r kmsg.Response) {
		resp := r.(*kmsg.ConsumerGroupHeartbeatResponse)
		if resp.ErrorCode == 0 && resp.MemberEpoch >= 0 {
			who.member, who.generation = text(resp.MemberID), resp.MemberEpoch
		}
		assignment := "null"
		if resp.Assignment != nil {
			var topics []string
			for _, t := range resp.Assignment.Topics {
				topics = append(topics, s.partitionsOf(t.TopicID, t.Partitions))
			}
			assignment = set(topics)
			s.assigned[who.name] = strings.Join(topics, ",")
		}
		s.printf("%s <- %s member=%s epoch=%d interval=%d assignment=%s%s", who.name, codeName(resp.ErrorCode),
			text(resp.MemberID), resp.MemberEpoch, resp.HeartbeatIntervalMillis, assignment, message(resp.ErrorMessage))
	})
}

// parseOwned reads partitions as they are printed, such as "t:0+1,u:2", or "null".
func (s *story) parseOwned(list string) []kmsg.ConsumerGroupHeartbeatRequestTopic {
	if list == "null" {
		return nil
	}
	owned := []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	for _, item := range commaList(list) {
		name, partitions, _ := strings.Cut(item, ":")
		topic := kmsg.ConsumerGroupHeartbeatRequestTopic{TopicID: s.idOf(name)}
		for p := range strings.SplitSeq(partitions, "+") {
			if n, err := strconv.Atoi(p); err == nil {
				topic.Partitions = append(topic.Partitions, int32(n))
			}
		}
		owned = append(owned, topic)
	}
	return owned
}

// show sends a ConsumerGroupDescribe.
func (s *story) show(a args, who *client) {
	req := kmsg.NewConsumerGroupDescribeRequest()
	req.Version = int16(a.num("v", 1))
	req.Groups = strings.Split(a.str("group", "g"), ",")
	req.IncludeAuthorizedOperations = a.has("operations")
	s.send(who, &req, func(r kmsg.Response) {
		for _, g := range r.(*kmsg.ConsumerGroupDescribeResponse).Groups {
			line := fmt.Sprintf("%s <- %s group=%s state=%s epoch=%d assignment-epoch=%d assignor=%s", who.name, codeName(g.ErrorCode),
				g.Group, g.State, g.Epoch, g.AssignmentEpoch, g.AssignorName)
			if g.AuthorizedOperations != -1<<31 {
				line += fmt.Sprintf(" operations=%b", g.AuthorizedOperations)
			}
			s.printf("%s%s", line, message(g.ErrorMessage))
			var members []string
			for _, m := range g.Members {
				members = append(members, fmt.Sprintf("  %s epoch=%d instance=%s rack=%s client=%s%s type=%d topics=%s pattern=%s has=%s target=%s\n",
					m.MemberID, m.MemberEpoch, text(m.InstanceID), text(m.RackID), m.ClientID, m.ClientHost, m.MemberType,
					set(m.SubscribedTopics), text(m.SubscribedTopicRegex), s.described(m.Assignment), s.described(m.TargetAssignment)))
			}
			slices.Sort(members)
			s.out.WriteString(strings.Join(members, ""))
		}
	})
}

func (s *story) described(a kmsg.Assignment) string {
	var topics []string
	for _, t := range a.TopicPartitions {
		item := s.partitionsOf(t.TopicID, t.Partitions)
		if name, _, _ := strings.Cut(s.nameOf(t.TopicID), "#"); name != t.Topic {
			item += " named " + t.Topic
		}
		topics = append(topics, item)
	}
	return set(topics)
}

func (s *story) partitionsOf(topic [16]byte, partitions []int32) string {
	return s.nameOf(topic) + ":" + plusList(slices.Sorted(slices.Values(partitions)))
}

func plusList(numbers []int32) string {
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(numbers), "[]"), " ", "+")
}

func commaList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' })
}

// set prints items that Kafka sends in the order of a hash table.
func set(items []string) string {
	return "{" + strings.Join(slices.Sorted(slices.Values(items)), ",") + "}"
}

func message(m *string) string {
	if m == nil {
		return ""
	}
	return fmt.Sprintf("\n  %q", *m)
}
