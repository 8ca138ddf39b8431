package main

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// keptzk.go: one ZooKeeper for all measurements of a call (-zk-keep). Its compiler
// finishes after a few of them, as on a server that has been up for a while, and no
// longer competes with the measured work for the cores.

type keptZK struct {
	dir   string
	procs servers
	addr  string
}

func (k *keptZK) stop() {
	k.procs.stop()
	os.RemoveAll(k.dir)
}

// openZooKeeper connects to a server with an empty tree. fresh says that it has just been started.
func (r *Rig) openZooKeeper() (fresh bool, err error) {
	cfg, k := r.cfg, r.cfg.KeptZK
	if k == nil {
		k = &keptZK{dir: filepath.Join(cfg.Dir, "zk")}
	}
	if fresh = k.procs == nil; fresh {
		os.RemoveAll(k.dir)
		if k.procs, k.addr, err = startZooKeeper(cfg, k.dir); err != nil {
			return fresh, err
		}
		calibrate(k.addr)
	}
	r.zkProcs, r.zkAddr = k.procs, k.addr
	if r.z, err = DialZK(r.zkAddr, 240*time.Second); err != nil {
		return fresh, err
	}
	return fresh, r.z.wipe()
}

// wipe deletes every znode but the server's own.
func (z *ZK) wipe() error {
	top, err := z.Children("/", false)
	if err != nil {
		return err
	}
	var all []string
	for _, name := range top {
		if name != "zookeeper" {
			all = append(all, "/"+name)
		}
	}
	return z.deleteTrees(all)
}

// deleteTrees deletes znodes with all that is below them.
func (z *ZK) deleteTrees(roots []string) (err error) {
	all := slices.Clone(roots)
	for level := all; len(level) > 0; all = append(all, level...) {
		if level, err = z.childrenOfAll(level); err != nil {
			return err
		}
	}
	slices.Reverse(all)
	return z.Batch(len(all), 500, 4, func(m *Multi, i int) { m.Delete(all[i], -1) })
}

// childrenOfAll returns the paths of the children of many znodes.
func (z *ZK) childrenOfAll(paths []string) (children []string, err error) {
	chunks := slices.Collect(slices.Chunk(paths, 500))
	err = z.pipeline(len(chunks), 4, opMultiRead, func(j int) []byte {
		var b zkbuf
		for _, path := range chunks[j] {
			b.hdr(opChildren, false)
			b.str(path)
			b.bool(false)
		}
		b.hdr(-1, true)
		return b.b
	}, func(j int, c *Call) error {
		if c.Err != 0 {
			return c.err()
		}
		p := c.Body
		for _, path := range chunks[j] {
			typ, n := int32(binary.BigEndian.Uint32(p)), int32(binary.BigEndian.Uint32(p[9:]))
			if typ == -1 {
				return zkErr(n)
			}
			for p = p[13:]; n > 0; n-- {
				end := 4 + binary.BigEndian.Uint32(p)
				children, p = append(children, path+"/"+string(p[4:end])), p[end:]
			}
		}
		return nil
	})
	return children, err
}
