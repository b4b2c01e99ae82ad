#!/usr/bin/env python3
"""Starts one etcd member that reaches its peers through kvctl's proxies. etcd.yaml runs it:

    etcd.py NAME PORT PEER_PORT DATA OTHER=HOST:PORT,...

etcd derives the member ids and the cluster id from the peer URLs, so all members must be given the same URLs. kvctl
gives each node different addresses for its peers, one for each link. The URLs therefore name Unix sockets, which etcd
looks up in its working directory. Each member has its own directory, where this script forwards every socket to the
proxy for that link.
"""

import asyncio
import contextlib
import functools
import os
import shutil
import signal
import socket
import sys
from typing import Dict


async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while data := await reader.read(65536):
            writer.write(data)
            await writer.drain()


async def forward(proxy: str, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    host, port = proxy.split(":")
    with contextlib.suppress(OSError), contextlib.closing(writer):
        proxy_reader, proxy_writer = await asyncio.open_connection(host, int(port))
        await asyncio.gather(copy(reader, proxy_writer), copy(proxy_reader, writer))


async def serve(listeners: Dict[str, socket.socket], etcd_pid: int) -> None:
    for proxy, listener in listeners.items():
        await asyncio.start_unix_server(functools.partial(forward, proxy), sock=listener)
    while os.getppid() == etcd_pid:
        await asyncio.sleep(0.1)


def listen(path: str) -> socket.socket:
    with contextlib.suppress(FileNotFoundError):
        os.remove(path)
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(path)
    listener.listen()
    return listener


def main(name: str, port: str, peer_port: str, data: str, peers: str = "") -> None:
    if shutil.which("etcd") is None:
        sys.exit("error: etcd is not installed")
    proxies = dict(peer.split("=") for peer in peers.split(",") if peer)
    # etcd requires the form HOST:PORT for the name of a socket file.
    sockets = {member: f"localhost:{i}" for i, member in enumerate(sorted([name, *proxies]), 1)}
    os.chdir(data)
    listeners = {proxy: listen(sockets[member]) for member, proxy in proxies.items()}

    etcd_pid = os.getpid()
    if os.fork() == 0:
        signal.signal(signal.SIGTERM, signal.SIG_IGN)  # etcd needs its peers while it shuts down.
        asyncio.run(serve(listeners, etcd_pid))
        return
    options = {
        "name": name,
        "data-dir": "etcd",
        "enable-v2": "true",
        "listen-client-urls": f"http://127.0.0.1:{port}",
        "advertise-client-urls": f"http://127.0.0.1:{port}",
        "listen-peer-urls": f"http://127.0.0.1:{peer_port}",
        "initial-advertise-peer-urls": f"unix://{sockets[name]}",
        "initial-cluster": ",".join(f"{member}=unix://{path}" for member, path in sockets.items()),
        "heartbeat-interval": "50",
        "election-timeout": "500",
    }
    os.execvp("etcd", ["etcd", *(f"--{option}={value}" for option, value in options.items())])


if __name__ == "__main__":
    main(*sys.argv[1:])
