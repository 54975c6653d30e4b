"""Executes the commands of the clients' specification with a Python client. ../runner.ts describes the protocol.

The argument selects the client: ``sync`` or ``asyncio``. Each command is a coroutine for both clients. With the
synchronous client, that coroutine never suspends, and a thread runs it to its end.
"""

import asyncio
import gc
import inspect
import json
import os
import pickle
import sys
import threading
import time
import traceback
from collections import deque
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

import peerster
from peerster import MemberChange, MemberSnapshot, MessageKind, PeersterError, aio

TIMING_COUNT = 5
IS_SYNC = sys.argv[1] == "sync"
api: Any = peerster if IS_SYNC else aio

Json = dict[str, Any]

clients: dict[str, Any] = {}
watches: dict[str, Any] = {}


async def resolve(result: Any) -> Any:
    return await result if inspect.isawaitable(result) else result


def node_of(command: Json) -> Any:
    client = clients[command["client"]]
    return client[command.get("node", "n1")] if isinstance(client, api.Network) else client


async def execute(command: Json) -> Json:
    name = command.get("client", "")
    match command["do"]:
        case "configure":
            os.chdir(command.get("directory", "."))
            for variable, value in command.get("variables", {}).items():
                if value is None:
                    os.environ.pop(variable, None)
                else:
                    os.environ[variable] = value
        case "start":
            clients[name] = await resolve(api.Node.start("n1", flags=command["flags"]))
            command["flags"].clear()
            return {"address": clients[name].address}
        case "connect" if "network" in command:
            clients[name] = await resolve(api.Network.open(command["address"], command["network"]))
        case "connect":
            clients[name] = api.Node(command["address"])
        case "env":
            return {"variables": node_of(command).env}
        case "connect-from-env":
            clients[name] = api.Node.from_env()
        case "send" if len(command["texts"]) > 1:
            await resolve(node_of(command).send_batch(command["texts"]))
        case "send":
            options = {"destination": "n1", "best_effort": True} if command["isBestEffort"] else {}
            await resolve(node_of(command).send(command["texts"][0], **options))
        case "watch":
            watches[name] = await resolve(watch(command))
        case "read":
            return await read_repeatedly(command)
        case "unwatch":
            watches[name].close()
        case "add-peer" | "remove-peer" | "join":
            await resolve(getattr(node_of(command), command["do"].replace("-", "_"))(command["address"]))
        case "await-vector":
            vector = pickle.loads(pickle.dumps({**await resolve(clients[command["node"]].version_vector())}))
            await resolve(clients[name].await_rumors(vector, float(command["timeout"]) / 1000))
        case "kill":
            await resolve(node_of(command).kill())
        case "restart" if "cancelAfter" in command and not IS_SYNC:
            await asyncio.wait_for(node_of(command).restart(), command["cancelAfter"] / 1000)
        case "restart":
            await resolve(node_of(command).restart())
        case "close":
            await resolve(clients[name].close())
        case "resources":
            return list_resources()
        case unknown:
            raise ValueError(f"unknown command {unknown}")
    return {}


def watch(command: Json) -> Any:
    timeout = float(command["timeout"]) / 1000 if "timeout" in command else None
    options = {"timeout": timeout, "advance_time": command.get("advanceTime")}
    if command["kind"] == "members":
        return node_of(command).watch_members(**options)
    source = clients[command["client"]] if command["kind"] == "network" else node_of(command)
    return source.watch(from_beginning=command.get("fromBeginning", False), **options)


async def read_repeatedly(command: Json) -> Json:
    timings: deque[tuple[float, float]] = deque(maxlen=TIMING_COUNT)
    for _ in range(command["attempts"]):
        start, start_cpu = time.monotonic(), time.process_time()
        reply = await read(watches[command["client"]], command["isLoop"])
        timings.append((1000 * (time.monotonic() - start), 1000 * (time.process_time() - start_cpu)))
        if reply.get("error") != "TIMED_OUT":
            break
    return {**reply, "timings": list(timings)}


async def read(source: Any, is_loop: bool) -> Json:
    try:
        if IS_SYNC:
            item = next(iter(source) if is_loop else source)
        else:
            item = await anext(aiter(source) if is_loop else source)
    except StopIteration, StopAsyncIteration:
        return {"item": "ENDED"}
    except PeersterError as error:
        return to_failure(error)
    if isinstance(item, MemberSnapshot):
        return {"item": f"snapshot:{item.members[0].tags.get('value', '')}"}
    if isinstance(item, MemberChange):
        return {"item": f"change:{item.member.tags.get('value', '')}"}
    if item.node == "n2":
        return {"item": "peer"}
    return {"item": "reset" if item.kind == MessageKind.RESET else item.text.rstrip()}


def to_failure(error: BaseException) -> Json:
    return {"error": getattr(error, "reason", "") or "OTHER", "message": f"{type(error).__name__}: {error}"}


def list_resources() -> Json:
    """Describes the threads and tasks that the runner has not started."""
    gc.collect()  # grpc.aio keeps the connection of a closed channel for as long as one of its calls exists.
    stacks = ["".join(traceback.format_stack(frame)) for frame in sys._current_frames().values()]
    # The executor of asyncio and the poller of grpc.aio keep their threads for as long as the event loop exists.
    threads = [stack for stack in stacks if __file__ not in stack and not is_idle_worker(stack)]
    tasks = [] if IS_SYNC else [repr(task) for task in asyncio.all_tasks() if __file__ not in repr(task.get_stack())]
    own_threads = [stack for stack in threads if "/peerster/sync/" in stack]
    return {"watches": own_threads + tasks, "all": threads + tasks}


def is_idle_worker(stack: str) -> bool:
    innermost = stack.rpartition("File ")[2]
    return not IS_SYNC and ("in _worker" in innermost or "threading.py" in innermost and "in run" in innermost)


async def answer(command: Json) -> None:
    try:
        reply = await execute(command)
    except Exception as error:
        reply = to_failure(error)
    os.write(sys.stdout.fileno(), f"{json.dumps({'id': command['id'], **reply})}\n".encode())


def answer_blocking(command: Json) -> None:
    with suppress(StopIteration):
        answer(command).send(None)


def serve_sync() -> None:
    """Creates the clients and makes the foreground waits on the main thread, and runs other commands on new threads."""
    foreground: SimpleQueue[Json | None] = SimpleQueue()

    def dispatch() -> None:
        for command in map(json.loads, sys.stdin):
            if command["do"] in ("start", "connect", "connect-from-env") or command.get("isLoop") is False:
                foreground.put(command)
            else:
                threading.Thread(target=answer_blocking, args=(command,), daemon=True).start()
        foreground.put(None)

    threading.Thread(target=dispatch, daemon=True).start()
    for command in iter(foreground.get, None):
        answer_blocking(command)


async def serve_asyncio() -> None:
    lines = asyncio.StreamReader()
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    tasks = set()
    async for line in lines:
        task = asyncio.create_task(answer(json.loads(line)))
        tasks.add(task)
        task.add_done_callback(tasks.discard)


gc.freeze()  # Makes the collections in list_resources fast.
if IS_SYNC:
    serve_sync()
else:
    asyncio.run(serve_asyncio())
