package shell

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

const specialInCmd = `&|<>()^%!`

var (
	plainInPOSIX      = regexp.MustCompile(`^[\w@%+:,./-][\w@%+=:,./-]*$`) // zsh expands a leading =
	plainInCmd        = regexp.MustCompile(`^[\w:./\\-]+$`)
	plainInPowerShell = regexp.MustCompile(`^(-\w|(--)?[\w./\\][\w+=:./\\-]*)$`) // it splits -a.b in two

	doubleQuote      = regexp.MustCompile(`(\\*)"`)
	singleQuote      = regexp.MustCompile(`['‘’‚‛]`) // to PowerShell, these are all the same
	finalBackslashes = regexp.MustCompile(`\\+$`)
)

// Quote returns a word as one argument of a program. The result has only printable characters.
func (s Shell) Quote(word string) string {
	switch {
	case s == POSIX:
		return quotePOSIX(word)
	case s == Cmd:
		return quoteCmd(word)
	case plainInPowerShell.MatchString(word):
		return word
	case s == PowerShell:
		return powerShellString(word)
	// Windows PowerShell puts double quotes around an argument with spaces, but escapes nothing.
	case word == "":
		return `'""'`
	case strings.Contains(word, " "):
		return powerShellString(escapeBetweenQuotes(word))
	}
	return powerShellString(escapeQuotes(word))
}

func quotePOSIX(word string) string {
	switch {
	case plainInPOSIX.MatchString(word):
		return word
	case isPrintable(word):
		return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
	}
	escaped := []byte("$'")
	for _, c := range []byte(word) {
		if c < ' ' || c > '~' || c == '\'' || c == '\\' {
			escaped = fmt.Appendf(escaped, `\%03o`, c)
		} else {
			escaped = append(escaped, c)
		}
	}
	return string(escaped) + "'"
}

// quoteCmd serves two readers: cmd interprets the line, and then the program splits it into arguments.
func quoteCmd(word string) string {
	if plainInCmd.MatchString(word) {
		return word
	}
	quoted := `"` + escapeBetweenQuotes(spellOut(word)) + `"`
	// cmd counts \" as a quote too, so an odd number would change how it reads the next word.
	if strings.ContainsAny(word, specialInCmd) || strings.Count(word, `"`)%2 == 1 {
		return escapeCmd(quoted)
	}
	return quoted
}

// escapeCmd puts a caret before each special character. Variables are expanded before carets
// count, so one more after each % spoils the variable's name.
func escapeCmd(text string) string {
	var escaped strings.Builder
	for i, r := range text {
		if strings.ContainsRune(specialInCmd+`"`, r) || strings.HasSuffix(text[:i], "%") {
			escaped.WriteByte('^')
		}
		escaped.WriteRune(r)
	}
	return escaped.String()
}

// escapeQuotes follows the rule of Windows programs: backslashes are special only before a quote.
func escapeQuotes(word string) string { return doubleQuote.ReplaceAllString(word, `$1$1\"`) }

func escapeBetweenQuotes(word string) string {
	return finalBackslashes.ReplaceAllString(escapeQuotes(word), "$0$0")
}

// spellOut shows control characters as Go's escapes, because cmd has no way to write them.
func spellOut(word string) string {
	if isPrintable(word) {
		return word
	}
	quoted := strconv.Quote(word)
	return quoted[1 : len(quoted)-1]
}

func powerShellString(text string) string {
	if isPrintable(text) {
		return "'" + singleQuote.ReplaceAllString(text, "$0$0") + "'"
	}
	escaped := []byte(`"`)
	for _, c := range utf16.Encode([]rune(text)) {
		if c < ' ' || c > '~' || c == '"' || c == '$' || c == '`' {
			escaped = fmt.Appendf(escaped, "$([char]%d)", c)
		} else {
			escaped = append(escaped, byte(c))
		}
	}
	return string(escaped) + `"`
}

func isPrintable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsGraphic(r) })
}
