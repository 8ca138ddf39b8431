package firstclusters

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	forOne       = " offsets.topic.replication.factor=1 transaction.state.log.replication.factor=1 transaction.state.log.min.isr=1"
	forTwo       = " offsets.topic.replication.factor=2 transaction.state.log.replication.factor=2 transaction.state.log.min.isr=1"
	generatedIDs = " broker.id="
	advertised   = " advertised.listeners=PLAINTEXT://{first},CLIENTS://{second}"
	twoListeners = " listeners=PLAINTEXT://{first},CLIENTS://{second} listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT" + advertised
	// The test's client does not use this listener.
	outside = " listeners=PLAINTEXT://{first},OUTSIDE://{second} listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT"
)

type row struct {
	name      string
	brokers   int
	all, last string         // the settings of all brokers, and more for the last one
	story     func(*cluster) // afterward the client must work, and doctor find nothing
}

var table = []row{
	{"one broker with the defaults", 1, "", "", tooFewBrokers},
	{"two brokers with the defaults", 2, "", "", tooFewBrokers},
	{"three brokers with the defaults", 3, "", "", (*cluster).raisesNoFalseAlarm},
	{"a rolling restart", 3, generatedIDs + twoListeners + " default.replication.factor=3 min.insync.replicas=2", "", rollingRestart},
	{"a default factor for three", 1, forOne + " default.replication.factor=3", "", defaultFactor},
	{"a minimum ISR for three", 1, forOne + " min.insync.replicas=2 transaction.state.log.min.isr=", "", minISRIsCapped},
	{"a minimum ISR for three in 2.8", 1, forOne + " min.insync.replicas=2 transaction.state.log.min.isr= inter.broker.protocol.version=2.8", "", minISRTooHigh},
	{"a minimum ISR with one replica in 2.8", 2, forTwo + " min.insync.replicas=2 inter.broker.protocol.version=2.8", "", factorTooLow},
	{"a wrong address for clients", 2, forTwo + twoListeners, "advertised.listeners=PLAINTEXT://{first},CLIENTS://{closed}", wrongForClients},
	{"a wrong address for brokers", 2, forTwo + twoListeners, "advertised.listeners=PLAINTEXT://{closed},CLIENTS://{second}", wrongForBrokers},
	{"the only address is wrong", 2, forTwo, "advertised.listeners=PLAINTEXT://{closed}", onlyAddressWrong},
	{"a listener is closed on all", 2, forTwo + outside + " advertised.listeners=PLAINTEXT://{first},OUTSIDE://{closed}", "", closedOnAll},
	{"a listener is missing", 2, forTwo + twoListeners, "listeners=PLAINTEXT://{first} advertised.listeners= listener.security.protocol.map=", missingListener},
	{"a listener is left over", 2, forTwo, twoListeners, spareListener},
	{"one broker advertises loopback", 0, "", "", loopback},
	{"one broker lacks a rack", 2, forTwo + " broker.rack=a", "broker.rack=", missingRack},
	{"one broker lacks the chroot", 2, forTwo, "zookeeper.connect={zookeeper}", missingChroot},
	{"mistakes in the list of servers", 0, "", "", wrongServers},
	{"an authorizer without super users", 1, forOne + " authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "", noSuperUsers},
	{"the first cluster ACL", 2, forTwo + openAuthorizer, "", firstClusterACL},
	{"one broker lacks the super user", 2, forTwo + openAuthorizer + superUser, "super.users=User:root", firstClusterACL},
	{"a roll of a wrong address", 3, twoListeners + " default.replication.factor=3", "", rollOfWrongAddress},
	{"a certificate ends", 0, "", "", certificateEnds},
	{"an authority ends", 0, "", "", authorityEnds},
	{"a generated id is lost", 2, forTwo + generatedIDs + " default.replication.factor=2", "", lostID},
	{"a given id is lost", 2, forTwo + " default.replication.factor=2", "", lostID},
	{"a disk fails", 2, forTwo + " default.replication.factor=2", "log.dirs={dir}/logs,{dir}/more", failedDisk},
	{"a folder is left over", 1, forOne, "", strayFolder},
}

func TestEmulatedBrokers(t *testing.T) {
	for _, r := range table {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			r.play(&cluster{T: t})
		})
	}
}

func TestRealBrokers(t *testing.T) {
	testenv.ArchiveClasses(t, release)
	for _, r := range table {
		t.Run(r.name, func(t *testing.T) { r.play(&cluster{T: t, real: true}) })
	}
}

func (r row) play(c *cluster) {
	c.server = testenv.ZooKeeper(c.T).Addr()
	c.connect, c.flags = c.server+"/kafka", []string{"--probe"}
	for i := range r.brokers {
		b := c.add(r.all)
		if i == r.brokers-1 {
			b.set(r.last)
		}
		c.start(b)
		c.prints("brokerid", "zk", "get", "/controller", "--zookeeper", c.connect) // the first broker is the controller
	}
	if n := len(c.doctor().Brokers); n > 1 {
		c.awaitListed(n)
	}
	if n := c.doctor().Topics; n != 0 {
		c.Fatalf("doctor has caused the creation of %d topics", n)
	}
	r.story(c)
	if c.hasBegun {
		c.clientTries(begun, "")
	}
	c.clientWorks()
	c.findsNothing()
}

func tooFewBrokers(c *cluster) {
	c.clientFailsTo("read")
	c.follow(c.finds("warning groups-unavailable offsets.topic.replication.factor: it is 3"), "set ", asPrinted)
	c.clientFailsTo("transact")
	c.awaitInSync()
	c.follow(c.finds("info transactions-unavailable transaction.state.log.replication.factor: it is 3"), "set ", asPrinted)
}

// No internal topic exists yet, and two brokers could not create one.
func rollingRestart(c *cluster) {
	c.prints("orders", "topics", "create", "--topic", "orders", "--partitions", "3", "--replication-factor", "3", "--zookeeper", c.connect)
	for _, b := range c.brokers {
		c.awaitInSync()
		c.prints("^safe", "rehearse", "stop", "1001", "--probe", "--zookeeper", c.connect)
		b.stop()
		c.raisesNoFalseAlarm()
		c.start(b)
		c.raisesNoFalseAlarm()
	}
}

func defaultFactor(c *cluster) {
	c.clientFailsTo("create")
	c.follow(c.finds("warning default-factor-too-high default.replication.factor: it is 3"), "set ", asPrinted)
}

// From 3.7 the client works, but its topics have fewer copies than the setting promises.
func minISRIsCapped(c *cluster) {
	c.raisesNoFalseAlarm()
	c.clientWorks()
	c.finds("warning min-isr-unreachable orders1")
	c.flags = append(c.flags, "--ignore", "min-isr-unreachable")
}

func minISRTooHigh(c *cluster) {
	tooHigh := c.finds("warning min-isr-above-factor default.replication.factor: .*min.insync.replicas is 2")
	c.clientFailsTo("write")
	c.follow(tooHigh, "set ", asPrinted)
	c.follow(c.finds("info min-isr-above-factor .*transaction.state.log.min.isr is 2"), "set ", asPrinted)
}

func factorTooLow(c *cluster) {
	c.follow(c.finds("warning min-isr-above-factor default.replication.factor: it is 1"), "set default.replication.factor=2", asPrinted)
	c.awaitListed(2)
}

func wrongForClients(c *cluster) {
	c.clientFailsTo("write")
	address := regexp.MustCompile("CLIENTS://(.*)").FindStringSubmatch(c.broker(2).settings["advertised.listeners"])[1]
	says := "broker 2 advertises (CLIENTS://)?" + address
	plan := c.plan("[2,1]")
	c.prints("^possible, with warnings.*"+says, "rehearse", "reassign", plan, "--probe", "--zookeeper", c.connect)
	c.prints("warning: "+says+".*advertised.listeners", "reassign", "execute", plan, "--dry-run", "--bootstrap-server", c.broker(1).second)
	c.prints(says, "doctor", "--confirm", "0", "--probe", "--bootstrap-server", c.broker(1).address(), "--zookeeper", c.connect)
	c.awaitInSync() // wait is only about replicas
	c.follow(c.finds("warning address-unreachable broker 2: "+says), "address is wrong", choose(advertised))
}

func wrongForBrokers(c *cluster) {
	c.step(c.finds("error broker-without-metadata broker 2"), "see address-unreachable")
	c.clientBeginsWork()
	c.clientFailsTo("write")
	c.follow(c.finds("warning address-unreachable broker 2: .*PLAINTEXT://"), "address is wrong", choose(advertised))
}

func onlyAddressWrong(c *cluster) {
	c.clientBeginsWork()
	c.clientFailsTo("write")
	c.restart(c.broker(2), c.step(c.finds("error broker-unreachable broker 2"), "it runs"), choose("advertised.listeners=PLAINTEXT://{first}"))
}

func closedOnAll(c *cluster) {
	c.prints("not checked: the listener OUTSIDE .*advertised.listeners", "doctor", "--probe", "--zookeeper", c.connect)
	c.prints("^safe.*the listener OUTSIDE", "rehearse", "stop", "1", "--probe", "--zookeeper", c.connect)
}

func missingListener(c *cluster) {
	c.clientFailsTo("write")
	c.follow(c.finds("warning listener-missing"), "CLIENTS is needed", addListener)
}

func spareListener(c *cluster) {
	c.follow(c.finds("warning listener-missing"), "take it out", choose("listeners=PLAINTEXT://{first} advertised.listeners=PLAINTEXT://{first}"))
}

func loopback(c *cluster) {
	const named = " advertised.listeners=PLAINTEXT://{first},OUTSIDE://kafka{n}.invalid:9092"
	c.flags = []string{"--probe=false"} // nothing may look these names up
	c.start(c.add(forTwo + outside + named))
	c.start(c.add(forTwo + outside))
	c.follow(c.finds("warning loopback-address /brokers/ids/2"), "host's name", choose(named))
}

func missingRack(c *cluster) {
	c.clientFailsTo("create")
	c.follow(c.finds("warning rack-missing"), "set ", choose("broker.rack=b"))
}

func missingChroot(c *cluster) {
	c.clientFailsTo("read")
	c.step(c.finds("warning groups-unavailable"), "more brokers: .*zookeeper.connect")
	b := c.broker(2)
	step := report.Remedy{Do: c.prints("different clusters.*chroot", "doctor", "--bootstrap-server", b.address(), "--zookeeper", c.connect)}
	c.restart(b, step, choose("zookeeper.connect="+c.connect+" log.dirs={dir}/new"))
}

func wrongServers(c *cluster) {
	right, gone := c.connect, c.freeAddress()
	c.connect = gone + "/kafka," + right
	b := c.add(forOne)
	step := c.step(c.finds("error chroot-not-at-end"), "write it once")
	c.connect = gone + "," + right
	choose("zookeeper.connect="+c.connect)(b, step.Do)
	c.start(b)
	c.restart(b, c.step(c.finds("warning zookeeper-server-down"), "gone for good"), choose("zookeeper.connect="+right))
	c.connect = right
}

func noSuperUsers(c *cluster) {
	c.clientBeginsWork()
	c.clientFailsTo("create")
	c.restart(c.broker(1), c.step(c.finds("error broker-without-metadata"), "CLUSTER_AUTHORIZATION_FAILED"), choose("super.users=User:ANONYMOUS"))
}

func certificateEnds(c *cluster) {
	ca := certtest.NewAuthority(c)
	keyStore := func(left time.Duration) string {
		ends := func(cert *x509.Certificate) { cert.NotAfter = time.Now().Add(left) }
		return filepath.ToSlash(ca.Issue(c, "kafka", certtest.Hosts("127.0.0.1"), ends).KeyStore(c, certtest.PEM))
	}
	b := c.add(forOne + " listeners=PLAINTEXT://{first},SSL://{second} ssl.keystore.type=PEM ssl.keystore.location=" + keyStore(time.Hour))
	c.start(b)
	file := testenv.PropertiesFile(c, "security.protocol=SSL ssl.truststore.type=PEM ssl.truststore.location="+filepath.ToSlash(ca.TrustStore(c, certtest.PEM)))
	c.flags = append(c.flags, "--command-config", file)
	c.clientWorks()
	says := fmt.Sprintf("the certificate .*kafka.* at %s expires on", b.second)
	plan := c.plan("[1]")
	c.prints(says, "rehearse", "failover", "--probe", "--command-config", file, "--zookeeper", c.connect)
	c.prints(says, "reassign", "execute", plan, "--dry-run", "--command-config", file, "--bootstrap-server", b.second)
	c.follow(c.finds("warning certificate-expiring broker 1: "+says), "renewed certificate into the key store", func(b *broker, _ string) {
		c.must(os.Rename(keyStore(20*time.Hour), b.settings["ssl.keystore.location"]))
	})
}

// The broker's certificate is fresh, and it does not send the authority along.
func authorityEnds(c *cluster) {
	const day = 24 * time.Hour
	lasts := func(left time.Duration) certtest.Option {
		return func(cert *x509.Certificate) { cert.NotAfter = time.Now().Add(left) }
	}
	keyStore := func(ca *certtest.Authority) string {
		id := ca.Issue(c, "kafka", certtest.Hosts("127.0.0.1"), lasts(365*day))
		id.Certificate.Certificate = id.Certificate.Certificate[:1]
		return filepath.ToSlash(id.KeyStore(c, certtest.PEM))
	}
	old, next := certtest.NewAuthority(c, lasts(10*day)), certtest.NewAuthority(c, lasts(3650*day))
	b := c.add(forOne + " listeners=PLAINTEXT://{first},SSL://{second} ssl.keystore.type=PEM ssl.keystore.location=" + keyStore(old))
	c.start(b)
	trustStore := old.TrustStore(c, certtest.PEM)
	c.flags = append(c.flags, "--command-config", testenv.PropertiesFile(c, "security.protocol=SSL ssl.truststore.type=PEM ssl.truststore.location="+filepath.ToSlash(trustStore)))
	found := c.finds("warning certificate-expiring broker 1: the authority .*Test CA")
	c.follow(found, "FIRST add its successor to the trust stores of all clients.* only then .* key store", func(b *broker, _ string) {
		trusted, err := os.ReadFile(trustStore)
		c.must(err)
		successor, err := os.ReadFile(next.TrustStore(c, certtest.PEM))
		c.must(err)
		c.must(os.WriteFile(trustStore, append(trusted, successor...), 0o600))
		c.must(os.Rename(keyStore(next), b.settings["ssl.keystore.location"]))
	})
}

// A broker comes back under a new id, and later its machine is replaced.
func lostID(c *cluster) {
	c.clientWorks()
	c.awaitInSync()
	b := c.brokers[1]
	b.stop()
	b.set(generatedIDs)
	c.must(os.Remove(filepath.Join(b.logDirs()[0], "meta.properties")))
	c.start(b)
	c.restart(b, c.step(c.finds("error broker-down.*may be the same machine"), "also in meta.properties"), c.renumber)
	c.awaitInSync()

	b.stop()
	replacement := c.add(forTwo + generatedIDs + " default.replication.factor=2")
	asPrinted(replacement, c.step(c.finds("error broker-down"), "start a new one").Do)
	c.start(replacement)
}

func failedDisk(c *cluster) {
	c.clientWorks()
	c.awaitInSync()
	dir := c.broker(2).logDirs()[1]
	c.must(os.Rename(dir, dir+".lost"))
	c.must(os.WriteFile(dir, nil, 0o600))
	// A new replica makes the broker notice.
	c.prints("more", "topics", "create", "--topic", "more", "--replica-assignment", "1:2,1:2", "--zookeeper", c.connect)
	c.prints("take the directory out", "doctor", "--all", "--confirm", "0", "--probe", "--zookeeper", c.connect)
	c.follow(c.finds("error log-dir-failed broker 2"), "take the directory out", choose("log.dirs={dir}/logs"))
}

func strayFolder(c *cluster) {
	b := c.broker(1)
	folder := filepath.Join(b.logDirs()[0], "deleted-0")
	b.stop()
	c.must(os.Mkdir(folder, 0o755))
	c.start(b)
	c.follow(c.finds("warning stray-replica deleted-0"), "move these directories out", func(b *broker, _ string) {
		c.must(os.Rename(folder, filepath.Join(b.dir, "moved")))
	})
}

// plan writes a file that reassigns the client's first partition.
func (c *cluster) plan(replicas string) string {
	path := filepath.Join(c.TempDir(), "plan.json")
	c.must(os.WriteFile(path, []byte(`{"version":1,"partitions":[{"topic":"orders1","partition":0,"replicas":`+replicas+`}]}`), 0o600))
	return path
}
