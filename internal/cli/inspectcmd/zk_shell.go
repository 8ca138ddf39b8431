package inspectcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/zkshell"
)

var errLeaveShell = errors.New("exit")

func (z *zkTool) runShell(cmd *cobra.Command) error {
	r, err := z.Open(cmd)
	if err != nil {
		return err
	}
	r.Close()
	z.shell = r
	if in, ok := cmd.InOrStdin().(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		err = z.interact(cmd, in)
	} else {
		err = z.runScript(cmd)
	}
	if errors.Is(err, errLeaveShell) {
		return nil
	}
	return err
}

const maxScriptLine = 4 << 20

// runScript runs the lines of standard input until one fails.
func (z *zkTool) runScript(cmd *cobra.Command) error {
	lines := bufio.NewScanner(transform.NewReader(cmd.InOrStdin(), unicode.BOMOverride(transform.Nop)))
	lines.Buffer(nil, maxScriptLine)
	next := func() ([]byte, error) {
		if lines.Scan() {
			return lines.Bytes(), nil
		}
		if errors.Is(lines.Err(), bufio.ErrTooLong) {
			return nil, cmdutil.UsageError("longer than %d MiB, the limit for a line of a script; give one command on each line", maxScriptLine>>20)
		}
		if err := lines.Err(); err != nil {
			return nil, cmdutil.UsageError("standard input is not a list of commands: %w", err)
		}
		return nil, errLeaveShell
	}
	for n := 1; ; n++ {
		line, err := cmdutil.ReadUntilDone(cmd.Context(), next)
		if err == nil {
			err = z.runLine(cmd.Context(), cmd, string(line))
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
	}
}

// runLine builds new commands for each line, so that no flag carries over.
func (z *zkTool) runLine(ctx context.Context, shell *cobra.Command, line string) error {
	words, err := zkshell.Split(line)
	if err != nil {
		return errkind.Usage.Wrap(err)
	}
	for len(words) > 0 && (words[0] == "zkcontroller" || words[0] == "zk") { // as messages spell commands
		words = words[1:]
	}
	if len(words) == 0 {
		return nil
	}
	started := false
	root := &cobra.Command{Use: "zk", Short: shell.Short, Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand, SilenceUsage: true, SilenceErrors: true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		PersistentPreRun:  func(*cobra.Command, []string) { started = true }}
	root.AddCommand(z.verbs()...)
	root.AddCommand(&cobra.Command{Use: "exit", Aliases: []string{"quit"}, Short: "Leave the shell", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error { return errLeaveShell }})
	root.SetHelpFunc(cmdutil.PrintHelp)
	root.SetArgs(words)
	root.SetIn(strings.NewReader(""))
	root.SetOut(shell.OutOrStdout())
	root.SetErr(shell.ErrOrStderr())
	verb, err := root.ExecuteContextC(ctx)
	if err != nil && !started {
		return cmdutil.ExplainUsage(verb, words, err)
	}
	return err
}

// interact runs the shell on a terminal. Errors and Ctrl-C end only the current command.
func (z *zkTool) interact(cmd *cobra.Command, in *os.File) error {
	w, verbs := cmd.ErrOrStderr(), []string{"exit", "help"}
	for _, verb := range cmd.Commands() {
		verbs = append(verbs, verb.Name())
	}
	editor := zkshell.NewEditor(in, w, verbs, func(prefix string) []string { return z.complete(cmd, prefix) })
	z.ask = func(ctx context.Context) error {
		answer, err := editLine(ctx, in, editor, func() (string, error) { return editor.Ask("Go on? [y/N] ") })
		if err != nil {
			return err
		}
		return cmdutil.PromptToContinue(ctx, strings.NewReader(answer), io.Discard)
	}
	signals := make(chan os.Signal, 1)
	if router, ok := cmd.Context().Value(cmdutil.RouterKey{}).(*cmdutil.SignalRouter); ok {
		router.Subscribers <- signals
	}
	fmt.Fprintf(w, "%s: \"help\" lists the commands, Tab completes, Ctrl-D leaves.\n", report.Printable(strings.TrimSpace(z.shell.Info.Address+" "+z.shell.Info.Chroot)))
	for {
		signal, err := untilSignal(cmd.Context(), signals, func(ctx context.Context) error {
			line, err := editLine(ctx, in, editor, editor.ReadLine)
			if err != nil {
				return err
			}
			return z.runLine(ctx, cmd, line)
		})
		switch leave := errors.Is(err, errLeaveShell); {
		case signal != nil && (leave || signal != os.Interrupt):
			return cmdutil.WithCode(130, cmdutil.Interruption{Signal: signal})
		case leave:
			return nil
		case signal != nil:
			fmt.Fprintln(w)
		}
		if err != nil {
			fmt.Fprintln(w, "error:", report.ErrorText(err))
		}
	}
}

// editLine calls read with the terminal in raw mode. If that fails, the shell must
// end, because read may still be waiting for a key.
func editLine(ctx context.Context, in *os.File, editor *zkshell.Editor, read func() (string, error)) (string, error) {
	fd := int(in.Fd())
	state, err := term.MakeRaw(fd)
	if err != nil {
		return "", errLeaveShell // the terminal is gone
	}
	defer func() { _ = term.Restore(fd, state) }()
	if width, height, err := term.GetSize(fd); err == nil && width > 0 {
		_ = editor.SetSize(width, height) // it fails only if the terminal is gone
	}
	line, err := cmdutil.ReadUntilDone(ctx, func() ([]byte, error) {
		line, err := read()
		return []byte(line), err
	})
	if err != nil {
		fmt.Fprint(in, "\r\n")
		return "", errLeaveShell
	}
	return string(line), nil
}

// untilSignal calls do with a context that a signal cancels, and returns that signal or nil.
func untilSignal(ctx context.Context, signals <-chan os.Signal, do func(context.Context) error) (os.Signal, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	go func() { done <- do(ctx) }()
	select {
	case err := <-done:
		return nil, err
	case signal := <-signals:
		cancel()
		return signal, <-done
	}
}
