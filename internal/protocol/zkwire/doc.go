// Package zkwire encodes and decodes ZooKeeper's wire format: frames, primitives,
// requests, replies, watch notices and logged transactions. Both zkstore and zkserver use
// it.
//
// Numbers are big-endian. A frame, buffer, string or vector begins with its length as an
// int32; except for a frame, -1 means null. A record is its fields, without tags or padding.
//
// This package is the program's own plumbing, and may change: to embed a ZooKeeper
// server, use package zkserver.
//
// Encoders append to a slice and use no reflection. Decoders never panic, allocate at
// most a small multiple of their input, and distinguish a null buffer (nil) from an empty
// one.
//
// Buffers returned by a [Decoder] alias its input. Copy any that must outlive the frame.
package zkwire
