package securedclients

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"reflect"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// administer runs an operation of one request. It avoids kadm, which drops the message of
// a failed authorization.
func administer(ctx context.Context, c kmsg.Requestor, w []string) ([]string, error) {
	req, err := request(w)
	if err != nil {
		return nil, err
	}
	resp, err := c.Request(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := firstError(reflect.ValueOf(resp).Elem()); err != nil {
		return nil, err
	}
	return values(w[0], resp), nil
}

func request(w []string) (kmsg.Request, error) {
	name, millis := w[min(1, len(w)-1)], int32(patience.Milliseconds())
	switch w[0] {
	case "brokers", "topics":
		return &kmsg.MetadataRequest{}, nil
	case "describe": // TOPIC; returns the authorized operations
		return &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &name}}, IncludeTopicAuthorizedOperations: true}, nil
	case "create":
		return &kmsg.CreateTopicsRequest{TimeoutMillis: millis, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: 1, ReplicationFactor: 1}}}, nil
	case "delete":
		return &kmsg.DeleteTopicsRequest{TimeoutMillis: millis, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}}, nil
	case "grow":
		return &kmsg.CreatePartitionsRequest{TimeoutMillis: millis, Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: name, Count: 2}}}, nil
	case "config": // TYPE NAME KEY
		kind, err := kmsg.ParseConfigResourceType(name)
		return &kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: w[2], ConfigNames: w[3:]}}}, err
	case "elect":
		return &kmsg.ElectLeadersRequest{TimeoutMillis: millis, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: name, Partitions: []int32{0}}}}, nil
	case "moves":
		return &kmsg.ListPartitionReassignmentsRequest{TimeoutMillis: millis}, nil
	case "log-dirs":
		return &kmsg.DescribeLogDirsRequest{}, nil
	case "groups":
		return &kmsg.ListGroupsRequest{}, nil
	case "group":
		return &kmsg.DescribeGroupsRequest{Groups: w[1:]}, nil
	case "transactions":
		return kmsg.NewPtrListTransactionsRequest(), nil
	case "users":
		return &kmsg.DescribeUserSCRAMCredentialsRequest{}, nil
	case "add-user": // NAME ITERATIONS, for SCRAM-SHA-256
		n, badNumber := strconv.Atoi(w[2])
		salt := []byte("sixteen bytes...")
		salted, err := pbkdf2.Key(sha256.New, name+"-pw", salt, n, sha256.Size)
		return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: []kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			{Name: name, Mechanism: int8(kadm.ScramSha256), Iterations: int32(n), Salt: salt, SaltedPassword: salted}}}, cmp.Or(badNumber, err)
	case "delete-user":
		return &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: int8(kadm.ScramSha256)}}}, nil
	case "ALLOW", "DENY": // PRINCIPAL HOST OPERATION TYPE PATTERN NAME
		acl := kmsg.CreateACLsRequestCreation{Principal: name, Host: w[2], ResourceName: w[6]}
		err := cmp.Or(acl.PermissionType.UnmarshalText([]byte(w[0])), acl.Operation.UnmarshalText([]byte(w[3])),
			acl.ResourceType.UnmarshalText([]byte(w[4])), acl.ResourcePatternType.UnmarshalText([]byte(w[5])))
		return &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{acl}}, err
	case "acls": // TOPIC; returns those that match it
		return &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &name,
			ResourcePatternType: kadm.ACLPatternMatch, Operation: kadm.OpAny, PermissionType: kmsg.ACLPermissionTypeAny}, nil
	case "delete-acls":
		return &kmsg.DeleteACLsRequest{Filters: []kmsg.DeleteACLsRequestFilter{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: &name,
			ResourcePatternType: kadm.ACLPatternMatch, Operation: kadm.OpAny, PermissionType: kmsg.ACLPermissionTypeAny}}}, nil
	}
	return nil, fmt.Errorf("unknown operation %s", w[0])
}

// firstError returns the first error at any depth of a response, with its message.
func firstError(v reflect.Value) (err error) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			err = cmp.Or(err, firstError(v.Index(i)))
		}
	case reflect.Struct:
		if code := v.FieldByName("ErrorCode"); code.IsValid() {
			err = kerr.ErrorForCode(int16(code.Int()))
		}
		if message := v.FieldByName("ErrorMessage"); err != nil && message.IsValid() && !message.IsNil() {
			return fmt.Errorf("%w: %s", err, message.Elem())
		}
		for i := range v.NumField() {
			err = cmp.Or(err, firstError(v.Field(i)))
		}
	}
	return err
}

func values(operation string, resp kmsg.Response) (list []string) {
	add := func(parts ...any) { list = append(list, fmt.Sprint(parts...)) }
	switch r := resp.(type) {
	case *kmsg.MetadataResponse:
		switch operation {
		case "brokers":
			add(len(r.Brokers))
		case "topics":
			for _, topic := range r.Topics {
				add(*topic.Topic)
			}
		default:
			for _, right := range kadm.DecodeACLOperations(r.Topics[0].AuthorizedOperations) {
				add(right)
			}
		}
	case *kmsg.DescribeConfigsResponse:
		if configs := r.Resources[0].Configs; len(configs) != 1 {
			add(len(configs), " keys")
		} else if configs[0].Value != nil {
			add(*configs[0].Value)
		}
	case *kmsg.ListGroupsResponse:
		add(len(r.Groups))
	case *kmsg.ListTransactionsResponse:
		add(len(r.TransactionStates))
	case *kmsg.DescribeUserSCRAMCredentialsResponse:
		for _, result := range r.Results {
			add(result.User)
		}
	case *kmsg.DescribeACLsResponse:
		for _, resource := range r.Resources {
			for _, acl := range resource.ACLs {
				add(acl.Principal, "@", acl.Host, "/", resource.ResourceName)
			}
		}
	case *kmsg.DeleteACLsResponse:
		for _, acl := range r.Results[0].MatchingACLs {
			add(acl.Principal, "@", acl.Host, "/", acl.ResourceName)
		}
	}
	return list
}
