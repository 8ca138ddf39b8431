package metadatalog

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"path"
	"regexp"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/password"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// FromTree returns the image of a ZooKeeper tree. It fails only if src does: a
// znode that cannot be read or decoded shows as a difference from a log.
func FromTree(ctx context.Context, src zkmeta.Source) (*Image, error) {
	cluster, err := zkmeta.ReadTopics(ctx, src, zkmeta.Selection{All: true, States: true})
	if err != nil {
		return nil, err
	}
	im := newImage()
	for _, t := range cluster.Topics {
		im.topics[t.Name] = topicOfTree(t)
	}
	if cluster.Problem(zkpaths.BrokerTopics) != nil {
		im.setUnreadable(zkpaths.BrokerTopics)
	}
	// ReadTopics drops secrets, so the topics' configurations are read here too.
	tree, err := zkmeta.Copy(ctx, src, []string{zkpaths.ConfigTopics, zkpaths.ConfigBrokers, zkpaths.ConfigUsers,
		zkpaths.ConfigClients, zkpaths.ConfigIPs, zkpaths.ACLs, zkpaths.ExtendedACLs, zkpaths.DelegationTokens, zkpaths.ProducerIDBlock})
	if err != nil {
		return nil, err
	}
	for z := range tree.Below("/") {
		if z.Code != zkpaths.OK || len(z.Data) > 0 && im.addZnode(z) != nil {
			im.setUnreadable(z.Path)
		}
	}
	return im, nil
}

func (im *Image) setUnreadable(path string) { im.set(path, "znode", "unreadable") }

func topicOfTree(t zkmeta.Topic) *topic {
	partitions := make(map[int32]*partition, len(t.Partitions))
	for _, p := range t.Partitions {
		q := &partition{replicas: p.Replicas, adding: p.Adding, removing: p.Removing}
		if s := p.State.Payload; p.State.Status == zkmeta.Present {
			q.hasState, q.leader, q.leaderEpoch, q.isr, q.recovery = true, s.Leader, s.LeaderEpoch, s.ISR, int8(s.Recovery)
		}
		partitions[p.Partition] = q
	}
	return &topic{id: t.Payload.ID, deleting: t.Deleting, partitions: partitions}
}

// addZnode ignores znodes that have no effect in ZooKeeper mode either.
func (im *Image) addZnode(z zkmeta.Znode) error {
	parent, name := path.Dir(z.Path), path.Base(z.Path)
	switch grandparent := path.Dir(parent); {
	case z.Path == zkpaths.ProducerIDBlock:
		return im.addProducerBlock(z)
	case parent == zkpaths.ConfigTopics && im.topics[name] != nil:
		return im.addConfigs(z, topicResource, name)
	case parent == zkpaths.ConfigBrokers:
		return im.addConfigs(z, brokerResource, name)
	case parent == zkpaths.ConfigUsers:
		return im.addQuotas(z, entityOf("user", name))
	case parent == zkpaths.ConfigClients:
		return im.addQuotas(z, entityOf("client-id", name))
	case parent == zkpaths.ConfigIPs:
		return im.addQuotas(z, entityOf("ip", name))
	case path.Dir(grandparent) == zkpaths.ConfigUsers && path.Base(parent) == "clients":
		return im.addQuotas(z, entityOf("user", path.Base(grandparent)), entityOf("client-id", name))
	case parent == zkpaths.DelegationTokens:
		return im.addToken(z)
	case grandparent == zkpaths.ACLs:
		return im.addACLs(z, "literal", path.Base(parent), name)
	case grandparent == zkpaths.ExtendedACLs+"/prefixed":
		return im.addACLs(z, "prefixed", path.Base(parent), name)
	}
	return nil
}

func (im *Image) addProducerBlock(z zkmeta.Znode) error {
	block, ok, err := zkpaths.DecodeProducerBlock(z.Data)
	switch {
	case err != nil || !ok:
	case block.Broker == -1:
		im.setNextProducerID(kraftBlock{block.Start, block.End})
	default:
		im.setNextProducerID(block.End + 1)
	}
	return err
}

var passwordLength = regexp.MustCompile(`(?:^|,)passwordLength:(\d{1,9})(?:,|$)`)

func (im *Image) addConfigs(z zkmeta.Znode, resource int8, name string) error {
	config, err := zkpaths.DecodeConfig(z.Path, z.Data)
	for key, value := range config {
		if m := passwordLength.FindStringSubmatch(value); m != nil && password.IsKey(key) {
			length, _ := strconv.Atoi(m[1])
			im.set(aboutConfig(resource, name), key, encodedPassword(length))
		} else {
			im.setConfig(configRecord{resource, name, key, &value})
		}
	}
	return err
}

// unescape undoes Kafka's percent-encoding, and keeps a name that is not valid in it.
func unescape(name string) string {
	if plain, err := zkpaths.DesanitizeEntity(name); err == nil {
		return plain
	}
	return name
}

func entityOf(entityType, name string) quotaEntity {
	if name == zkpaths.DefaultEntity {
		return quotaEntity{EntityType: entityType}
	}
	return quotaEntity{entityType, new(unescape(name))}
}

func (im *Image) addQuotas(z zkmeta.Znode, entity ...quotaEntity) error {
	config, err := zkpaths.DecodeConfig(z.Path, z.Data)
	for mechanism, key := range mechanisms {
		if credential, ok := config[key]; ok && path.Dir(z.Path) == zkpaths.ConfigUsers {
			err = errors.Join(err, im.addSCRAM(unescape(path.Base(z.Path)), mechanism, credential))
			delete(config, key)
		}
	}
	for key, text := range config {
		// Java allows spaces around a number, and a type suffix.
		value, bad := strconv.ParseFloat(strings.TrimRight(strings.TrimSpace(text), "dDfF"), 64)
		if bad == nil || errors.Is(bad, strconv.ErrRange) {
			im.setQuota(quotaRecord{Entity: entity, Key: key, Value: value})
		} else {
			err = bad
		}
	}
	return err
}

func (im *Image) addSCRAM(user string, mechanism int8, credential string) error {
	parts := map[string]string{}
	for part := range strings.SplitSeq(credential, ",") {
		key, value, _ := strings.Cut(part, "=")
		parts[key] = value
	}
	iterations, err := strconv.ParseInt(parts["iterations"], 10, 32)
	decode := func(key string) []byte {
		text, ok := parts[key]
		value, bad := base64.RawStdEncoding.DecodeString(strings.TrimRight(text, "="))
		if !ok || bad != nil {
			err = errors.New("no valid " + key)
		}
		return value
	}
	r := scramRecord{user, mechanism, decode("salt"), decode("stored_key"), decode("server_key"), int32(iterations)}
	if err == nil {
		im.setSCRAM(r)
	}
	return err
}

func (im *Image) addToken(z zkmeta.Znode) error {
	t, err := zkpaths.DecodeDelegationToken(z.Path, z.Data)
	if err != nil {
		return err
	}
	for i, renewer := range t.Renewers {
		t.Renewers[i] = unescape(renewer)
	}
	im.setToken(tokenRecord{unescape(t.Owner), unescape(cmp.Or(t.Requester, t.Owner)), t.Renewers,
		t.IssueTimestamp, t.MaxTimestamp, t.ExpiryTimestamp, t.TokenID})
	return nil
}

func (im *Image) addACLs(z zkmeta.Znode, pattern, resource, name string) error {
	for _, known := range aclResources {
		if resource == known {
			entries, err := zkpaths.DecodeACLs(z.Path, z.Data)
			for _, e := range entries {
				im.addNamedACL(pattern, resource, name, e)
			}
			return err
		}
	}
	return nil
}
