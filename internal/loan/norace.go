//go:build !race

package loan

const wipe = false
