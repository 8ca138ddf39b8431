package snapshot

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
)

const zkShellCopy = "zk-shell copy"

// export decodes the JSON of another tool one znode at a time.
type export struct {
	*json.Decoder
	into *loader
}

// readExport reads the JSON of another tool, which has no versions or owners.
func readExport(name, kind string, r io.Reader, decode func(export) error) (*zkmeta.Tree, Header, error) {
	l := newLoader(r)
	l.tree.NoStats = true
	e := export{json.NewDecoder(l), l}
	err := decode(e)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		err = fmt.Errorf("not valid JSON: %w", explainJSON(io.ErrUnexpectedEOF))
	} else if err == nil {
		err = e.end()
	}
	if err != nil {
		return nil, Header{}, fmt.Errorf("%s: cannot read this %s: %w", name, kind, withRemedy(err, "export the znodes again"))
	}
	h := Header{NoStats: true}
	if kind == zkShellCopy {
		h.Warnings = []string{"zk-shell does not copy ephemeral znodes, so the controller and all brokers appear to be down"}
	}
	return l.tree, h, nil
}

// end checks that nothing follows the JSON value.
func (e export) end() error {
	switch token, err := e.Token(); err {
	case io.EOF:
		return nil
	case nil:
		return fmt.Errorf("not valid JSON: %.40v follows its end", token)
	default:
		return err
	}
}

// each calls item for each element of the next array, or each field of the next object.
func (e export) each(open json.Delim, item func(key string) error) error {
	switch token, err := e.Token(); {
	case err != nil || token == nil:
		return err
	case token != open:
		return fmt.Errorf("found %.40v in place of %v", token, open)
	}
	for e.More() {
		var key string
		if open == '{' {
			token, err := e.Token()
			if err != nil {
				return err
			}
			key, _ = token.(string)
		}
		if err := item(key); err != nil {
			return err
		}
	}
	_, err := e.Token()
	return err
}

func (e export) put(path string, data []byte) error {
	if err := checkPath(path); err != nil {
		return err
	}
	return e.into.put(zkmeta.Znode{Path: path, Data: data})
}

func decodeZKShell(e export) error {
	return e.each('{', func(path string) error {
		var node struct {
			Content []byte `json:"content"`
		}
		if err := e.Decode(&node); err != nil {
			return err
		}
		return e.put(path, node.Content)
	})
}

func decodeZooNavigator(e export) error { return e.subtrees(0) }

// subtrees reads a list of ZooNavigator's subtrees, which have a znode in "h" and its
// children in "t". Paths begin at the name of the node that was exported.
func (e export) subtrees(depth int) error {
	if depth > maxDepth+1 {
		return limitError(fmt.Sprintf("znodes are nested more than %d deep", maxDepth))
	}
	return e.each('[', func(string) error {
		var head struct {
			Path string `json:"path"`
			Data []byte `json:"data"`
		}
		listed := false
		err := e.each('{', func(key string) error {
			switch key {
			case "h":
				if err := e.Decode(&head); err != nil {
					return err
				}
				listed = true
				return e.put(head.Path, head.Data)
			case "t":
				return e.subtrees(depth + 1)
			}
			return e.Decode(new(json.RawMessage))
		})
		if err == nil && !listed {
			return errors.New(`a subtree has no field "h"`)
		}
		return err
	})
}
