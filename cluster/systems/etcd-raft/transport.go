// TCP connections between nodes. A message may be lost or overtaken, but is never sent twice.

package main

import (
	"encoding/json"
	"io"
	"net"
	"time"

	pb "go.etcd.io/etcd/raft/raftpb"
)

const (
	networkTimeout = time.Second
	queueLength    = 1024
)

type outgoing struct {
	message pb.Message
	line    []byte
}

type transport struct {
	queues map[uint64]chan outgoing
	report func(message pb.Message, isSent bool)
}

func newTransport(addresses map[uint64]string, report func(pb.Message, bool)) *transport {
	t := &transport{queues: map[uint64]chan outgoing{}, report: report}
	for number, address := range addresses {
		t.queues[number] = make(chan outgoing, queueLength)
		go t.drain(t.queues[number], address)
	}
	return t
}

// send never blocks.
func (t *transport) send(message pb.Message) {
	select {
	case t.queues[message.To%idsPerJoin] <- outgoing{message, encodeMessage(message)}:
	default:
		go t.report(message, false)
	}
}

func (t *transport) drain(queue chan outgoing, address string) {
	shared := link{address: address}
	for next := range queue {
		if *ordered && next.message.Type != pb.MsgSnap {
			t.report(next.message, shared.write(next.line))
			continue
		}
		single := link{address: address}
		t.report(next.message, single.write(next.line))
		single.close()
	}
}

// A link connects when it is needed.
type link struct {
	address string
	conn    net.Conn
}

func (l *link) write(line []byte) (isSent bool) {
	// Setting the deadline fails on a closed connection.
	for l.conn == nil || l.conn.SetWriteDeadline(time.Now().Add(networkTimeout)) != nil {
		conn, err := net.DialTimeout("tcp", l.address, networkTimeout)
		if err != nil {
			return false
		}
		l.conn = conn
		go closeAfterPeer(conn)
	}
	_, err := l.conn.Write(line)
	if err != nil {
		l.close()
	}
	return err == nil
}

func (l *link) close() {
	if l.conn != nil {
		l.conn.Close()
	}
}

func closeAfterPeer(conn net.Conn) {
	io.Copy(io.Discard, conn)
	conn.Close()
}

func listen(address string, receive func(pb.Message)) {
	listener, err := net.Listen("tcp", address)
	check(err)
	go func() {
		for {
			conn, err := listener.Accept()
			check(err)
			go readMessages(conn, receive)
		}
	}()
}

func readMessages(conn net.Conn, receive func(pb.Message)) {
	defer conn.Close()
	decoder := json.NewDecoder(conn)
	for {
		var message wireMessage
		if decoder.Decode(&message) != nil {
			return
		}
		receive(message.decode())
	}
}
