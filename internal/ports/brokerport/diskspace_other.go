//go:build !linux && !darwin

package brokerport

func diskSpace(string) (total, usable int64) { return -1, -1 }
