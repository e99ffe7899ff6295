#!/usr/bin/python3 -S
"""A TCP echo service, and clients that keep their connections open and have no timeouts.

  echo.py serve ADDRESS PORT LOG                   logs "listening TIME", and reports readiness
  echo.py writing|waiting ADDRESS PORT LOG COUNT   logs "served TIME" when all COUNT connections have a reply, and "noticed TIME" when all have failed

A writing client sends a request every 10 ms. A waiting client has sent a request that the service never answers.
"""
import os
import resource
import select
import socket
import sys
import time

SLOW_REQUEST = b"?"


def log(what):
    with open(sys.argv[4], "a") as file:
        print(what, time.time(), file=file)


def receive(connection):
    try:
        return connection.recv(64)
    except ConnectionError:
        return b""


def serve(address, port):
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    listener = socket.create_server((address, port), family=family, backlog=1024, dualstack_ipv6=address == "::")
    log("listening")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notify:
        notify.sendto(b"READY=1", os.environ["NOTIFY_SOCKET"].replace("@", "\0", 1))
    events, connections = select.epoll(), {}
    events.register(listener, select.EPOLLIN)
    while True:
        for fd, _ in events.poll():
            if fd == listener.fileno():
                connection = listener.accept()[0]
                connections[connection.fileno()] = connection
                events.register(connection, select.EPOLLIN)
            elif not (request := receive(connections[fd])):
                connections.pop(fd).close()
            elif request != SLOW_REQUEST:
                connections[fd].send(request)


def connect(address, port):
    while True:
        try:
            connection = socket.create_connection((address, port))
            connection.send(b"x")
            if receive(connection):
                return connection
        except OSError:
            time.sleep(0.01)


def use(address, port, count, is_writing):
    connections = {connection.fileno(): connection for connection in (connect(address, port) for _ in range(count))}
    log("served")
    events = select.epoll()
    for connection in connections.values():
        connection.send(b"x" if is_writing else SLOW_REQUEST)
        events.register(connection, select.EPOLLIN)
    while connections:
        for fd, _ in events.poll():
            try:
                if receive(connections[fd]):
                    time.sleep(0.01)
                    connections[fd].send(b"x")
                    continue
            except ConnectionError:
                pass
            connections.pop(fd).close()
    log("noticed")


def main():
    mode, address, port = sys.argv[1], sys.argv[2], int(sys.argv[3])
    hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    if mode == "serve":
        serve(address, port)
    while True:
        use(address, port, int(sys.argv[5]), mode == "writing")


if __name__ == "__main__":
    main()
