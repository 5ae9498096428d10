"""Registers behind gRPC. Some writes are refused, and some take effect but end with an error.

The bug `forget` stores nothing. With the bug `copy`, a node ignores that its peer refuses a copy.
"""

import asyncio
import importlib
import itertools
import sys
from typing import Any

grpc = importlib.import_module("grpc")
NUMBER, BUG = int(sys.argv[1]), sys.argv[2]
values: dict[bytes, bytes] = {}
turns = itertools.cycle(range(10))


def split(pair: bytes) -> tuple[bytes, bytes]:
    """Return the two encoded fields of a Pair, so that the server needs no generated code."""
    if not pair.startswith(b"\x08"):
        return b"", pair
    end = next(at for at in range(1, len(pair)) if pair[at] < 0x80) + 1
    return pair[:end], pair[end:]


async def put(pair: bytes, context: Any) -> bytes:
    turn = next(turns)
    if turn == 3:
        await context.abort(grpc.StatusCode.FAILED_PRECONDITION, "not the leader")
    if BUG == "copy":
        async with grpc.aio.insecure_channel(f"127.0.0.1:{6003 - NUMBER}") as channel:
            await channel.unary_unary("/kv.Store/Copy")(pair)
    if BUG != "forget":
        values.update([split(pair)])
    if turn in (5, 8):
        await context.abort(grpc.StatusCode.UNAVAILABLE if turn == 5 else grpc.StatusCode.ABORTED, "deposed")
    return b"\x10\x01"


async def get(pair: bytes, _: Any) -> bytes:
    key = split(pair)[0]
    return b"\x08\x01" + values[key] if key in values else b""


async def copy(_pair: bytes, _: Any) -> bytes:
    return bytes([0x08, NUMBER])


async def main() -> None:
    methods = {it.__name__.title(): grpc.unary_unary_rpc_method_handler(it) for it in (put, get, copy)}
    server = grpc.aio.server(handlers=[grpc.method_handlers_generic_handler("kv.Store", methods)])
    server.add_insecure_port(f"127.0.0.1:{6000 + NUMBER}")
    await server.start()
    await server.wait_for_termination()


asyncio.run(main())
