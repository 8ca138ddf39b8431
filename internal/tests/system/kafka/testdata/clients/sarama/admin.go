package main

import (
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"
)

// administer does what an administrator does; the topic exists.
func administer(brokers []string) {
	admin, err := sarama.NewClusterAdmin(brokers, config())
	if err != nil {
		fail("connect", err)
	}
	defer admin.Close()
	step := func(name string, err error) {
		if err != nil {
			fail(name, err)
		}
		fmt.Println("ok", name)
	}
	step("users", users(admin))
	step("acls", acls(admin))
	step("quotas", quotas(admin))
	step("configs", topicConfigs(admin))
	step("transaction", transaction(brokers))
}

func expect(ok bool, got any, errs ...error) error {
	if !ok {
		errs = append(errs, fmt.Errorf("unexpected: %+v", got))
	}
	return errors.Join(errs...)
}

func users(admin sarama.ClusterAdmin) error {
	_, altered := admin.UpsertUserScramCredentials([]sarama.AlterUserScramCredentialsUpsert{
		{Name: topic, Mechanism: sarama.SCRAM_MECHANISM_SHA_512, Iterations: 4096, Salt: []byte("salt"), Password: []byte("secret")}})
	got, err := admin.DescribeUserScramCredentials([]string{topic})
	return expect(len(got) == 1 && len(got[0].CredentialInfos) == 1, got, altered, err)
}

func acls(admin sarama.ClusterAdmin) error {
	created := admin.CreateACLs([]*sarama.ResourceAcls{{
		Resource: sarama.Resource{ResourceType: sarama.AclResourceTopic, ResourceName: topic, ResourcePatternType: sarama.AclPatternLiteral},
		Acls:     []*sarama.Acl{{Principal: "User:sarama", Host: "*", Operation: sarama.AclOperationRead, PermissionType: sarama.AclPermissionAllow}}}})
	filter := sarama.AclFilter{ResourceType: sarama.AclResourceTopic, ResourceName: new(topic), ResourcePatternTypeFilter: sarama.AclPatternLiteral,
		Operation: sarama.AclOperationAny, PermissionType: sarama.AclPermissionAny}
	got, listed := admin.ListAcls(filter)
	deleted, err := admin.DeleteACL(filter, false)
	return expect(len(got) == 1 && len(deleted) == 1, got, created, listed, err)
}

func quotas(admin sarama.ClusterAdmin) error {
	altered := admin.AlterClientQuotas([]sarama.QuotaEntityComponent{{EntityType: sarama.QuotaEntityUser, MatchType: sarama.QuotaMatchExact, Name: topic}},
		sarama.ClientQuotasOp{Key: "producer_byte_rate", Value: 1024}, false)
	got, err := admin.DescribeClientQuotas([]sarama.QuotaFilterComponent{{EntityType: sarama.QuotaEntityUser, MatchType: sarama.QuotaMatchExact, Match: topic}}, true)
	return expect(len(got) == 1 && got[0].Values["producer_byte_rate"] == 1024, got, altered, err)
}

func topicConfigs(admin sarama.ClusterAdmin) error {
	altered := admin.IncrementalAlterConfig(sarama.TopicResource, topic, map[string]sarama.IncrementalAlterConfigsEntry{"retention.ms": {Value: new("3600000")}}, false)
	got, err := admin.DescribeConfig(sarama.ConfigResource{Type: sarama.TopicResource, Name: topic})
	set := slices.ContainsFunc(got, func(e sarama.ConfigEntry) bool { return e.Name == "retention.ms" && e.Value == "3600000" })
	return expect(len(got) == 36 && set, got, altered, err)
}

func transaction(brokers []string) error {
	p, err := transactional(brokers)
	if err != nil {
		return err
	}
	defer p.Close()
	begun := p.BeginTxn()
	_, _, err = p.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("paid")})
	return errors.Join(begun, err, p.CommitTxn())
}
