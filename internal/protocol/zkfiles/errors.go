package zkfiles

import "fmt"

// CorruptError reports a damaged file.
type CorruptError struct {
	Path   string
	Offset int64 // of the entry or field; in the uncompressed bytes of a snapshot
	Reason string
	Remedy string
	Err    error // the cause, may be nil
}

// Error names the place, the reason and the remedy.
func (e *CorruptError) Error() string {
	s := fmt.Sprintf("%s is damaged at offset %d: %s", e.Path, e.Offset, e.Reason)
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	if e.Remedy != "" {
		s += "; " + e.Remedy
	}
	return s
}

// Unwrap returns the cause.
func (e *CorruptError) Unwrap() error { return e.Err }

// MissingError reports a gap in the sequence of transactions.
type MissingError struct {
	After, Before int64  // zxids around the gap
	Path          string // of the file after the gap; "" if the files end before Before
	Remedy        string
}

// Error names the gap and the remedy.
func (e *MissingError) Error() string {
	where := "the logs end there"
	if e.Path != "" {
		where = "the next file is " + e.Path
	}
	return fmt.Sprintf("ZooKeeper's transactions between zxid 0x%x and 0x%x are missing: %s; %s", e.After, e.Before, where, e.Remedy)
}
