// A broken consensus over net/rpc: a proposer decides its own value as soon as two nodes have responded.
// Each node keeps one connection to every node, itself included, and uses it first before any proposal.
package main

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"net/rpc"
	"os"
	"strconv"
	"time"
)

type Args struct {
	Ballot int
	Value  interface{}
}
type Reply struct{ Refused bool }
type Acceptor struct{}

func (Acceptor) Accept(Args, *Reply) error { return nil }

func main() {
	rpc.Register(Acceptor{})
	rpc.HandleHTTP()
	listener, err := net.Listen("tcp", "127.0.0.1:600"+os.Args[1])
	if err != nil {
		panic(err)
	}
	go http.Serve(listener, nil)
	var peers []*rpc.Client
	for len(peers) < 3 {
		if peer, err := rpc.DialHTTP("tcp", fmt.Sprint("127.0.0.1:", 6001+len(peers))); err == nil {
			peer.Call("Acceptor.Accept", Args{}, &Reply{})
			peers = append(peers, peer)
		} else {
			time.Sleep(10 * time.Millisecond)
		}
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		value, _ := strconv.Atoi(input.Text())
		done := make(chan *rpc.Call, len(peers))
		for _, peer := range peers {
			peer.Go("Acceptor.Accept", Args{4242, value}, &Reply{}, done)
		}
		<-done
		<-done
		fmt.Println("decided", value)
	}
}
