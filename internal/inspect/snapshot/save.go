package snapshot

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Save writes t without its secrets to a file that only its owner can read,
// compressed if the name ends in .gz. The file is replaced completely or not at
// all, and only if CheckSave allows it. Of h, only Taken and Zxid are used.
func Save(ctx context.Context, path string, t *zkmeta.Tree, h Header) error {
	earlier, err := CheckSave(path)
	if err != nil {
		return err
	}
	err = replaceFile(path, earlier, func(w io.Writer) error {
		if !strings.HasSuffix(path, ".gz") {
			return Write(ctx, w, t, h)
		}
		z := gzip.NewWriter(w)
		if err := Write(ctx, z, t, h); err != nil {
			return err
		}
		return z.Close()
	})
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return fmt.Errorf("save %s: %w; name a file in a writable folder with enough space", path, e.Err)
	}
	if err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	return nil
}

// Write is like Save, but writes to w and does not compress.
func Write(ctx context.Context, w io.Writer, t *zkmeta.Tree, h Header) error {
	var paths []string
	for z := range t.Below("/") {
		if z.Data, _ = zkmeta.Redact(z.Path, z.Data); !implied(z) {
			paths = append(paths, z.Path)
		}
	}
	slices.Sort(paths)
	h.Version, h.Nodes, h.NoStats = formatVersion, len(paths), t.NoStats
	h.LeftOut, h.Has = []string{zkpaths.ConfigUsers, "/delegation_token", "/kafka-acl"}, "host names and topic names"
	var buf bytes.Buffer
	if err := json.NewEncoder(&buf).Encode(h); err != nil {
		return err
	}
	for chunk := range slices.Chunk(paths, 500) {
		if _, err := buf.WriteTo(w); err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		for _, path := range chunk {
			z, _ := t.Get(path)
			var leftOut []string
			z.Data, leftOut = zkmeta.Redact(path, z.Data)
			if err := encodeLine(&buf, z, leftOut); err != nil {
				return err
			}
		}
	}
	_, err := buf.WriteTo(w)
	return err
}

// implied reports whether z is a plain directory, which needs no line of its own.
func implied(z zkmeta.Znode) bool {
	return z.Data == nil && z.Stat.Version == 0 && z.Stat.NumChildren > 0 && z.Code == zkpaths.OK
}
