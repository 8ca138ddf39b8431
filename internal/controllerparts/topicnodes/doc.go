// Package topicnodes reads topic znodes into memory, and writes them from it.
//
//	topicnodes.go   the Store of assignments and topic ids
//	corrections.go  the corrections of a znode that another client has written
//	creator.go      the Creator, which writes the topics of a CreateTopics request
//	watches.go      the watches and listings that a burst of new topics postpones
package topicnodes
