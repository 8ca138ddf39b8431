//go:build unix

package main

import (
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"
)

// floor returns the time of the system calls that no restart can do without: each broker lists
// the folder of each of its partitions, and reads the files in it except for the indexes.
func floor(dir string) (time.Duration, error) {
	brokers, err := filepath.Glob(filepath.Join(dir, "broker-*"))
	if err != nil {
		return 0, err
	}
	began := time.Now()
	var all errgroup.Group
	for _, broker := range brokers {
		all.Go(func() error {
			buf := make([]byte, 64<<10)
			return each(broker, buf, func(folder string) error {
				if !strings.HasPrefix(filepath.Base(folder), "restart-") {
					return nil
				}
				return each(folder, buf, func(file string) error {
					if strings.HasSuffix(file, "index") {
						return nil
					}
					return read(file, buf)
				})
			})
		})
	}
	err = all.Wait()
	return time.Since(began), err
}

// each calls f with the path of each entry of a folder.
func each(dir string, buf []byte, f func(path string) error) error {
	fd, err := syscall.Open(dir, syscall.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	for {
		n, err := syscall.ReadDirent(fd, buf)
		if n <= 0 {
			return err
		}
		_, _, names := syscall.ParseDirent(buf[:n], -1, nil)
		for _, name := range names {
			if err := f(dir + "/" + name); err != nil {
				return err
			}
		}
	}
}

func read(path string, buf []byte) error {
	fd, err := syscall.Open(path, syscall.O_RDONLY, 0)
	if err != nil {
		return err
	}
	defer syscall.Close(fd)
	for {
		if n, err := syscall.Read(fd, buf); n < len(buf) {
			return err
		}
	}
}
