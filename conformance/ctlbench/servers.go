package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// servers.go: Apache ZooKeeper, as one server or as an ensemble.

type servers []*Proc

func (ss servers) stop() {
	for _, p := range ss {
		p.Stop()
	}
}

// startZooKeeper runs fresh servers and returns the address for all clients. A single server
// does not sync, so that no disk decides. An ensemble does, and the address is a follower's.
func startZooKeeper(cfg Config, dir string) (ss servers, addr string, err error) {
	ports, class := []int{cfg.Port}, "ZooKeeperServerMain"
	jvm := []string{"-Dzookeeper.forceSync=no"}
	settings := zooKeeperTLS(cfg.PEM, cfg.Port+1)
	if cfg.Ensemble {
		ports, class = []int{cfg.Port, cfg.Port + 3, cfg.Port + 4}, "quorum.QuorumPeerMain"
		// Three servers share the cores with the controller. With a heap that is mapped in advance
		// and half young, they collect rarely, and never in the background.
		jvm = []string{"-Dzookeeper.forceSync=yes", "-Dzookeeper.snapSizeLimitInKb=-1", "-Xms" + cfg.ZKHeap, "-XX:NewRatio=1",
			"-XX:MaxTenuringThreshold=1", "-XX:+AlwaysPreTouch", "-XX:+UseTransparentHugePages", "-XX:-UsePerfData"}
		settings = "initLimit=30\nsyncLimit=30\n"
		for i := range ports {
			settings += fmt.Sprintf("server.%d=127.0.0.1:%d:%d\n", i+1, cfg.Port+20+i, cfg.Port+30+i)
		}
	}
	for i, port := range ports {
		home := filepath.Join(dir, strconv.Itoa(i+1))
		writeFile(home+"/data", "myid", strconv.Itoa(i+1))
		file := writeFile(home, "zoo.cfg", fmt.Sprintf(`tickTime=2000
dataDir=%s/data
clientPort=%d
clientPortAddress=127.0.0.1
admin.enableServer=false
4lw.commands.whitelist=*
maxClientCnxns=0
maxSessionTimeout=300000
`, home, port)+settings)
		argv := append([]string{"java", "-Xmx" + cfg.ZKHeap, "-XX:+UseSerialGC", "-Dzookeeper.snapCount=100000000"}, jvm...)
		p, err := startProc("zookeeper", home, append(argv, "-Dlog4j.configuration=file:"+writeFile(home, "log4j.properties", quietLog),
			"-cp", cfg.ZKCP, "org.apache.zookeeper.server."+class, file))
		if err != nil {
			ss.stop()
			return nil, "", err
		}
		ss = append(ss, p)
	}
	for i, port := range ports {
		at := fmt.Sprintf("127.0.0.1:%d", port)
		status, err := ss.awaitServing(at)
		if err != nil {
			ss.stop()
			return nil, "", fmt.Errorf("zookeeper %d: %w; see the .out files below %s", i+1, err, dir)
		}
		if addr == "" && !strings.Contains(status, "Mode: leader") {
			addr = at
		}
	}
	return ss, addr, nil
}

// awaitServing returns the answer to srvr of the server at addr, once it serves clients.
func (ss servers) awaitServing(addr string) (string, error) {
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		for _, p := range ss {
			if !p.alive() {
				return "", errors.New("a server ended")
			}
		}
		if s, err := fourLetter(addr, "srvr"); err == nil && strings.Contains(s, "Zxid") {
			return s, nil
		}
	}
	return "", errors.New("not serving after a minute")
}

// requireDisk refuses a directory in memory, where fsync costs nothing. dir need not exist yet.
func requireDisk(dir string) error {
	const tmpfs, ramfs = 0x01021994, 0x858458f6
	var fs syscall.Statfs_t
	err := syscall.Statfs(dir, &fs)
	for at := dir; errors.Is(err, os.ErrNotExist) && at != filepath.Dir(at); {
		at = filepath.Dir(at)
		err = syscall.Statfs(at, &fs)
	}
	if err != nil {
		return fmt.Errorf("-dir %s: %w", dir, err)
	}
	if kind := uint32(fs.Type); kind == tmpfs || kind == ramfs {
		return fmt.Errorf("-ensemble measures fsync, but %s is in memory (tmpfs or ramfs); give -dir a directory on a disk", dir)
	}
	return nil
}
