package zkserver

import (
	"bytes"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/zkcontroller/zkcontroller/internal/base/propfile"
)

// refuseUnescapedFolders refuses a dataDir or dataLogDir that has an unescaped letter beyond ASCII. Editors save UTF-8
// and Apache's server reads Latin-1, so such a line has two readings. The wrong one would serve an empty tree.
func refuseUnescapedFolders(text []byte) error {
	text = propfile.Text(text) // Apache's server reads Latin-1 even after a byte order mark
	// Parse has accepted this text, and none of these readings changes its syntax.
	byApache, _ := propfile.Parse(text)
	asSaved := byApache
	if utf8.Valid(text) {
		asSaved, _ = propfile.ParseUTF8(text)
	}
	masked, _ := propfile.Parse(bytes.Map(maskBeyondASCII, text))
	for _, key := range []string{"dataDir", "dataLogDir"} {
		if masked[key] == byApache[key] {
			continue
		}
		escaped := func(file map[string]string) string {
			return strings.TrimSpace(propfile.Format(map[string]string{key: propfile.Trim(file[key])}))
		}
		remedy := "write " + escaped(asSaved) + " for the folder of that name, which earlier releases of zkcontroller have used"
		if asSaved[key] != byApache[key] {
			remedy += ", or " + escaped(byApache) + " for the folder that Apache ZooKeeper uses"
		}
		return fmt.Errorf("%s has letters beyond ASCII, so the folder depends on the file's encoding: %s", key, remedy)
	}
	return nil
}

func maskBeyondASCII(r rune) rune {
	if r > unicode.MaxASCII {
		return '?'
	}
	return r
}
