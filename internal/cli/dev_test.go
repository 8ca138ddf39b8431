package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// installed is this test's own binary under the command's name (testscript.Main
// has put it into the PATH).
func installed(t *testing.T) string {
	t.Helper()
	path, err := exec.LookPath("zkcontroller")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// built is the command as people have it: a test's own binary starts slower.
func built(b *testing.B) string {
	b.Helper()
	path := filepath.Join(b.TempDir(), "zkcontroller")
	if out, err := exec.Command("go", "build", "-o", path, "../../cmd/zkcontroller").CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	return path
}

// BenchmarkDev measures from the start of the process until a topic of three
// partitions is created and led, beside memory and the time to leave.
func BenchmarkDev(b *testing.B) {
	path := built(b)
	var rss, leave float64
	for b.Loop() {
		cmd := testenv.Command(b.Context(), path, "dev", "--topic", "orders:3:2")
		out, err := cmd.StdoutPipe()
		if err != nil {
			b.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		lines := bufio.NewScanner(out)
		for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ready in ") {
		}
		b.StopTimer()
		begun := time.Now()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		io.Copy(io.Discard, out)
		if err := cmd.Wait(); err != nil {
			b.Fatal(err)
		}
		leave += time.Since(begun).Seconds() * 1000
		rss += testenv.PeakMemory(cmd.ProcessState) / 1024
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/1000/float64(b.N), "ms-to-topic")
	b.ReportMetric(rss/float64(b.N), "MiB-RSS")
	b.ReportMetric(leave/float64(b.N), "ms-to-leave")
}

// BenchmarkManyBrokers measures dev with 900 brokers until it is ready, with a topic that has one
// or ten leaders on each.
func BenchmarkManyBrokers(b *testing.B) {
	path := built(b)
	for _, partitions := range []string{"900", "9000"} {
		b.Run(partitions, func(b *testing.B) {
			var cost startupCost
			for b.Loop() {
				cost.add(b, testenv.Command(b.Context(), path, "dev", "--brokers", "900", "--topic", "cargo:"+partitions+":3"))
			}
			b.ReportMetric(cost.cpu/float64(b.N), "CPU-s")
			b.ReportMetric(cost.rss*1024/1e6/float64(b.N), "MB-RSS")
		})
	}
}

// BenchmarkZooKeeperStart measures from the start of the process until srvr says Mode.
func BenchmarkZooKeeperStart(b *testing.B) {
	path := built(b)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	address := l.Addr().String()
	l.Close()
	for b.Loop() {
		cmd := testenv.Command(b.Context(), path, "zookeeper", "--listen", address)
		if err := cmd.Start(); err != nil {
			b.Fatal(err)
		}
		for !strings.Contains(fourLetters(address, "srvr"), "Mode: standalone") {
		}
		b.StopTimer()
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
	}
	b.ReportMetric(float64(b.Elapsed().Microseconds())/1000/float64(b.N), "ms-to-srvr")
}

// fourLetters asks a server; "" while it does not answer.
func fourLetters(address, word string) string {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return ""
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, word); err != nil {
		return ""
	}
	answer, err := io.ReadAll(conn)
	if err != nil {
		return ""
	}
	return string(answer)
}

// runDev runs dev in this process until its context ends.
func runDev(t *testing.T, args ...string) (lines *bufio.Scanner, end func() error) {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		done <- run(ctx, append([]string{"dev"}, args...), w)
		w.Close()
	}()
	return bufio.NewScanner(r), func() error {
		cancel(cmdutil.Interruption{Signal: syscall.SIGINT})
		go io.Copy(io.Discard, r)
		return <-done
	}
}

// Addresses are printed at once, every suggested command works as printed,
// and dev exits with 0 on an interrupt.
func TestDev(t *testing.T) {
	for _, brokers := range []string{"1", "2"} {
		t.Run(brokers, func(t *testing.T) { printedCommandsWork(t, brokers) })
	}
}

func printedCommandsWork(t *testing.T, brokers string) {
	lines, end := runDev(t, "--brokers", brokers, "--topic", "orders:1:"+brokers)
	ours := regexp.MustCompile(`(topics|status|fault) .*`)
	var shown []string
	for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ready in ") {
		if line := ours.FindString(lines.Text()); line != "" {
			shown = append(shown, line)
		}
		exportAsPrinted(t, lines.Text())
	}
	if len(shown) != 5 || !strings.Contains(shown[4], "--watch") {
		t.Fatalf("%d commands are shown: %q", len(shown), shown)
	}
	for _, line := range shown {
		ctx, cancel := context.WithCancelCause(t.Context())
		out := &watchedWriter{seen: func(text string) {
			if strings.Contains(line, "--watch") && strings.Contains(text, "BROKER") {
				cancel(cmdutil.Interruption{Signal: syscall.SIGINT})
			}
		}}
		if err := run(ctx, strings.Fields(line), out); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		if out.text == "" {
			t.Errorf("%s says nothing", line)
		}
		cancel(nil)
	}
	if err := end(); err != nil {
		t.Error(err)
	}
}

// exportAsPrinted sets the variables of line if it is dev's export command.
func exportAsPrinted(t *testing.T, line string) {
	if pairs, ok := strings.CutPrefix(line, "  export "); ok {
		for pair := range strings.FieldsSeq(pairs) {
			name, value, _ := strings.Cut(pair, "=")
			t.Setenv(name, value)
		}
	}
}

type watchedWriter struct {
	text string
	seen func(string)
}

func (w *watchedWriter) Write(p []byte) (int, error) {
	w.text += string(p)
	w.seen(w.text)
	return len(p), nil
}

// A follower that hangs leaves the ISR when records come that it does not get, and
// comes back after the last of them; both are printed with their cause.
func TestDevPrintsISRChanges(t *testing.T) {
	lines, end := runDev(t, "--topic", "orders:1:3", "--lag-time", "1.5s")
	var bootstrap []string
	var admin string
	next := func(want string) string {
		t.Helper()
		for lines.Scan() {
			line := lines.Text()
			if rest, ok := strings.CutPrefix(line, "Brokers "); ok {
				bootstrap = strings.Split(strings.TrimSpace(rest), ",")
			}
			if rest, ok := strings.CutPrefix(line, "Admin "); ok {
				admin = strings.Fields(rest)[0]
			}
			if m := regexp.MustCompile(want).FindString(line); m != "" {
				return m
			}
		}
		t.Fatalf("no line says %s: %v", want, lines.Err())
		return ""
	}
	next("^Ready in ")
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.DefaultProduceTopic("orders"), kgo.RequiredAcks(kgo.AllISRAcks()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	metadata, err := kadm.NewClient(client).Metadata(t.Context(), "orders")
	if err != nil {
		t.Fatal(err)
	}
	leader := metadata.Topics["orders"].Partitions[0].Leader
	fault := func(op string) {
		if err := run(t.Context(), []string{"fault", op, strconv.Itoa(int(leader%3 + 1)), "--admin", admin}, io.Discard); err != nil {
			t.Fatal(err)
		}
	}
	produce := func(value string) {
		if err := client.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce("all have it")
	fault("pause")
	produce("acknowledged as soon as the follower is out")
	follower := strconv.Itoa(int(leader%3 + 1))
	next("broker " + follower + " fell behind → 1 ISR shrank")
	next("broker " + follower + ` last caught up \d+\.\d s ago, log end offset 1 of 2$`)
	next("orders-0: broker " + follower + ` left the ISR \[\d,\d,\d\] → \[\d,\d\]$`)
	fault("resume")
	next("broker " + follower + " caught up → 1 ISR grew")
	next("broker " + follower + " reached log end offset 2 of 2, high watermark 2$")
	next("orders-0: broker " + follower + ` joined the ISR \[\d,\d\] → \[\d,\d,\d\]$`)
	if err := end(); err != nil {
		t.Error(err)
	}
}

// Another run on the same folder has the records that were acknowledged before.
func TestDevKeepsRecords(t *testing.T) {
	dir := t.TempDir()
	var want []string
	for n := range 3 {
		lines, end := runDev(t, "--data-dir", dir, "--topic", "orders:2:3")
		var bootstrap []string
		for lines.Scan() && !strings.HasPrefix(lines.Text(), "Ready in ") {
			if rest, ok := strings.CutPrefix(lines.Text(), "Brokers "); ok {
				bootstrap = strings.Split(strings.TrimSpace(rest), ",")
			}
		}
		client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ConsumeTopics("orders"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
		if err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			want = append(want, fmt.Sprintf("run %d, record %d", n, i))
			if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(want[len(want)-1])}).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
		var got []string
		for len(got) < len(want) {
			fetches := client.PollFetches(t.Context())
			if err := fetches.Err(); err != nil {
				t.Fatalf("run %d, %d of %d records: %v", n, len(got), len(want), err)
			}
			fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("run %d: got %q", n, got)
		}
		client.Close()
		if err := end(); err != nil {
			t.Error(err)
		}
	}
}

// Another run on the same folder has the topics, and its brokers register
// again, also when the run before was killed.
func TestDevKeepsZnodes(t *testing.T) {
	dir := t.TempDir()
	path := installed(t)
	for n := range 3 {
		script := `zkcontroller topics list; zkcontroller status --watch=false -o json`
		args := []string{"dev", "--data-dir", dir, "--topic", "orders:3:2", "--", "sh", "-c", strings.ReplaceAll(script, "zkcontroller", path) + ` | tr -d ' \n'`}
		if n == 1 { // this one has no time to leave
			args[len(args)-1] = "kill -9 $PPID"
		}
		out, err := testenv.Command(t.Context(), path, args...).Output()
		if n == 1 {
			if err == nil {
				t.Error("it was not killed")
			}
			continue
		}
		if err != nil {
			t.Fatalf("run %d: %v\n%s", n, err, out)
		}
		if !strings.Contains(string(out), `"topics":1,"partitions":3,"leaderless":[],"under_replicated":[]`) {
			t.Errorf("run %d:\n%s", n, out)
		}
	}
}

// The command's status, environment and signals are those of the command.
func TestDevCommand(t *testing.T) {
	path := installed(t)
	for _, tc := range []struct {
		what string
		args []string
		code int
		out  string
	}{
		{"status", []string{"sh", "-c", "exit 7"}, 7, "^$"},
		{"environment", []string{"sh", "-c", "echo $ZKC_ZOOKEEPER $ZKC_BOOTSTRAP_SERVERS"}, 0, `^127\.0\.0\.1:\d+ 127\.0\.0\.1:\d+,127\.0\.0\.1:\d+\n$`},
		{"it works there", []string{"sh", "-c", path + " topics create --bootstrap-server $ZKC_BOOTSTRAP_SERVERS --topic t --partitions 2 && " + path + " topics list"}, 0, `t +created\nt\n$`},
		{"faults", []string{path, "fault", "kill", "1"}, 0, "broker 1 killed"},
		{"a server leaves dev's admin port alone", []string{path, "dev", "--brokers", "1", "--", "true"}, 0, "^$"},
		{"standard input", []string{"cat"}, 0, "^said$"},
		{"killed by a signal", []string{"sh", "-c", "kill -KILL $$"}, 128 + 9, "^$"},
		{"no such program", []string{"/does/not/exist"}, 127, "^$"},
		{"no program", []string{os.TempDir()}, 126, "^$"},
		{"signals are passed on", []string{"sh", "-c", "trap 'echo caught; exit 9' TERM; kill -TERM $PPID; while :; do sleep 0.01; done"}, 9, "^caught\n$"},
		{"and the second one, too", []string{"sh", "-c", "trap 'n=x$n; [ $n = xx ] && exit 9; kill -INT $PPID' INT; kill -INT $PPID; while :; do sleep 0.01; done"}, 9, "^$"},
		{"hangup", []string{"sh", "-c", "trap 'exit 5' HUP; kill -HUP $PPID; while :; do sleep 0.01; done"}, 5, "^$"},
	} {
		t.Run(tc.what, func(t *testing.T) {
			t.Parallel()
			cmd := testenv.Command(t.Context(), path, append([]string{"dev", "--brokers", "2", "--"}, tc.args...)...)
			cmd.Stdin = strings.NewReader("said")
			out, err := cmd.Output()
			if code := cmd.ProcessState.ExitCode(); code != tc.code || !regexp.MustCompile(tc.out).Match(out) {
				t.Errorf("exit code %d, want %d; %v; stdout %q", code, tc.code, err, out)
			}
		})
	}
}

// If the disk rejects a transaction, dev exits at once with that error.
func TestDevOnADiskThatFails(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(filepath.Join(dir, "version-2", "log.1"), 0o755); err != nil { // where the first log would be
		t.Fatal(err)
	}
	for _, args := range [][]string{nil, {"--", "true"}} {
		err := run(t.Context(), append([]string{"dev", "--data-dir", dir}, args...), io.Discard)
		if err == nil || !strings.HasPrefix(err.Error(), "make transactions durable: begin a log") {
			t.Errorf("%q: %v", args, err)
		}
	}
}

// Ports in use and invalid arguments are reported with a remedy.
func TestDevRefuses(t *testing.T) {
	taken := zktest.StartZooKeeper(t)
	for _, tc := range []struct {
		args, want string
		code       int
	}{
		{"--listen " + taken.Connect(), "stop the process that uses the port", 1},
		{"--brokers 0", "give 1 to", 2},
		{"--brokers 2 --topic t:1:3", "as many brokers", 2},
		{"--topic t:x", "NAME:PARTITIONS:RF", 2},
		{"--profile 7", "--profile: ", 2},
		{"--port-base 65535", "would have port", 2},
		{"sh", "must follow --", 2},
		{"--listen here:there:everywhere", "HOST:PORT", 2},
	} {
		var out strings.Builder
		err := run(t.Context(), append([]string{"dev"}, strings.Fields(tc.args)...), &out)
		if err == nil || cmdutil.ExitCode(err) != tc.code || !strings.Contains(err.Error(), tc.want) || out.Len() != 0 {
			t.Errorf("%s: %v (exit code %d), stdout %q; want %q and %d", tc.args, err, cmdutil.ExitCode(err), out.String(), tc.want, tc.code)
		}
	}
}

// A zoo.cfg with unknown keys, settings of SERVER_JVMFLAGS, a clean
// end, and the data found again by the next one, also after a kill.
func TestZooKeeperCommand(t *testing.T) {
	path := installed(t)
	dir := t.TempDir()
	free := testenv.FreePort(t)
	port := strconv.Itoa(free)
	cfg := filepath.Join(dir, "zoo.cfg")
	text := "tickTime=500\ndataDir=" + dir + "/data\nclientPort=" + port + "\nmaxClientCnxns=0\nenforceQuota=true\n"
	if err := os.WriteFile(cfg, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	address := net.JoinHostPort("127.0.0.1", port)
	for n := range 3 {
		var said strings.Builder
		cmd := testenv.Command(t.Context(), path, "zookeeper", cfg)
		cmd.Env = append(os.Environ(), "SERVER_JVMFLAGS=-Xmx64m -Dzookeeper.maxClientCnxns=1", "JVMFLAGS=-Dzookeeper.4lw.commands.whitelist=mntr")
		cmd.Stderr = &said
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		for cmd.ProcessState == nil && !strings.Contains(fourLetters(address, "srvr"), "Mode: standalone") {
		}
		if got := fourLetters(address, "ruok"); strings.Contains(got, "imok") {
			t.Errorf("ruok, which is not whitelisted, answers %q", got)
		}
		second := testenv.Command(t.Context(), path, "zookeeper", cfg)
		if out, err := second.CombinedOutput(); second.ProcessState.ExitCode() != 1 || !strings.Contains(string(out), "stop the process that uses the port") {
			t.Errorf("a second server: %v\n%s", err, out)
		}
		session, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{address}, Chroot: "/run" + strconv.Itoa(n)}, func(zkpaths.Notice) {})
		if err == nil { // it has created its chroot
			err = session.Close(t.Context())
		}
		if err != nil {
			t.Errorf("run %d: %v", n, err)
		}
		if mntr := fourLetters(address, "mntr"); !strings.Contains(mntr, "zk_znode_count\t"+string(rune('6'+n))) { // the root, /zookeeper's four, a chroot each
			t.Errorf("run %d has other nodes: %s", n, mntr)
		}
		if n == 1 {
			cmd.Process.Kill()
			_ = cmd.Wait()
			continue
		}
		_ = cmd.Process.Signal(syscall.SIGTERM)
		if err := cmd.Wait(); err != nil {
			t.Errorf("run %d: %v", n, err)
		}
		if !strings.Contains(said.String(), "enforceQuota") || !strings.Contains(said.String(), "only on loopback") {
			t.Errorf("it said: %s", said.String())
		}
	}
}

// A directory that another server has locked, and invalid arguments, are refused.
func TestZooKeeperRefuses(t *testing.T) {
	dir := t.TempDir()
	zktest.StartZooKeeper(t, zktest.DataDir(dir))
	cfg := filepath.Join(dir, "zoo.cfg")
	if err := os.WriteFile(cfg, []byte("tickTime=soon\nclientPort=1\ndataDir=/x\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		args, want string
		code       int
	}{
		{"--listen 127.0.0.1:0 --data-dir " + dir, "in use", 4},
		{cfg, "tickTime", 2},
		{"/does/not/exist.cfg", "no such file", 2},
		{"", "ZOO.CFG or --listen", 2},
		{cfg + " --listen 2181", "ZOO.CFG or --listen", 2},
		{cfg + " --data-dir x", "requires --listen", 2},
		{"--listen nowhere.invalid:1", "an address of this machine", 1},
		{"--listen a:b:c", "HOST:PORT", 2},
	} {
		err := run(t.Context(), append([]string{"zookeeper"}, strings.Fields(tc.args)...), io.Discard)
		if err == nil || cmdutil.ExitCode(err) != tc.code || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s: %v (exit code %d); want %q and %d", tc.args, err, cmdutil.ExitCode(err), tc.want, tc.code)
		}
	}
}
