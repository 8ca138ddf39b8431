// Package parse reads the addresses, sizes and durations that users type. It accepts every form
// that the program prints. Its errors say what to give instead; the caller names the flag and its value.
package parse
