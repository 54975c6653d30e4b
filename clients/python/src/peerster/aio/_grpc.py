"""What the clients need of gRPC, as asyncio has it. Its twin is ``peerster.sync._grpc``."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable
from typing import TYPE_CHECKING, Generic, Protocol, TypeAlias, TypeVar, cast

import grpc
import grpc.aio

if TYPE_CHECKING:
    from grpc.aio import StreamUnaryMultiCallable as StreamUnaryMultiCallable
    from grpc.aio import UnaryStreamMultiCallable as UnaryStreamMultiCallable
    from grpc.aio import UnaryUnaryMultiCallable as UnaryUnaryMultiCallable

    from peerster.v1alpha.network_pb2_grpc import NetworkServiceAsyncStub
    from peerster.v1.node_pb2_grpc import NodeServiceAsyncStub

from peerster._credentials import Credentials
from peerster.channel_options import OPTIONS, TLS_OPTIONS
from peerster.errors import client_closed
from peerster.v1alpha.network_pb2_grpc import NetworkServiceStub
from peerster.v1.node_pb2_grpc import NodeServiceStub

Channel = grpc.aio.Channel
sleep = asyncio.sleep
run = asyncio.to_thread

Out = TypeVar("Out")
Got = TypeVar("Got", covariant=True)

NodeStub: TypeAlias = "NodeServiceAsyncStub"
NetworkStub: TypeAlias = "NetworkServiceAsyncStub"


def open_channel(address: str, credentials: Credentials) -> Channel:
    if credentials.channel is None:
        return grpc.aio.insecure_channel(address, options=OPTIONS)
    return grpc.aio.secure_channel(address, credentials.channel, options=TLS_OPTIONS)


def node_stub(channel: Channel) -> NodeStub:
    return cast("NodeStub", NodeServiceStub(channel))


def network_stub(channel: Channel) -> NetworkStub:
    return cast("NetworkStub", NetworkServiceStub(channel))


async def answer_to(call: Awaitable[Out]) -> Out:
    """What a call returns."""
    waiting = asyncio.ensure_future(call)
    try:
        await asyncio.wait({waiting})
    finally:
        waiting.cancel()
    return _result(waiting)


class Answers(Protocol[Got]):
    """A call with many answers."""

    async def read(self) -> object | Got:
        """The next one, or ``grpc.aio.EOF``."""

    def cancel(self) -> object: ...


class Reader(Generic[Out]):
    """The answers of a call, one after the other. Whoever gives up waiting for one gets it the next time."""

    def __init__(self, answers: Answers[Out]) -> None:
        self._answers = answers
        self._waiting: asyncio.Future[object | Out] | None = None

    async def next(self, timeout: float | None) -> Out:
        """Raises TimeoutError after so many seconds."""
        # Not by iteration: a channel that closes finds, and ends, only what waits in a method of its call.
        waiting = self._waiting = self._waiting or asyncio.ensure_future(self._answers.read())
        done, _ = await asyncio.wait({waiting}, timeout=timeout)
        if not done:
            raise TimeoutError
        self._waiting = None
        answer = _result(waiting)
        if answer is grpc.aio.EOF:
            raise StopAsyncIteration
        return cast(Out, answer)


def _result(done: asyncio.Future[Out]) -> Out:
    # gRPC cancels whoever waits for a call that ends here. To the caller that is an error: nobody has canceled its own task.
    if done.cancelled():
        raise client_closed("the client was closed meanwhile")
    return done.result()
