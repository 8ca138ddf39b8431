package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"runtime/debug"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

func versionCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "version", Short: "Print version, commit and Go release", Args: cobra.NoArgs,
		Example: "  zkcontroller version -o json",
	}
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return printVersion(cmd.OutOrStdout(), *format) }
	return cmd
}

// buildVersion describes what a binary was built from.
type buildVersion struct {
	Version  string `json:"version"`
	Commit   string `json:"commit"` // "" if unknown
	Modified bool   `json:"modified"`
	Go       string `json:"go"`
}

// archiveStamp is replaced by git archive with the commit, its time and, if there is
// a tag, the output of git describe (see .gitattributes).
const archiveStamp = "$Format:%H %ct %(describe:tags,match=v[0-9]*)$"

// linkedCommit is set with -ldflags by the Dockerfile, whose build has no repository for Go to read.
var linkedCommit string

// versionOfBuild prefers the stamp of a source archive to what Go recorded, because
// the archive may have been unpacked inside an unrelated repository.
func versionOfBuild(info *debug.BuildInfo, stamp string) buildVersion {
	if m := regexp.MustCompile(`^([0-9a-f]{40,}) (\d+) (v\S+)?`).FindStringSubmatch(stamp); m != nil {
		seconds, _ := strconv.ParseInt(m[2], 10, 64)
		pseudo := "v0.0.0-" + time.Unix(seconds, 0).UTC().Format("20060102150405") + "-" + m[1][:12]
		return buildVersion{Version: cmp.Or(m[3], pseudo), Commit: m[1], Go: info.GoVersion}
	}
	v := buildVersion{Version: info.Main.Version, Go: info.GoVersion}
	// go install PATH@VERSION records no VCS settings, but a pseudo-version ends with the commit.
	if m := regexp.MustCompile(`[-.]\d{14}-([0-9a-f]{12})(\+|$)`).FindStringSubmatch(v.Version); m != nil {
		v.Commit = m[1]
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			v.Commit = s.Value
		case "vcs.modified":
			v.Modified = s.Value == "true"
		}
	}
	return v
}

func printVersion(w io.Writer, format string) error {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return errors.New("this binary was built without build information")
	}
	v := versionOfBuild(info, archiveStamp)
	v.Commit = cmp.Or(v.Commit, linkedCommit)
	commit := cmp.Or(v.Commit, "unknown commit")
	if v.Modified {
		commit += " (modified)"
	}
	return cmdutil.PrintData(w, format, v, nil, [][]string{{fmt.Sprintf("zkcontroller %s %s %s", v.Version, commit, v.Go)}})
}
