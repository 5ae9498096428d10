"""Counts ticks of 10 ms, and prints their number at each request. Every key is empty."""

import select
import socket
import sys

listener = socket.create_server((sys.argv[1], 7000))
sockets = [listener]
ticks = 0
while True:
    ready = select.select(sockets, [], [], 0.01)[0]
    ticks += not ready
    for connection in ready:
        if connection is listener:
            sockets.append(listener.accept()[0])
        elif connection.recv(100):
            print(ticks, "ticks")
            ticks = 0
            connection.sendall(b"NOTHING\n")
        else:
            sockets.remove(connection)
            connection.close()
