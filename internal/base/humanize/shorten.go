package humanize

import "strings"

// Shorten leaves out the middle of a text of more than 1,000 bytes, so that a message can quote any input.
func Shorten(text string) string {
	const kept = 100 // bytes at each end
	if len(text) <= 1000 {
		return text
	}
	return strings.ToValidUTF8(text[:kept]+"..."+text[len(text)-kept:], "")
}
