package main

import (
	"context"
	"maps"

	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// checkConfigIn is like checkConfig, but accepts remote.storage.enable if z has the
// topic that brokers with tiered storage create. Other brokers would fail to start.
func checkConfigIn(ctx context.Context, z znodes.Reader, config map[string]string) error {
	if on, _ := kafka.ParseBool(config[kafka.RemoteStorage]); on {
		_, tiered, err := znodes.Get(ctx, z, zkpaths.TopicPath("__remote_log_metadata"))
		if err != nil {
			return err
		}
		if tiered {
			config = maps.Clone(config)
			delete(config, kafka.RemoteStorage)
		}
	}
	return checkConfig(config)
}
