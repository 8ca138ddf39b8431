//go:build linux

package main

import (
	"os"
	"path/filepath"
)

// script is a list of cases that run in order on one cluster of four brokers.
type script struct {
	name  string
	flags string // of dev
	steps []step
}

// step is one case.
type step struct {
	name     string
	run      func(*cluster) error
	optional bool // no later step needs it
}

// change runs a command that later steps may build on. cluster.words has the $NAMEs.
func change(line string) step {
	return step{line, func(c *cluster) error { return c.command(line, false) }, false}
}

// read runs a command that changes nothing.
func read(line string) step {
	return step{line, func(c *cluster) error { return c.command(line, false) }, true}
}

// check is read for a command that exits with 1 if it has findings.
func check(line string) step {
	return step{line, func(c *cluster) error { return c.command(line, true) }, true}
}

func get(path string) step {
	return step{"GET " + path, func(c *cluster) error { return c.get(path) }, true}
}

// post sends JSON to a route of the fixture.
func post(path, body string) step {
	return step{"POST " + path, func(c *cluster) error { return c.post(path, body) }, false}
}

// act confirms an action of the dashboard.
func act(name, form string) step {
	return step{"POST /actions/" + name, func(c *cluster) error { return c.act(name, form) }, false}
}

// then adds a second part to a step.
func (s step) then(next func(*cluster) error) step {
	first := s.run
	s.run = func(c *cluster) error {
		if err := first(c); err != nil {
			return err
		}
		return next(c)
	}
	return s
}

func awaitDeletions(c *cluster) error { return c.awaitChildren("/admin/delete_topics", 0) }

// awaitCreations keeps an idle moment from ending the measurement before the controller has seen the new topics.
func awaitCreations(c *cluster) error {
	return c.awaitChildren("/brokers/topics/"+c.topics[len(c.topics)-1]+"/partitions", c.partitions)
}

var create = change("topics create $topics --partitions $count --replication-factor 2 $brokers")

// A fixture puts partition 0 of every topic on brokers 2 and 4, so the faults hit those.
var scripts = []script{
	{"read", "", []step{
		create,
		read("topics list $zk"),
		read("topics list $topics $brokers"),
		read("topics describe $zk"),
		read("topics describe $topics $brokers"),
		read("topics describe -o yaml $zk"),
		read("status $zk"),
		read("status -o json $brokers"),
		read("wait $zk"),
		check("doctor $zk"),
		check("kraft check --confirm 0 $zk"),
		check("kraft status $zk"),
		read("zk ls $znodes $zk"),
		read("zk get $znodes $zk"),
		read("zk stat $znodes $zk"),
		read("zk acl $znodes $zk"),
		read("zk tree / --depth 9 $zk"),
		read("zk watch $znodes --for 100ms $zk"),
		change("snapshot save saved.jsonl $zk"),
		change("snapshot load saved.jsonl --data-dir loaded"),
		check("snapshot diff saved.jsonl loaded"),
		read("dev --load saved.jsonl -- $program version"),
		read("reassign generate $topics --from-scratch $zk"),
		read("reassign generate $topics --replication-factor 3 $zk"),
		read("reassign generate $topics --demote 2 $zk"),
		change("reassign generate $topics --decommission 4 --out-dir plan $zk"),
		check("rehearse reassign plan/all.json $zk"),
		check("rehearse delete $topics $zk"),
		check("rehearse grow $topics --partitions $twice $zk"),
		check("rehearse failover $zk"),
		check("rehearse kill 2 $zk"),
		check("rehearse stop 2 $zk"),
		check("rehearse restart 1-4 $zk"),
		check("rehearse wipe 2 $zk"),
	}},
	{"pages", "", []step{
		create,
		produce,
		commitOffsets,
		manyGroups,
		change("fault kill 2 $admin"),
		get("/"),
		get("/topics"),
		get("/topic/$topic"),
		get("/partitions"),
		get("/partition/$topic-0"),
		get("/groups"),
		get("/group?name=" + group),
		get("/timeline"),
		get("/timeline?topic=$topic"),
		get("/timeline/1"),
		get("/znodes/brokers/topics"),
		get("/znodes/brokers/topics/$topic"),
		get("/actions"),
		get("/stories"),
		get("/dense.png"),
		get("/api/v1/cluster"),
		get("/api/v1/partitions"),
		get("/api/v1/partitions/$topic-0"),
		get("/api/v1/znodes/brokers/topics"),
		get("/metrics"),
		get("/fixture/cluster"),
		get("/fixture/partitions/$topic/0"),
		get("/fixture/groups/" + group),
		get("/fixture/timeline"),
		get("/fixture/lost-records"),
		get("/fixture/records/$topic"),
		{"GET /api/v1/stream", (*cluster).readStream, true},
		change("fault reset $admin"),
	}},
	{"actions", "", []step{
		create,
		act("create-topic", "topic=extra&partitions=$count&replication=2"),
		act("grow-topic", "topic=$topic&partitions=$twice"),
		act("move", "partition=$topic-0&replicas=1,3"),
		post("/fixture/reassignments", `{"topic":"extra","partition":0,"replicas":[1,2,3]}`),
		get("/fixture/reassignments/extra/0"),
		act("kill", "broker=2"),
		act("start", "broker=2"),
		change("wait $zk"),
		act("elect", "type=preferred"),
		act("write-znode", "path=/note&data=text"),
		act("delete-znode", "path=/note"),
		act("delete-topic", "topic=$topic").then(awaitDeletions),
	}},
	{"change", "--event-log events.jsonl", []step{
		create,
		change("topics alter $topics --set retention.ms=86400000 -y $brokers"),
		change("reassign generate $topics --decommission 4 --batch 100 --out-dir plan $brokers"),
		change("reassign execute plan --wait -y $brokers"),
		change("fault pause 4 $admin"),
		change("reassign execute plan/back.json --throttle 10MB -y $brokers"),
		read("reassign list $brokers"),
		check("doctor --confirm 0 $zk"),
		check("rehearse cancel plan/back.json $zk"),
		change("reassign cancel plan/back.json -y $brokers"),
		change("fault resume 4 $admin"),
		check("reassign verify plan/all.json $brokers"),
		change("topics alter $topics --partitions $twice -y $brokers"),
		change("topics delete $topics -y $brokers").then(awaitDeletions),
		read("timeline show events.jsonl"),
		read("timeline show --all -o json $admin"),
		read("timeline explain $topic-0 events.jsonl"),
		read("timeline replay events.jsonl"),
	}},
	// With --zookeeper, commands write znodes, and the controller's watchers do the work. Brokers
	// of Kafka 2.6 announce their ISR changes by znode too.
	{"watchers", "--profile 2.6", []step{
		change("topics create $topics --partitions $count --replication-factor 2 $zk").then(awaitCreations),
		change("topics alter $topics --set retention.ms=86400000 -y $zk"),
		change("zk delete /controller --force -y $zk"),
		change("fault kill 2 $admin"),
		change("fault start 2 $admin"),
		change("wait $zk"),
		check("rehearse elect preferred --all $zk"),
		change("elect preferred --all $zk"),
		change("reassign generate $topics --decommission 4 --out-dir plan $zk"),
		change("reassign execute plan/all.json --wait -y $zk"),
		change("fault fail-log-dir 2 $admin"),
		change("topics alter $topics --partitions $twice -y $zk"),
		change("fault heal $admin"),
		change("topics delete $topics -y $zk").then(awaitDeletions),
	}},
	{"outage", "", []step{
		create,
		change("snapshot save before.jsonl $zk"),
		change("fault stop 2 $admin"),
		change("fault start 2 $admin"),
		change("wait $zk"),
		change("elect preferred $partitions $brokers"),
		change("fault kill 2 $admin"),
		change("fault kill 4 $admin"),
		change("fault start 2 $admin"),
		check("status $zk"),
		check("doctor --confirm 0 --all $zk"),
		check("snapshot diff before.jsonl $zk"),
		get("/"),
		check("rehearse elect unclean --all $zk"),
		change("elect unclean --all -y $brokers"),
		change("fault heal $admin"),
		change("zk delete /config/topics --recursive --force -y $zk"),
	}},
	{"disk", "--data-dir data", []step{
		create,
		change("snapshot save backup.jsonl $zk"),
		change("zk delete /brokers/topics/$topic --recursive --force -y $zk"),
		change("recover topic $topic --from backup.jsonl -y $zk"),
		change("fault stop 1 $admin"),
		change("fault stop 2 $admin"),
		change("fault stop 3 $admin"),
		// dev keeps its folder locked, so the tools read a copy.
		change("fault stop 4 $admin").then(func(c *cluster) error {
			return os.CopyFS(filepath.Join(c.dir, "copy"), os.DirFS(filepath.Join(c.dir, "data")))
		}),
		change("recover scan copy/broker-1 >1.json"),
		change("recover scan copy/broker-2 >2.json"),
		change("recover scan copy/broker-3 >3.json"),
		change("recover scan copy/broker-4 >4.json"),
		check("recover check 1.json 2.json 3.json 4.json --backup backup.jsonl"),
		change("recover build 1.json 2.json 3.json 4.json --backup backup.jsonl --save rebuilt.jsonl"),
		change("timeline import copy imported.jsonl"),
		change("fault heal $admin"),
	}},
	{"requests", "--set authorizer.class.name=kafka.security.authorizer.AclAuthorizer --set super.users=User:ANONYMOUS", requests},
}
