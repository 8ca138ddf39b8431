// Package zkpaths defines the znodes of Kafka's ZooKeeper mode: their paths, codecs for all
// versions of their payloads, and the types that describe access to them (Read, Write,
// Outcome). It performs no I/O.
//
// Encoding is deterministic, with the key order of spec/controller.md §1, and equivalent to
// what Kafka 3.9 writes. Decoding ignores key order, white space and unknown fields (but see
// DecodeReassignments). It returns either the whole payload or a *PayloadError with path,
// reason and remedy; a missing required field is never replaced by a default. As in Kafka, JSON
// may begin with a UTF-8 byte order mark.
//
// ZooKeeper distinguishes null data, empty data and the text "null". A Decode function rejects
// all three unless its documentation says otherwise.
package zkpaths
