//go:build !race

package bufpool

const wipe = false
