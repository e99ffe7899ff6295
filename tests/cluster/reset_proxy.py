"""An iSCSI proxy that delays each LUN reset for longer than the pause between two attempts, and pings directly behind each R2T.

    reset_proxy.py ADDRESS PORT TARGET_PORT

It prints "reset" when a reset arrives, and "forwarded" when it passes that reset on.
"""
import asyncio
import contextlib
import sys

from array_proxy import read_pdu

NOP_OUT, TASK_REQUEST, NOP_IN, R2T = 0x00, 0x02, 0x20, 0x31
PING_TAG = b"ping"
DELAY_SECONDS = 13


async def relay(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    def forward(pdu: bytes) -> None:
        print("forwarded", flush=True)
        sink.write(pdu)

    with contextlib.closing(sink), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
        while True:
            header, rest = await read_pdu(source)
            if header[0] & 0x3F == TASK_REQUEST:
                print("reset", flush=True)
                asyncio.get_running_loop().call_later(DELAY_SECONDS, forward, header + rest)
            elif header[0] & 0x3F == R2T:
                # The ping repeats the sequence numbers of the R2T.
                sink.write(header + rest + bytes([NOP_IN, 0x80]) + bytes(14) + b"\xff" * 4 + PING_TAG + header[24:36] + bytes(12))
            elif header[0] & 0x3F != NOP_OUT or header[20:24] != PING_TAG:
                sink.write(header + rest)


async def serve(address: str, port: int, target_port: int) -> None:
    async def connect(from_node: asyncio.StreamReader, to_node: asyncio.StreamWriter) -> None:
        from_target, to_target = await asyncio.open_connection(address, target_port)
        await asyncio.gather(relay(from_node, to_target), relay(from_target, to_node))

    server = await asyncio.start_server(connect, address, port)
    print("listening", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
