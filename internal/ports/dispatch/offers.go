package dispatch

import (
	"sync"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// offers remembers the brokers that have offered our request versions, so that they need not be asked after a restart.
//
// Up to Kafka 3.4, clients wait at the port of a starting broker, and it serves them all at once. The UpdateMetadata of
// Kafka's controller waits there too. If ours came only after the answer to ApiVersions, those clients would be told
// that there are no brokers and no topics. Other brokers are asked first, because one that is older than our protocol
// version logs an error for each request that it cannot read.
type offers struct {
	epochs sync.Map // by broker id, the last registration that is taken to offer them
}

// note records a broker's answer to ApiVersions.
func (o *offers) note(id kafka.BrokerID, epoch int64, hasOurVersions bool) {
	if hasOurVersions {
		o.epochs.Store(id, epoch)
	} else {
		o.epochs.Delete(id)
	}
}

// carryOver reports whether an earlier registration of a broker has offered our versions. It does so once for each
// new registration.
func (o *offers) carryOver(id kafka.BrokerID, epoch int64) bool {
	earlier, offered := o.epochs.Load(id)
	if !offered || earlier == epoch {
		return false
	}
	o.epochs.Store(id, epoch)
	return true
}
