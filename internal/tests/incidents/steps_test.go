package incidents

import "time"

// verb is one kind of step.
type verb struct {
	do       func(p *play, args []string)
	needs    int  // arguments, at least
	incident bool // it begins a disturbance
}

// verbs are the steps of a script. REPLICAS is a list such as 1,2. PARTIES is a list of brokers' ids, "run" and "zk".
// PORT is "control" or "inter-broker": only the connections to that port of the brokers are meant.
var verbs = map[string]verb{
	"topic":       {(*play).topic, 2, false},      // NAME REPLICAS... [xN]: a partition for each list, N times over
	"set-topic":   {(*play).setTopic, 2, false},   // TOPIC KEY=VALUE
	"set-brokers": {(*play).setBrokers, 1, false}, // KEY=VALUE [IDS]: a dynamic setting for each single broker
	"write":       {(*play).write, 1, false},      // N: that many records with acks=all to each partition
	"traffic":     {(*play).beginTraffic, 0, false},
	"move":        {(*play).move, 2, false},         // TOPIC REPLICAS: begin to reassign all its partitions
	"await-move":  {(*play).awaitMove, 1, false},    // TOPIC: wait until the topic znode shows the first completed move
	"withdraw":    {(*play).withdraw, 0, false},     // delete /admin/reassign_partitions
	"delete":      {(*play).delete, 1, false},       // TOPIC: begin to delete it
	"prefer":      {(*play).prefer, 0, false},       // ask for a preferred election of all partitions
	"unclean":     {(*play).electUnclean, 1, false}, // TOPIC: ask the controller once for an unclean election

	"crash":  {(*play).crash, 1, true},   // IDS: kill brokers
	"kill":   {(*play).kill, 1, true},    // IDS: the same, and wait until their sessions have ended
	"stop":   {(*play).stop, 1, true},    // ID: begin a controlled shutdown
	"finish": {(*play).finish, 1, false}, // ID: kill a broker if it is still shutting down, and delete its znodes
	"wipe":   {(*play).wipe, 1, false},   // ID: replace the disk of a broker that is down
	"start":  {(*play).start, 1, false},  // IDS: start brokers once their old sessions have ended, and wait until they serve
	"hang":   {(*play).hang, 1, true},    // IDS: hold all connections to brokers, which keep their sessions
	"wake":   {(*play).wake, 1, false},   // IDS: undo that
	"expire": {(*play).expire, 1, false}, // IDS: wait until the sessions of brokers have ended

	"cut":  {func(p *play, args []string) { p.setLinks(args, cut) }, 2, true},   // PARTIES PARTIES [PORT]: each link between the two lists
	"hold": {func(p *play, args []string) { p.setLinks(args, held) }, 2, true},  // PARTIES PARTIES [PORT]
	"mend": {func(p *play, args []string) { p.setLinks(args, open) }, 2, false}, // PARTIES PARTIES [PORT]

	"power-off":   {(*play).powerOff, 0, true}, // kill ZooKeeper, the brokers and the controllers
	"power-on":    {func(p *play, _ []string) { p.onZooKeeper(p.site.startZooKeeper, false) }, 0, false},
	"zk-election": {func(p *play, _ []string) { p.onZooKeeper(p.site.electZooKeeper, false) }, 0, true},
	"zk-down":     {func(p *play, _ []string) { p.onZooKeeper(p.site.loseQuorum, true) }, 0, true},
	"zk-up":       {func(p *play, _ []string) { p.onZooKeeper(p.site.regainQuorum, false) }, 0, false},

	"start-controller": {(*play).startController, 0, false}, // [--take-over]: after power-off or kill-controller
	"kill-controller":  {(*play).killController, 0, true},   // SIGKILL; it keeps the role until its session ends
	"crash-controller": {(*play).crashController, 0, true},  // SIGKILL, delete /controller, and take over again
	"take-over":        {(*play).takeOver, 0, false},
	"hand-back":        {(*play).handBack, 0, true}, // SIGTERM
	"depose":           {func(p *play, _ []string) { p.depose() }, 0, true},

	"pause":  {func(p *play, args []string) { time.Sleep(p.seconds(args[0])) }, 1, false}, // SECONDS, such as 0.02
	"check":  {(*play).check, 0, false},                                                   // measure the recovery from the last step
	"settle": {func(p *play, _ []string) { p.settle(settleLimit) }, 0, false},             // wait until ISRs are whole and no work is left
	"next":   {(*play).next, 0, false},                                                    // end a round, and begin the next one
}

// incidents counts the disturbances of a script.
func (s script) incidents() (n int) {
	for _, words := range s.steps() {
		if verbs[words[0]].incident {
			n++
		}
	}
	return n
}
