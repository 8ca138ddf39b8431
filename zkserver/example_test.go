package zkserver_test

import (
	"fmt"
	"log"
	"net"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A program embeds a server on a free port, and an ordinary ZooKeeper client uses it.
func Example() {
	server, err := zkserver.New(zkserver.Options{}) // with a DataDir, the znodes survive a restart
	if err != nil {
		log.Fatal(err)
	}
	defer server.Close()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		log.Fatal(err)
	}
	go func() {
		if err := server.Serve(listener); err != nil {
			log.Print(err)
		}
	}()

	conn, _, err := zk.Connect([]string{listener.Addr().String()}, 30*time.Second, zk.WithLogInfo(false))
	if err != nil {
		log.Fatal(err)
	}
	defer conn.Close()
	_, _, watch, err := conn.ExistsW("/greeting")
	if err != nil {
		log.Fatal(err)
	}
	if _, err := conn.Create("/greeting", []byte("hello"), 0, zk.WorldACL(zk.PermAll)); err != nil {
		log.Fatal(err)
	}
	event := <-watch
	fmt.Println(event.Type, event.Path)
	// Output: EventNodeCreated /greeting
}
