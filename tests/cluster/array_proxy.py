"""An iSCSI proxy that makes tgtd look like storage with PREEMPT AND ABORT and without a LUN reset.

    array_proxy.py ADDRESS PORT TARGET_PORT

PREEMPT AND ABORT reaches tgtd as PREEMPT, so the proxy shows which commands Holdfast sends, not that writes are aborted.
Every TEST UNIT READY is answered with a reservation conflict.
"""
from __future__ import annotations

import asyncio
import contextlib
import sys
from collections.abc import Callable

HEADER_BYTES = 48
SCSI_COMMAND, SCSI_RESPONSE, TASK_RESPONSE = 0x01, 0x21, 0x22
TEST_UNIT_READY, RESERVE_OUT, PREEMPT, PREEMPT_AND_ABORT = 0x00, 0x5F, 4, 5
GOOD, RESERVATION_CONFLICT, FUNCTION_NOT_SUPPORTED = 0, 0x18, 5


async def read_pdu(source: asyncio.StreamReader) -> tuple[bytearray, bytes]:
    header = bytearray(await source.readexactly(HEADER_BYTES))
    data_bytes = int.from_bytes(header[5:8], "big")
    return header, await source.readexactly(4 * header[4] + data_bytes + -data_bytes % 4)


async def relay(source: asyncio.StreamReader, sink: asyncio.StreamWriter, alter: Callable[[bytearray], None]) -> None:
    with contextlib.closing(sink), contextlib.suppress(asyncio.IncompleteReadError, ConnectionError):
        while True:
            header, rest = await read_pdu(source)
            alter(header)
            sink.write(header + rest)
            await sink.drain()


class Session:
    def __init__(self) -> None:
        self.ready_tags: set[bytes] = set()

    def alter_request(self, header: bytearray) -> None:
        if header[0] & 0x3F != SCSI_COMMAND:
            return
        if header[32] == TEST_UNIT_READY:
            self.ready_tags.add(bytes(header[16:20]))
        elif header[32:34] == bytes([RESERVE_OUT, PREEMPT_AND_ABORT]):
            header[33] = PREEMPT

    def alter_reply(self, header: bytearray) -> None:
        opcode = header[0] & 0x3F
        if opcode == TASK_RESPONSE:
            header[2] = FUNCTION_NOT_SUPPORTED
        elif opcode == SCSI_RESPONSE and header[3] == GOOD and bytes(header[16:20]) in self.ready_tags:
            header[3] = RESERVATION_CONFLICT


async def serve(address: str, port: int, target_port: int) -> None:
    async def connect(from_node: asyncio.StreamReader, to_node: asyncio.StreamWriter) -> None:
        with contextlib.closing(to_node), contextlib.suppress(ConnectionError):
            from_target, to_target = await asyncio.open_connection(address, target_port)
            session = Session()
            await asyncio.gather(relay(from_node, to_target, session.alter_request), relay(from_target, to_node, session.alter_reply))

    server = await asyncio.start_server(connect, address, port)
    print("listening", flush=True)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
