// Package shell writes commands that users can paste at their prompt.
package shell

import "strings"

// A Shell is a syntax for command lines.
type Shell int

const (
	POSIX             Shell = iota // bash and zsh
	Cmd                            // cmd.exe, at its prompt
	PowerShell                     // pwsh.exe, from 7.3
	WindowsPowerShell              // powershell.exe, which comes with Windows
)

// Program returns the path of a program as the start of a command.
func (s Shell) Program(path string) string {
	if s == Cmd {
		path = strings.ReplaceAll(path, "/", `\`) // a slash would begin an option
		if !plainInCmd.MatchString(path) {
			return `"` + path + `"` // escaped quotes would not hold a program's name together
		}
	}
	quoted := s.Quote(path)
	if s != POSIX && quoted != path {
		return "& " + quoted // otherwise PowerShell takes it for a string
	}
	return quoted
}

// Export returns the lines that set environment variables, each given as NAME=VALUE.
func (s Shell) Export(variables ...string) []string {
	var parts []string
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		switch s {
		case POSIX:
			parts = append(parts, name+"="+quotePOSIX(value))
		case Cmd:
			parts = append(parts, "set "+name+"="+escapeCmd(spellOut(value)))
		default:
			parts = append(parts, "$env:"+name+" = "+powerShellString(value))
		}
	}
	if s == POSIX {
		return []string{"export " + strings.Join(parts, " ")}
	}
	return parts
}
