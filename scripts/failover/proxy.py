#!/usr/bin/env python3
"""A TCP proxy on 127.0.0.1 that delays requests and can be cut off.

Bytes towards the target arrive DELAY_MS late, so a request takes that much longer whatever its
size. SIGUSR1 cuts the link and SIGUSR2 restores it. As in a network partition, nothing is refused
meanwhile, and what was sent arrives afterwards. The program prints its port; 0 picks a free one.

While the current directory has a file named `outage`, its word says how the target seems to fail:
`refused` refuses connections, `silent` never answers on a connection that sends anything meanwhile,
and `busy` answers 503.

Usage: proxy.py PORT TARGET_PORT DELAY_MS
"""

import asyncio
import signal
import sys
import time
from asyncio import StreamReader, StreamWriter
from contextlib import closing, suppress
from pathlib import Path

HOST = "127.0.0.1"
CHUNK_BYTES = 256 << 10
CHUNKS_MAX = 256
OUTAGE_FILE = Path("outage")
OUTAGE_POLL_S = 0.02
BUSY = b"HTTP/1.1 503 Slow Down\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"


class Proxy:
    def __init__(self, target_port: int, delay_s: float) -> None:
        self._target_port = target_port
        self._delay_s = delay_s
        self._link_up = asyncio.Event()
        self._outage = ""
        self._clients: set[StreamWriter] = set()
        self.restore()

    def cut(self) -> None:
        self._link_up.clear()

    def restore(self) -> None:
        self._link_up.set()

    async def listen(self, port: int) -> asyncio.Server:
        return await asyncio.start_server(self._serve, HOST, port, limit=CHUNK_BYTES)

    async def follow_outages(self, server: asyncio.Server) -> None:
        port = server.sockets[0].getsockname()[1]
        while True:
            await asyncio.sleep(OUTAGE_POLL_S)
            try:
                self._outage = OUTAGE_FILE.read_text().strip()
            except FileNotFoundError:
                self._outage = ""
            self._clients = {client for client in self._clients if not client.is_closing()}
            if self._outage == "refused":
                server.close()
                for client in self._clients:
                    client.transport.abort()
            elif not server.is_serving():
                server = await self.listen(port)

    async def _serve(self, requests: StreamReader, client: StreamWriter) -> None:
        self._clients.add(client)
        with closing(client), suppress(OSError):
            responses, target = await asyncio.open_connection(
                HOST, self._target_port, limit=CHUNK_BYTES
            )
            with closing(target):
                await asyncio.gather(
                    self._forward(requests, target, self._delay_s, client),
                    self._forward(responses, client, 0),
                )

    async def _forward(
        self,
        source: StreamReader,
        sink: StreamWriter,
        delay_s: float,
        client: StreamWriter | None = None,
    ) -> None:
        # Reading continues while a chunk waits, so that the delays do not add up.
        chunks: asyncio.Queue[tuple[float, bytes] | None] = asyncio.Queue(CHUNKS_MAX)

        async def receive() -> None:
            with suppress(OSError):
                has_failed = False
                while data := await source.read(CHUNK_BYTES):
                    if not has_failed and self._outage == "busy" and client:
                        client.write(BUSY)
                        has_failed = True
                    has_failed |= self._outage == "silent"
                    if not has_failed:
                        await chunks.put((time.monotonic() + delay_s, data))
            await chunks.put(None)

        receiver = asyncio.create_task(receive())
        try:
            while chunk := await chunks.get():
                due, data = chunk
                await asyncio.sleep(due - time.monotonic())
                await self._link_up.wait()
                sink.write(data)
                await sink.drain()
            await self._link_up.wait()
            sink.write_eof()
        finally:
            receiver.cancel()


async def main(port: int, target_port: int, delay_ms: int) -> None:
    proxy = Proxy(target_port, delay_ms / 1000)
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, proxy.cut)
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, proxy.restore)
    server = await proxy.listen(port)
    print(server.sockets[0].getsockname()[1], flush=True)
    await proxy.follow_outages(server)


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    asyncio.run(main(*map(int, sys.argv[1:])))
