//go:build race

package bufpool

// wipe makes every test under the race detector notice records that are used after their return.
const wipe = true
