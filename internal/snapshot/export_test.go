package snapshot

// Read lets the fuzz target do without files.
var Read = read
