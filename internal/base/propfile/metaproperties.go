package propfile

import (
	"bytes"
	"fmt"
	"strconv"
)

// MetaFileName is the file in each of log.dirs that names the broker and the cluster that own it.
const MetaFileName = "meta.properties"

// Meta is the content of meta.properties. A missing id, as with old releases, is nil or "".
type Meta struct {
	BrokerID  *int32
	ClusterID string
}

// ParseMeta parses data, the content of the file at path.
func ParseMeta(path string, data []byte) (Meta, error) {
	keys, err := Parse(data)
	if err != nil {
		return Meta{}, fmt.Errorf("%s cannot be read: %w; repair it, or give log.dirs that are not used otherwise", path, err)
	}
	return MetaOf(path, keys)
}

// MetaOf interprets the keys of the file at path and ignores unused ones such as directory.id. It
// fails on an invalid broker id or a version other than 0.
func MetaOf(path string, keys map[string]string) (Meta, error) {
	if v := keys["version"]; v != "" && v != "0" {
		return Meta{}, fmt.Errorf("%s has version=%s; data of a cluster on ZooKeeper have version=0, 1 is KRaft's; give log.dirs that are not used otherwise", path, v)
	}
	m := Meta{ClusterID: keys["cluster.id"]}
	if text, ok := keys["broker.id"]; ok {
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil || id < 0 {
			return Meta{}, fmt.Errorf("%s has broker.id=%q, which is not a broker id; repair it", path, text)
		}
		m.BrokerID = new(int32(id))
	}
	return m, nil
}

// CheckBroker returns an error if the directory belongs to another broker.
func (m Meta) CheckBroker(path string, id int32) error {
	if m.BrokerID == nil || *m.BrokerID == id {
		return nil
	}
	return fmt.Errorf("%s says that these are the data of broker %d, but broker.id is %d; if the data were moved here, set broker.id=%d; if a new broker is meant, give it empty log.dirs",
		path, *m.BrokerID, id, *m.BrokerID)
}

// CheckCluster returns an error if the directory belongs to another cluster.
func (m Meta) CheckCluster(path, cluster string) error {
	if m.ClusterID == "" || m.ClusterID == cluster {
		return nil
	}
	return fmt.Errorf("%s says that these are data of cluster %s, but zookeeper.connect leads to cluster %s; correct zookeeper.connect, or give empty log.dirs. "+
		"If ZooKeeper lost its data, do not delete this file or create topics, which makes the records unreadable: use \"zkcontroller recover\" (docs/recovery.md)",
		path, m.ClusterID, cluster)
}

// Encode returns the file's content.
func (m Meta) Encode() []byte {
	var b bytes.Buffer
	b.WriteString("#\nversion=0\n")
	if m.BrokerID != nil {
		fmt.Fprintf(&b, "broker.id=%d\n", *m.BrokerID)
	}
	if m.ClusterID != "" {
		fmt.Fprintf(&b, "cluster.id=%s\n", m.ClusterID)
	}
	return b.Bytes()
}
