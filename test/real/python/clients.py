"""What two Python clients make of a member: aetcd over gRPC's C core, etcd3gw over the JSON gateway. One line for each answer or error.

Argument: the port on 127.0.0.1.
"""

import asyncio
import json
import queue
import sys
import threading

import aetcd
import etcd3gw
import grpc
from aetcd import rpc

WAIT_S = 20


def show(name, answer):
    print(f"{name}: {' '.join(str(answer).split())}", flush=True)


async def tell(name, call):
    """Shows what a call answers, or how it fails."""
    try:
        answer = await asyncio.wait_for(call, WAIT_S)
        show(name, answer)
        return answer
    except grpc.aio.AioRpcError as error:
        show(name, f"{error.code().name} {error.details()}")
    except aetcd.ClientError as error:
        show(name, repr(error))


async def next_events(name, watch, count):
    events = aiter(watch)
    for _ in range(count):
        show(name, await asyncio.wait_for(anext(events), WAIT_S))
    await watch.cancel()


async def keys(client):
    for key in (b"b", b"a", b"c", b"a"):
        await tell("put", client.put(key, b"of " + key, prev_kv=True))
    show("newest first", [each.key for each in await client.get_range(b"a", b"d", sort_order="descend", sort_target="mod")])
    await tell("of revision 2", client.kvstub.Range(rpc.RangeRequest(key=b"a", range_end=b"d", revision=2)))
    await tell("of the future", client.kvstub.Range(rpc.RangeRequest(key=b"a", revision=99)))
    await tell("no key", client.put(b"", b""))
    of = client.transactions
    ops = [of.get(b"a"), of.put(b"d", b"1"), of.delete(b"b")]
    await tell("txn", client.transaction(compare=[of.version(b"a") > 1], success=ops, failure=[]))
    await tell("key twice", client.transaction(compare=[], success=[ops[1], ops[1]], failure=[]))
    await next_events("since revision 2", await client.watch(b"\0", range_end=b"\0", start_revision=2, prev_kv=True), 6)
    deletions = await client.watch(b"c", kind=aetcd.rtypes.EventKind.DELETE)
    await client.put(b"c", b"")
    await tell("delete", client.delete(b"c", prev_kv=True))
    await next_events("deletion", deletions, 1)
    await tell("compact", client.compact(5))


async def watch_stream(client):
    stream = rpc.WatchStub(client.channel).Watch()

    async def ask(name, answers=1, **request):
        await stream.write(rpc.WatchRequest(**request))
        for _ in range(answers):
            show(name, await asyncio.wait_for(stream.read(), WAIT_S))

    own = rpc.WatchCreateRequest(key=b"none", watch_id=7)
    await ask("watch", create_request=own)
    await ask("progress", progress_request=rpc.WatchProgressRequest())
    await ask("the same id", create_request=own)
    await ask("compacted", 2, create_request=rpc.WatchCreateRequest(key=b"a", start_revision=2))
    await ask("cancel", cancel_request=rpc.WatchCancelRequest(watch_id=7))
    stream.cancel()


async def leases(client):
    lease = await client.lease(60, lease_id=77)
    await tell("lease twice", client.lease(60, lease_id=77))
    await client.put(b"leased", b"", lease=lease)
    show("its keys", (await client.get_lease_info(77)).keys)
    await tell("revoke", client.revoke_lease(77))
    await tell("revoke again", client.revoke_lease(77))
    short = await client.watch(b"short")
    await client.put(b"short", b"", lease=await client.lease(1))
    await next_events("expired", short, 2)
    first, second = client.lock(b"lock", ttl=60), client.lock(b"lock", ttl=60)
    await tell("lock", first.acquire())
    await tell("second lock", second.acquire(timeout=0))
    waiting = asyncio.ensure_future(second.acquire())
    await tell("unlock", first.release())
    await tell("second lock", waiting)


async def transport(port):
    """Packed requests, a large answer, calls given up, many at once."""
    client = aetcd.Client("127.0.0.1", port, options={"grpc.max_receive_message_length": -1})
    await client.connect()
    for i in range(5):
        big = rpc.PutRequest(key=b"big%d" % i, value=bytes(2**20))
        await client.kvstub.Put(big, compression=grpc.Compression.Gzip)
    big = rpc.PutRequest(key=b"big", value=bytes(3 * 2**20))
    await tell("too large", client.kvstub.Put(big))
    await tell("too large, packed", client.kvstub.Put(big, compression=grpc.Compression.Gzip))
    await tell("packed otherwise", client.kvstub.Put(rpc.PutRequest(value=bytes(1000)), compression=grpc.Compression.Deflate))
    for i in range(5):
        given_up = asyncio.ensure_future(client.get_prefix(b"big"))
        await asyncio.sleep(0.005 * i)
        given_up.cancel()
    show("large answer", sum(len(each.value) for each in await client.get_prefix(b"big")))
    show("at once", len(await asyncio.gather(*(client.put(b"many%d" % i, b"") for i in range(500)))))
    await client.close()


async def users(client, port):
    auth = rpc.AuthStub(client.channel)
    await tell("no authentication yet", auth.Authenticate(rpc.AuthenticateRequest(name="root", password="x")))
    for name in ("root", "bob"):
        await auth.UserAdd(rpc.AuthUserAddRequest(name=name, password="of " + name))
        await auth.RoleAdd(rpc.AuthRoleAddRequest(name=name))
        await auth.UserGrantRole(rpc.AuthUserGrantRoleRequest(user=name, role=name))
    own = rpc.Permission(permType=rpc.Permission.READWRITE, key=b"a", range_end=b"c")
    await auth.RoleGrantPermission(rpc.AuthRoleGrantPermissionRequest(name="bob", perm=own))
    await tell("enable", auth.AuthEnable(rpc.AuthEnableRequest()))
    await tell("nobody", client.get(b"a"))
    await tell("wrong password", aetcd.Client("127.0.0.1", port, username="bob", password="x").connect())
    async with aetcd.Client("127.0.0.1", port, username="bob", password="of bob") as bob:
        await tell("own key", bob.put(b"a", b"bob's"))
        await tell("other key", bob.get(b"z"))
    async with aetcd.Client("127.0.0.1", port, username="root", password="of root") as root:
        await rpc.AuthStub(root.channel).AuthDisable(rpc.AuthDisableRequest(), metadata=root.metadata)


def gateway(port):
    client = etcd3gw.client("127.0.0.1", port, timeout=WAIT_S)

    def tell_json(name, call, *args, **options):
        try:
            show(name, call(*args, **options))
        except etcd3gw.exceptions.Etcd3Exception as error:
            # Parsed, because etcd's spacing after commas depends on its build.
            show(name, f"{error} {json.loads(error.detail_text)}")

    tell_json("put", client.put, b"\xff\0", b"\0\xfe")
    tell_json("get", client.get, b"\xff\0", metadata=True)
    tell_json("sorted", client.get_prefix, "a", sort_order="descend", sort_target="mod")
    tell_json("create", client.create, "new", "1")
    tell_json("create again", client.create, "new", "2")
    tell_json("replace", client.replace, "new", "1", "2")
    tell_json("future", client.get, "a", revision=10**6)
    tell_json("no key", client.put, "", "")
    with client.lock("gateway", ttl=60) as lock:
        tell_json("locked", lock.is_acquired)
        tell_json("locked by another", client.lock("gateway", ttl=60).acquire)
        tell_json("keys of its lease", lock.lease.keys)
        tell_json("refresh", lock.refresh)
    tell_json("revoke", lock.lease.revoke)
    tell_json("revoke again", lock.lease.revoke)
    # The client treats each chunk of the response as one message, so simultaneous events must not share a chunk.
    events, cancel = client.watch_prefix("w")
    seen = queue.Queue()
    threading.Thread(target=lambda: [seen.put(event) for event in events], daemon=True).start()
    writers = [threading.Thread(target=lambda i=i: put_some(port, f"w{i}")) for i in range(5)]
    for writer in writers:
        writer.start()
    got = [seen.get(timeout=WAIT_S)["kv"] for _ in range(5 * len(SIZES))]
    show("watched", sorted((kv["key"], len(kv["value"])) for kv in got))
    cancel()


SIZES = (1, 10, 3000, 1, 200_000, 1)


def put_some(port, key):
    client = etcd3gw.client("127.0.0.1", port, timeout=WAIT_S)
    for size in SIZES:
        client.put(key, "x" * size)


async def main(port):
    async with aetcd.Client("127.0.0.1", port) as client:
        await keys(client)
        await watch_stream(client)
        await leases(client)
        await transport(port)
        await users(client, port)
    gateway(port)
    print("all told")


asyncio.run(main(int(sys.argv[1])))
