package actions

import (
	"context"
	"fmt"
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notificationPrefixes are the paths that Kafka reads only with a sequence number.
var notificationPrefixes = []string{zkpaths.ConfigChangePrefix, zkpaths.ISRNotificationPrefix, zkpaths.LogDirNotificationPrefix}

func (v *session) planWriteZnode(ctx context.Context, f *form) (*Plan, error) {
	r := znodeRequest(f, zkpaths.Set)
	if r.IfVersion == nil {
		r.Op = zkpaths.Create
		if slices.Contains(notificationPrefixes, r.Path) {
			r.Op = zkpaths.CreateSequential
		}
	}
	// A browser sends every line break of a textarea as CRLF.
	data := strings.ReplaceAll(f.values.Get("data"), "\r\n", "\n")
	if data != "" || r.Op == zkpaths.Set {
		r.Data = zkshell.FromFile(r.Path, []byte(data))
	}
	if string(r.Data) == "-" || strings.ContainsRune(data, 0) {
		f.fail("data", `a command line cannot carry this; pipe it into "zkcontroller zk"`)
	}
	if f.err != nil {
		return nil, f.err
	}
	if r.Op == zkpaths.Create {
		stat, exists, err := adminzk.Stat(ctx, v.z, r.Path)
		if err != nil {
			return nil, err
		}
		if exists {
			return nil, fmt.Errorf("%s exists; to change it, give its version, which is %d", r.Path, stat.Version)
		}
	}
	return v.planZnode(ctx, r)
}

func (v *session) planDeleteZnode(ctx context.Context, f *form) (*Plan, error) {
	r := znodeRequest(f, zkpaths.Delete)
	if f.err != nil {
		return nil, f.err
	}
	return v.planZnode(ctx, r)
}

func znodeRequest(f *form, op zkpaths.WriteOp) zkshell.Request {
	clean, err := zkshell.CleanPath(f.text("path"))
	if err != nil {
		f.fail("path", "%v", err)
	}
	r := zkshell.Request{Op: op, Path: clean}
	if version := f.numberOr("version", 0, math.MaxInt32, -1); version >= 0 {
		r.IfVersion = new(int32(version))
	}
	return r
}

func (v *session) planZnode(ctx context.Context, r zkshell.Request) (*Plan, error) {
	r.Connect = v.zooKeeperFlags()
	c, err := v.prepare(ctx, r)
	if err != nil {
		return nil, err
	}
	r.IfVersion = c.Version
	p := v.znodePlan(r)
	p.Note = c.Note
	switch r.Op {
	case zkpaths.Create:
		p.Title, p.Says, p.done = "Create "+r.Path, "The znode is created, unless it exists by then.", r.Path+" was created."
	case zkpaths.CreateSequential:
		p.Title, p.done = "Create "+r.Path, r.Path+" was created with a sequence number."
		p.Says = "The znode is created, and ZooKeeper appends a sequence number to its name."
	case zkpaths.Set:
		p.Title, p.done = "Change "+r.Path, r.Path+" was changed."
		p.Says = fmt.Sprintf("The data is replaced if the znode still has version %d.", *c.Version)
	default:
		p.Title, p.done, p.Destructive = "Delete "+r.Path, r.Path+" was deleted.", true
		p.Says = fmt.Sprintf("The znode is deleted if it still has version %d.", *c.Version)
	}
	if c.After != nil && c.After.Means != "" {
		p.Says += " To Kafka it means: " + c.After.Means
	}
	if entity, ok := zkshell.ConfigEntity(r.Path); ok && r.Op != zkpaths.Delete {
		notification := zkpaths.EncodeConfigChange(zkpaths.ConfigChange{EntityPath: entity})
		p.Note = fmt.Sprintf("Running brokers apply this only after a notification. To send one, write the znode %s with the data %s",
			zkpaths.ConfigChangePrefix, notification)
		p.done += " The settings are not in force until you write " + zkpaths.ConfigChangePrefix + "."
	}
	return p, nil
}

func (v *session) znodePlan(r zkshell.Request) *Plan {
	var args []string
	if r.Op == zkpaths.CreateSequential {
		args = append(args, "--sequential")
	}
	if r.IfVersion != nil {
		args = append(args, "--if-version", strconv.Itoa(int(*r.IfVersion)))
	}
	if strings.HasPrefix(string(r.Data), "-") {
		args = append(args, "--") // or it would be read as a flag
	}
	args = append(args, r.Path)
	if r.Data != nil || r.Op == zkpaths.Set {
		args = append(args, string(r.Data))
	}
	return &Plan{
		Commands: v.viaZooKeeper("zk "+writeNames[r.Op], args...),
		write: func(ctx context.Context, v *session) error {
			if err := v.conn.ProtectLike(ctx, path.Dir(r.Path)); err != nil {
				return err
			}
			c, err := v.prepare(ctx, r)
			if err == nil {
				_, err = c.Apply(ctx)
			}
			return err
		},
	}
}

// flagAdvice finds a flag of the zk command in one of its refusals.
var flagAdvice = regexp.MustCompile(` (--force|--sequential|-R)\b`)

// prepare adds to the checks of the zk command. A page shows a payload without its secrets or
// binary data, so writing back what it shows would destroy them.
func (v *session) prepare(ctx context.Context, r zkshell.Request) (*zkshell.Change, error) {
	c, err := zkshell.Prepare(ctx, v.z, r)
	if err != nil && flagAdvice.MatchString(err.Error()) {
		err = fmt.Errorf(`%w. The dashboard lacks that flag; it belongs to "zkcontroller zk" in a terminal`, err)
	}
	if c == nil {
		return nil, err
	}
	for _, payload := range []*zkshell.Payload{c.Before, c.After} {
		switch {
		case payload == nil:
		case len(payload.LeftOut) > 0:
			return nil, fmt.Errorf(`%s holds or would hold secrets, which the dashboard neither shows nor changes; use "zkcontroller zk" in a terminal`, r.Path)
		case payload.Binary != nil && r.Op != zkpaths.Delete:
			return nil, fmt.Errorf(`%s holds or would hold data that is not text; use "zkcontroller zk" in a terminal`, r.Path)
		}
	}
	return c, err
}
