package snapshot

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/zkcontroller/zkcontroller/internal/survey"
)

const zkShellCopy = "zk-shell copy"

// readExport reads the JSON of another tool, which has no versions or owners.
func readExport(name, kind string, r io.Reader, decode func([]byte, *survey.Tree) error) (*survey.Tree, Header, error) {
	t := survey.NewTree()
	t.NoStats = true
	data, err := io.ReadAll(r)
	if err == nil {
		err = decode(data, t)
	}
	if err != nil {
		return nil, Header{}, fmt.Errorf("%s: cannot read this %s: %w; export the tree again", name, kind, explainJSON(err))
	}
	h := Header{NoStats: true}
	if kind == zkShellCopy {
		h.Warnings = []string{"zk-shell does not copy ephemeral znodes, so the controller and all brokers appear to be down"}
	}
	return t, h, nil
}

func putExported(t *survey.Tree, path string, data []byte) error {
	if err := checkPath(path); err != nil {
		return err
	}
	t.Put(survey.Znode{Path: path, Data: data})
	return nil
}

func decodeZKShell(data []byte, t *survey.Tree) error {
	var nodes map[string]struct {
		Content []byte `json:"content"`
	}
	if err := json.Unmarshal(data, &nodes); err != nil {
		return err
	}
	for path, n := range nodes {
		if err := putExported(t, path, n.Content); err != nil {
			return err
		}
	}
	return nil
}

// navigatorNode is a subtree of a ZooNavigator export. Paths begin at the name of
// the node that was exported.
type navigatorNode struct {
	Head struct {
		Path string `json:"path"`
		Data []byte `json:"data"`
	} `json:"h"`
	Tail []navigatorNode `json:"t"`
}

func decodeZooNavigator(data []byte, t *survey.Tree) error {
	var queue []navigatorNode
	if err := json.Unmarshal(data, &queue); err != nil {
		return err
	}
	for ; len(queue) > 0; queue = append(queue[1:], queue[0].Tail...) {
		if err := putExported(t, queue[0].Head.Path, queue[0].Head.Data); err != nil {
			return err
		}
	}
	return nil
}
